package ringpull.cluster.ring;

/** Tracks this node's progress in syncing with the ring, and when the next anti-entropy round is due. */
final class SyncProgress {
    /** Delay before the next round if the last one could not transfer everything. */
    private static final long RETRY_NANOS = 50 * Time.MILLIS;

    private final Time time;
    private boolean hasJoined;
    private int rounds;
    private long dueAtNanos;
    private long fullSyncAtNanos = -1;

    SyncProgress(Time time) {
        this.time = time;
    }

    /** Whether this node has finished joining. */
    boolean hasJoined() {
        return hasJoined;
    }

    void joined() {
        hasJoined = true;
    }

    /** Returns the number of rounds in progress. */
    int rounds() {
        return rounds;
    }

    void roundBegan() {
        rounds++;
    }

    void roundEnded() {
        rounds--;
    }

    /** Returns when the next round is due. */
    long dueAtNanos() {
        return dueAtNanos;
    }

    void nextRoundIn(long nanos) {
        dueAtNanos = time.nowNanos() + nanos;
    }

    void nextRoundSoon() {
        dueAtNanos = Math.min(dueAtNanos, time.nowNanos() + RETRY_NANOS);
    }

    /** Records a full sync with a member that knows the whole ring. */
    void fullySynced() {
        fullSyncAtNanos = time.nowNanos();
    }

    /** Returns the time of the last full sync; negative if there was none. */
    long fullSyncAtNanos() {
        return fullSyncAtNanos;
    }
}
