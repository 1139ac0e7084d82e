package ringpull.core.layer;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Semaphore;

/** The buffers of one layer. Each has its own, so that a layer whose reader waits cannot stop the others. */
final class Lane {
    static final int PIECE_BYTES = 512 << 10;

    private static final int PIECES = 12;

    final ByteBuffer input = ByteBuffer.allocateDirect(Gzip.STEP_BYTES);

    final Optional<Isal> isal;
    private final Queue<Lane> idle;
    private final Semaphore available = new Semaphore(PIECES);
    private final Deque<ByteBuffer> free = new ArrayDeque<>();

    /** The pipeline, and its pieces that are in use. */
    private int users;

    /** @param idle receives this lane when it has no more users */
    Lane(Queue<Lane> idle, Optional<Isal.Functions> isal) {
        this.idle = idle;
        this.isal = isal.map(Isal::new);
    }

    synchronized void enter() {
        users++;
    }

    synchronized void leave() {
        if (--users == 0) {
            idle.add(this);
        }
    }

    /** Waits for an empty piece. */
    ByteBuffer take() {
        available.acquireUninterruptibly();
        synchronized (this) {
            ByteBuffer piece = free.isEmpty() ? ByteBuffer.allocateDirect(PIECE_BYTES) : free.pop();
            enter();
            return piece.clear();
        }
    }

    synchronized void release(ByteBuffer piece) {
        free.push(piece);
        available.release();
        leave();
    }
}
