package ringpull.transport.tcp;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import ringpull.transport.ReadSink.Priority;

/**
 * Orders the reads from one holder, so that a small image does not wait behind a model. Reads queue here for their connections, and
 * small blobs have a few more connections to themselves. While a small blob arrives, reads of low priority stop receiving, which leaves it
 * the link.
 *
 * <p>A pause is much shorter than any timeout for a read, and pauses take at most half of the time. So large blobs cannot starve, and
 * their holder does not appear slow. Thread-safe.
 */
final class HolderQueue {
    static final int CONNECTIONS_FOR_SMALL_BLOBS = 4;
    static final long PAUSE_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** A shorter read ends before a pause would take effect. */
    private static final long PAUSING_BYTES_MIN = 256 << 10;

    /** Both are fair. In the pool, each free connection would wake all reads that wait. */
    private final Semaphore connections;

    private final Semaphore forSmallBlobs = new Semaphore(CONNECTIONS_FOR_SMALL_BLOBS, true);
    private final LongSupplier nanoTime;
    private final ReaderTurns.Timer timer;
    private final Set<Pausable> yielding = new HashSet<>();
    private int arriving;
    private boolean isPaused;

    /** The time that may still be spent in pauses, as of {@link #changedAtNanos}. It grows between them. */
    private long creditNanos = PAUSE_MAX_NANOS;

    private long changedAtNanos;

    /** A connection that can stop receiving. */
    interface Pausable {
        /** Must not block. */
        void setPaused(boolean isPaused);
    }

    HolderQueue(int connections, LongSupplier nanoTime, ReaderTurns.Timer timer) {
        this.connections = new Semaphore(connections, true);
        this.nanoTime = nanoTime;
        this.timer = timer;
        this.changedAtNanos = nanoTime.getAsLong();
    }

    /** Waits until a read may take a connection. The caller closes the turn. */
    Turn awaitTurn(Priority priority, long bytes) throws InterruptedException {
        Semaphore taken = connections;
        if (!connections.tryAcquire(0, TimeUnit.NANOSECONDS)) {
            taken = priority == Priority.HIGH ? forSmallBlobs : connections;
            taken.acquire();
        }
        return new Turn(taken, priority == Priority.HIGH && bytes >= PAUSING_BYTES_MIN, priority == Priority.LOW);
    }

    private void pause() {
        long nowNanos = nanoTime.getAsLong();
        creditNanos = Math.min(PAUSE_MAX_NANOS, creditNanos + (nowNanos - changedAtNanos));
        changedAtNanos = nowNanos;
        isPaused = true;
        yielding.forEach(connection -> connection.setPaused(true));
        timer.after(creditNanos, () -> resumeIfPausedAt(nowNanos));
    }

    private synchronized void resumeIfPausedAt(long nanos) {
        if (isPaused && changedAtNanos == nanos) {
            long nowNanos = nanoTime.getAsLong();
            creditNanos = Math.max(0, creditNanos - (nowNanos - changedAtNanos));
            changedAtNanos = nowNanos;
            isPaused = false;
            yielding.forEach(connection -> connection.setPaused(false));
        }
    }

    /** One read's place among the connections. */
    final class Turn implements AutoCloseable {
        private final Semaphore taken;
        private final boolean yields;
        private volatile boolean mayPauseOthers;
        private boolean isArriving;

        private Turn(Semaphore taken, boolean mayPauseOthers, boolean yields) {
            this.taken = taken;
            this.mayPauseOthers = mayPauseOthers;
            this.yields = yields;
        }

        void began(Pausable connection) {
            synchronized (HolderQueue.this) {
                if (yields && yielding.add(connection) && isPaused) {
                    connection.setPaused(true);
                }
            }
        }

        void ended(Pausable connection) {
            synchronized (HolderQueue.this) {
                if (yielding.remove(connection) && isPaused) {
                    connection.setPaused(false);
                }
            }
        }

        /** Records that the response is arriving. Until then a pause would only leave the link idle. */
        void responded() {
            if (!mayPauseOthers) {
                return;
            }
            synchronized (HolderQueue.this) {
                if (mayPauseOthers) {
                    mayPauseOthers = false;
                    isArriving = true;
                    arriving++;
                    if (!isPaused && !yielding.isEmpty()) {
                        pause();
                    }
                }
            }
        }

        @Override
        public void close() {
            synchronized (HolderQueue.this) {
                mayPauseOthers = false;
                if (isArriving && --arriving == 0) {
                    resumeIfPausedAt(changedAtNanos);
                }
            }
            taken.release();
        }
    }
}
