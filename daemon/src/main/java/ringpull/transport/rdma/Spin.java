package ringpull.transport.rdma;

import java.time.Duration;

/**
 * Adapts how long a thread busy-polls for completions before it sleeps. A poll that finds work doubles the time, and
 * one that finds none halves it. Used by one thread.
 */
final class Spin {
    private static final int HALVINGS_MAX = 6;

    private final long maxNanos;
    private long nanos;

    /**
     * @param max the maximum duration of one poll; zero disables polling
     */
    Spin(Duration max) {
        this.maxNanos = max.toNanos();
        this.nanos = this.maxNanos;
    }

    /** Returns the maximum duration of the next poll, or 0 if the thread should sleep immediately. */
    long nanos() {
        return nanos;
    }

    void found() {
        nanos = Math.min(2 * nanos, maxNanos);
    }

    void foundNothing() {
        nanos = Math.max(nanos / 2, maxNanos >> HALVINGS_MAX); // never 0, to notice when polling pays again
    }
}
