package ringpull.cluster.swarm;

/** Sizes the unit of exchange and the window of chunks in flight from the measured throughput and latency. */
final class ReadWindow {
    private static final int UNITS_MIN = 12;
    private static final int UNIT_CHUNKS_MAX = 16;

    /** A blob is exchanged in at least so many units. With fewer, the beginning and the end of a pull take too long. */
    private static final int UNITS_PER_BLOB = 1024;

    private static final int UNITS_PER_SECOND = 6;

    private static final int CHUNKS_MAX = 256;

    /** Minimum time that a read must stall before its chunk is also requested from another neighbour. */
    private static final long PATIENCE_MIN_NANOS = 300 * SwarmLimits.MILLIS;

    /** The same before any read has shown how long a chunk takes. */
    private static final long PATIENCE_AT_FIRST_NANOS = 1_500 * SwarmLimits.MILLIS;

    private final ChunkRate rate = new ChunkRate();
    private long delayMinNanos = SwarmLimits.NEVER;
    private long delayMeanNanos;

    /** Returns the number of chunks that are read together, a power of two. It grows with the blob and the link. */
    int unit(int blobChunks, long nowNanos) {
        long byLink = (long) (rate.perSecond(nowNanos) / UNITS_PER_SECOND);
        return Integer.highestOneBit(Math.clamp(Math.min(blobChunks / UNITS_PER_BLOB, byLink), 1, UNIT_CHUNKS_MAX));
    }

    int chunks(int unit, long nowNanos) {
        double delaySeconds = delayMinNanos == SwarmLimits.NEVER ? 0 : (double) delayMinNanos / SwarmLimits.SECONDS;
        return Math.clamp(
                (long) Math.ceil(2 * rate.perSecond(nowNanos) * delaySeconds) + (long) UNITS_MIN * unit,
                UNITS_MIN,
                CHUNKS_MAX);
    }

    void landed(long nowNanos) {
        rate.landed(nowNanos);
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
        return delayMinNanos == SwarmLimits.NEVER
                ? PATIENCE_AT_FIRST_NANOS
                : Math.max(PATIENCE_MIN_NANOS, 3 * delayMeanNanos);
    }
}
