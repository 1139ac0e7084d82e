package ringpull.cluster.swarm;

import ringpull.core.limits.Wait;

/**
 * Estimates how long the origin may take to begin a response, before a puller's request counts as lost and the home gives its lease to another.
 * A lost request looks like a slow one. So the first gets {@link Wait#LEASE_STALL}, and each later one a multiple of the longest time for which
 * the blob has already been waited for. A slow origin then gets a second request, and seldom a third.
 */
final class AnswerTime {
    private static final int FACTOR = 4;

    private final SwarmContext context;
    private long receivedAtNanos;
    private long longestWaitNanos;

    AnswerTime(SwarmContext context) {
        this.context = context;
        restart();
    }

    /** Records that anything of the blob has arrived, from any source. */
    void received() {
        longestWaitNanos = longestWaitNanos();
        restart();
    }

    /** Forgets the current wait, because the origin was not asked. */
    void restart() {
        receivedAtNanos = context.nowNanos();
    }

    private long longestWaitNanos() {
        return Math.max(longestWaitNanos, context.nowNanos() - receivedAtNanos);
    }

    /** Returns the time that a new request gets in addition to {@link Wait#LEASE_STALL}. */
    long extraNanos() {
        return Math.max(0, FACTOR * longestWaitNanos() - context.timeouts().nanos(Wait.LEASE_STALL));
    }
}
