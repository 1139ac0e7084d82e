package ringpull.transport.tcp;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.RateLimiter;

/**
 * Shares a rate limit ({@link RateLimiter}) between readers, round-robin. Each waiting reader sends one piece per round,
 * however many connections it has. Its pieces of small blobs overtake its others, but each of those only a few times. Thread-safe.
 *
 * <p>A piece waits for its turn before it acquires a buffer. Otherwise the waiting pieces of one reader could hold all
 * buffers and starve the other readers.
 */
final class ReaderTurns {
    /** The number of turns in the quarter-second window of a {@link RateLimiter}. */
    private static final int TURNS_PER_SLICE = 64;

    /** With eight connections for large blobs, these keep a third of their reader's turns. */
    private static final int OVERTAKEN_MAX = 16;

    private final RateLimiter limiter;
    private final Timer timer;

    /** The queue of waiting pieces for each reader. The readers are in the order of their next turns. */
    private final Map<Object, Deque<Piece>> waiting = new LinkedHashMap<>();

    /** Whether a thread or a scheduled task is granting turns. Only one does so at a time. */
    private boolean giving;

    private static final class Piece {
        final int bytes;
        final boolean isOfSmallBlob;
        final Runnable turn;
        int overtaken;

        Piece(int bytes, boolean isOfSmallBlob, Runnable turn) {
            this.bytes = bytes;
            this.isOfSmallBlob = isOfSmallBlob;
            this.turn = turn;
        }
    }

    /** Runs a task later. */
    @FunctionalInterface
    interface Timer {
        void after(long nanos, Runnable task);
    }

    ReaderTurns(RateLimiter limiter, Timer timer) {
        this.limiter = limiter;
        this.timer = timer;
    }

    /**
     * Returns the bytes allowed per turn. A lower rate limit gives smaller turns, so that each of many readers gets
     * data before its stall timeout.
     */
    int bytesPerTurn() {
        return Math.clamp(
                limiter.piece(TURNS_PER_SLICE * SentBuffers.BUFFER_BYTES) / TURNS_PER_SLICE,
                TcpConnection.PROGRESS_BYTES_MIN,
                SentBuffers.BUFFER_BYTES);
    }

    /**
     * Requests a turn.
     *
     * @param turn run when the bytes may be sent, on a calling thread or the timer's thread; must not block or throw
     */
    void ask(Object reader, int bytes, boolean isOfSmallBlob, Runnable turn) {
        if (!limiter.isLimited()) {
            turn.run();
            return;
        }
        synchronized (this) {
            waiting.computeIfAbsent(reader, r -> new ArrayDeque<>()).add(new Piece(bytes, isOfSmallBlob, turn));
            if (giving) {
                return;
            }
            giving = true;
        }
        give();
    }

    private void give() {
        for (Piece next = next(); next != null; next = next()) {
            long wait = limiter.reserve(next.bytes);
            if (wait > 0) {
                Runnable turn = next.turn;
                timer.after(wait, () -> {
                    turn.run();
                    give();
                });
                return;
            }
            next.turn.run();
        }
    }

    /** Takes the next piece of the first reader, and moves that reader to the end of the queue. */
    private synchronized @Nullable Piece next() {
        Iterator<Map.Entry<Object, Deque<Piece>>> readers = waiting.entrySet().iterator();
        if (!readers.hasNext()) {
            giving = false;
            return null;
        }
        Map.Entry<Object, Deque<Piece>> first = readers.next();
        Object reader = first.getKey();
        Deque<Piece> pieces = first.getValue();
        readers.remove();
        Piece next = take(pieces);
        if (!pieces.isEmpty()) {
            waiting.put(reader, pieces);
        }
        return next;
    }

    private static Piece take(Deque<Piece> pieces) {
        Piece next = pieces.stream()
                .filter(piece -> piece.isOfSmallBlob || piece.overtaken >= OVERTAKEN_MAX)
                .findFirst()
                .orElseGet(pieces::getFirst);
        pieces.stream().takeWhile(piece -> !piece.equals(next)).forEach(piece -> piece.overtaken++);
        pieces.remove(next);
        return next;
    }
}
