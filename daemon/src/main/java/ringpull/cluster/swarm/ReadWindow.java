package ringpull.cluster.swarm;

/** Sizes the window of chunks in flight from the measured throughput and latency. */
final class ReadWindow {
    private static final int CHUNKS_MIN = 12;
    private static final int CHUNKS_MAX = 256;
    private static final long RATE_SPAN_NANOS = SwarmLimits.SECONDS;

    /** Minimum time that a read must stall before its chunk is also requested from another neighbour. */
    private static final long PATIENCE_MIN_NANOS = 300 * SwarmLimits.MILLIS;

    /** Exponentially decaying count of received chunks. */
    private double landedPerSpan;

    private long landedAtNanos;
    private long delayMinNanos = SwarmLimits.NEVER;
    private long delayMeanNanos;

    private double landedPerSpan(long nowNanos) {
        return landedPerSpan * Math.exp(-(double) (nowNanos - landedAtNanos) / RATE_SPAN_NANOS);
    }

    int chunks(long nowNanos) {
        double delaySeconds = delayMinNanos == SwarmLimits.NEVER ? 0 : (double) delayMinNanos / SwarmLimits.SECONDS;
        return Math.clamp(
                (long) Math.ceil(2 * landedPerSpan(nowNanos) * delaySeconds) + CHUNKS_MIN, CHUNKS_MIN, CHUNKS_MAX);
    }

    void landed(long nowNanos) {
        landedPerSpan = landedPerSpan(nowNanos) + 1;
        landedAtNanos = nowNanos;
    }

    /** Records the latency from the start of a read to its first chunk. */
    void delayed(long nanos) {
        delayMeanNanos = delayMeanNanos == 0 ? nanos : (7 * delayMeanNanos + nanos) / 8;
        delayMinNanos =
                Math.min(delayMinNanos == SwarmLimits.NEVER ? nanos : delayMinNanos + delayMinNanos / 256, nanos);
    }

    long delayMeanNanos() {
        return delayMeanNanos;
    }

    long maxWaitNanos() {
        return Math.max(PATIENCE_MIN_NANOS, 3 * delayMeanNanos);
    }
}
