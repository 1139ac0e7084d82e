package ringpull.core.layer;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Semaphore;

/**
 * The buffers of one segment. Each segment has its own, so that those which are ahead cannot take the buffers of the one that is being
 * read. A longer segment reuses them.
 */
final class Lane {
    static final int PIECE_BYTES = 512 << 10;

    /** A little more than the distance of two restart points. */
    private static final int PIECES = 18;

    final ByteBuffer input = ByteBuffer.allocateDirect(128 << 10);

    private final Optional<Isal.Functions> isal;
    private final ByteBuffer isalState = ByteBuffer.allocateDirect(Isal.STATE_BYTES);
    private final Queue<Lane> idle;
    private final Semaphore available = new Semaphore(PIECES);
    private final Deque<ByteBuffer> free = new ArrayDeque<>();

    /** The segment, and its pieces that are in use. */
    private int users;

    /** @param idle receives this lane when it has no more users */
    Lane(Queue<Lane> idle, Optional<Isal.Functions> isal) {
        this.idle = idle;
        this.isal = isal;
    }

    Deflate fastestDeflate() throws Declined {
        return isal.isPresent() ? new Isal(isal.get(), isalState) : new Zlib();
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
