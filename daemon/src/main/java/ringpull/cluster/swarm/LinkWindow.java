package ringpull.cluster.swarm;

import java.util.HashMap;
import java.util.Map;
import ringpull.cluster.ring.MemberId;

/**
 * Limits the reads from neighbours, across all blobs, to what this node's link delivers. On a slow or busy link, more reads would only
 * lose packets, and each chunk would arrive and be passed on later.
 */
final class LinkWindow {
    private static final int READS_MIN = 3;

    /** A neighbour that refuses no read divides its link among all its readers, so it takes more reads to fill this one. */
    private static final int READS_MIN_WITHOUT_REFUSALS = 10;

    /** Keeps one slow member from filling the window. */
    private static final int COUNTED_PER_MEMBER = 2;

    /** One more read runs for each chunk that arrives in this time. */
    private static final double SECONDS = 0.5;

    /** On a slow link, a chunk takes longer than the pause after a refusal. */
    private static final long SLOW_NANOS = 60 * SwarmLimits.MILLIS;

    private static final long FAST_NANOS = 4 * SwarmLimits.MILLIS;

    private static final double UNDERUSED_SHARE = 0.7;

    /** The rate falls to this share after about seven idle seconds. The best rate of an earlier job says little about the next. */
    private static final double IDLE_SHARE = 0.001;

    private final ChunkRate rate = new ChunkRate();
    private final Map<MemberId, Integer> byMember = new HashMap<>();
    private int reads;
    private long total;
    private double bestPerSecond;

    /** The mean time from a request to its first chunk; 0 until it is measured. */
    private long delayNanos;

    /** The same without an upper bound, and without the initial estimate. */
    private long neighbourNanos;

    /** @param areUploadsLimited whether the neighbours serve only a few reads at a time */
    boolean hasRoom(boolean areUploadsLimited, long nowNanos) {
        return reads
                < (areUploadsLimited ? READS_MIN : READS_MIN_WITHOUT_REFUSALS) + SECONDS * rate.perSecond(nowNanos);
    }

    void began(MemberId from) {
        reads += byMember.merge(from, 1, Integer::sum) <= COUNTED_PER_MEMBER ? 1 : 0;
    }

    void ended(MemberId from) {
        reads -= byMember.getOrDefault(from, 0) <= COUNTED_PER_MEMBER ? 1 : 0;
        byMember.computeIfPresent(from, (_, count) -> count == 1 ? null : count - 1);
    }

    /** Records chunks from any source. */
    void received(int chunks, long nowNanos) {
        boolean isResumed = rate.perSecond(nowNanos) < IDLE_SHARE * bestPerSecond;
        rate.received(chunks, nowNanos);
        total += chunks;
        bestPerSecond = Math.max(isResumed ? 0 : bestPerSecond, rate.perSecond(nowNanos));
    }

    /** Returns the number of chunks that have arrived so far. */
    long total() {
        return total;
    }

    /** Returns whether the link has carried much more during this job than it does now. */
    boolean isUnderused(long nowNanos) {
        return rate.perSecond(nowNanos) < UNDERUSED_SHARE * bestPerSecond;
    }

    /** Records how long a chunk took from a neighbour. */
    void delayed(long nanos) {
        neighbourNanos += (nanos - neighbourNanos) / (neighbourNanos == 0 ? 1 : 4);
        delayNanos += (Math.min(nanos, 3 * SLOW_NANOS) - delayNanos) / (delayNanos == 0 ? 1 : 4);
    }

    /** Records how long a blob's first chunk took from any source. It is only the initial estimate, which reads from neighbours correct. */
    void firstChunkDelayed(long nanos) {
        if (delayNanos == 0) {
            delayNanos = Math.min(nanos, 3 * SLOW_NANOS);
        }
    }

    boolean isSlow() {
        return delayNanos > SLOW_NANOS;
    }

    /** Returns whether reads from neighbours are slow, and not far faster than a source that needs this time per chunk. */
    boolean isSlowBeside(long nanosPerChunk) {
        return isSlow() && neighbourNanos > Math.max(SLOW_NANOS, nanosPerChunk / SwarmContext.SLOW_FACTOR);
    }

    /** Returns whether a chunk has ever arrived from a neighbour. */
    boolean isMeasured() {
        return neighbourNanos > 0;
    }

    boolean isFast() {
        return delayNanos > 0 && delayNanos < FAST_NANOS;
    }

    int reads() {
        return reads;
    }

    boolean isInUse() {
        return reads > 0;
    }
}
