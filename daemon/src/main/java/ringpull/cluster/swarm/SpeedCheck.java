package ringpull.cluster.swarm;

import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;

/**
 * Compares the rate at which members deliver a blob with that of its origin. If the origin or this node's link is slow, the members are
 * slow too, so the origin's rate is measured: from this node's own reads, or with a probe. Two consecutive checks must agree.
 */
final class SpeedCheck {
    /** How many times faster the origin must be. */
    private static final int GAIN_MIN = 4;

    /** Below this rate a puller may also leave the swarm, because its home may be the cause. */
    private static final long TRICKLE_BYTES_PER_SECOND = 1 << 20;

    /** Members that have averaged this rate since the start are not blamed: they may just have many readers. */
    private static final long BUSY_BYTES_PER_SECOND = 256 << 10;

    /** Members of this rate are never replaced, because sparing the origin is worth more. */
    private static final long AMPLE_BYTES_PER_SECOND = 256 << 20;

    /** A download that ends sooner is not worth a probe. */
    private static final int SECONDS_LEFT_MIN = 10;

    /** The first probe may be slow because it connects. Together, these probes read less than 1 % of a blob of 50 MiB or more. */
    private static final int PROBES = 2;

    private static final int PROBE_ONE_IN = 250;
    private static final int PROBE_BYTES_MIN = 256 << 10;
    private static final int PROBE_BYTES_MAX = 16 << 20;

    /** A small probe mostly measures latency. If it is promising, the next reads what the members send in two seconds, up to this part of the rest. */
    private static final int CONFIRMATION_ONE_IN = 16;

    private final SwarmContext context;
    private final String source;
    private final long startedAtNanos;
    private final double jitter;
    private SwarmEvent.@Nullable Totals checked;
    private long checkedAtNanos;
    private long hadTurnAtNanos;
    private long pausedUntilNanos;
    private long blobBytes;
    private double bytesPerSecond;
    private double nodeRate;
    private double probesBelowBytesPerSecond = AMPLE_BYTES_PER_SECOND;

    /** The chunks that may be on their way to other pullers, which pass on only whole ones. */
    private int unseenChunks;

    private int probesInVain;
    private int intervals = 1;
    private boolean isProbing;
    private boolean seemsSlow;

    SpeedCheck(SwarmContext context, String source, double jitter) {
        this.context = context;
        this.source = source;
        this.jitter = jitter;
        startedAtNanos = context.nowNanos();
        checkedAtNanos = startedAtNanos;
        hadTurnAtNanos = startedAtNanos;
        pausedUntilNanos = startedAtNanos;
    }

    /** A paused origin explains a slow swarm. If the pause ends early, each waiting puller would otherwise send it a probe. */
    void originPaused(long nanos) {
        pausedUntilNanos = Math.max(pausedUntilNanos, context.nowNanos() + nanos);
    }

    /**
     * Runs a check if one is due, which may start a probe. Returns true if the members are slow.
     *
     * @param sizeBytes the size of the blob if this puller checks the holders for the swarm, otherwise 0
     * @param others the number of other pullers. One of many checks for itself only after a long time with nearly no data
     */
    boolean measured(SwarmEvent.Totals totals, long sizeBytes, int others, boolean readsOrigin) {
        boolean followsSwarm = others > 1 && sizeBytes == 0;
        unseenChunks = Math.clamp(others, 0, SwarmLimits.STREAMS_PER_BLOB);
        if (checked == null) {
            checked = new SwarmEvent.Totals(totals.digest(), 0, 0, totals.nodeBytes(), 0, 0, true, false);
        }
        SwarmEvent.Totals before = checked;
        long tookNanos = context.nowNanos() - checkedAtNanos;
        if (isProbing
                || context.nowNanos() < context.comparison().probingUntilNanos
                || !totals.mayProbe()
                || tookNanos < intervalNanos(followsSwarm)) {
            return false;
        }
        checked = totals;
        blobBytes = sizeBytes;
        checkedAtNanos = context.nowNanos();
        double ownRate = perSecond(totals.progressSince(before), tookNanos);
        // The downloads share this node's link and, most likely, the members' links.
        double sharedRate = ownRate * Math.max(1, context.downloads());
        nodeRate = perSecond(totals.nodeBytes() - before.nodeBytes(), tookNanos);
        hadTurnAtNanos = sharedRate < TRICKLE_BYTES_PER_SECOND ? hadTurnAtNanos : checkedAtNanos;
        boolean hasMissedTurn =
                checkedAtNanos - hadTurnAtNanos >= context.timeouts().nanos(Wait.SLOW_TURN);
        bytesPerSecond = hasMissedTurn ? sharedRate : Math.max(sharedRate, nodeRate);
        boolean endsSoon = sizeBytes - totals.bytes() <= SECONDS_LEFT_MIN * ownRate;
        boolean mayGain = !totals.isLimited()
                && bytesPerSecond < probesBelowBytesPerSecond
                && !endsSoon
                && !context.comparison().rulesOutGain(source, sizeBytes, bytesPerSecond, checkedAtNanos);
        long enough = followsSwarm || (sizeBytes > 0 && endsSoon) ? BUSY_BYTES_PER_SECOND : TRICKLE_BYTES_PER_SECOND;
        // A probe would be a large part of what is left, and every layer of an image on a busy link would get one.
        boolean isRestUnderWay = sizeBytes > 0
                && sizeBytes - totals.bytes() <= (long) unseenChunks * Chunk.SIZE_BYTES
                && nodeRate >= BUSY_BYTES_PER_SECOND
                && checkedAtNanos - startedAtNanos < context.timeouts().nanos(Wait.SLOW_SWARM);
        if (isRestUnderWay || checkedAtNanos < pausedUntilNanos || (bytesPerSecond >= enough && !mayGain)) {
            seemsSlow = false;
            return false;
        }
        if (readsOrigin) {
            double originRate = perSecond(totals.originBytes() - before.originBytes(), tookNanos);
            return compare(
                    originRate < TRICKLE_BYTES_PER_SECOND
                            ? 0
                            : originRate); // a slow origin's chunk may be half received
        }
        isProbing = true;
        context.comparison().probingUntilNanos =
                checkedAtNanos + context.timeouts().nanos(Wait.SLOW_ORIGIN_PROBE);
        context.emit(probe(totals.digest(), sizeBytes - totals.bytes()));
        return false;
    }

    /** Origins limit each connection, so a probe has as many as the swarm would open. One is enough to beat a trickle. */
    private SwarmEffect.ProbeOrigin probe(Digest digest, long leftBytes) {
        if (isTrickle()) {
            return new SwarmEffect.ProbeOrigin(digest, PROBE_BYTES_MIN, 1);
        }
        long bytes = seemsSlow
                ? Math.min(leftBytes / CONFIRMATION_ONE_IN, (long) (2 * bytesPerSecond))
                : Math.min(leftBytes / PROBE_ONE_IN, PROBE_BYTES_MAX);
        return new SwarmEffect.ProbeOrigin(
                digest, (int) Math.max(bytes, PROBE_BYTES_MIN), SwarmLimits.STREAMS_PER_BLOB);
    }

    private long intervalNanos(boolean followsSwarm) {
        if (seemsSlow) {
            return context.timeouts().nanos(Wait.SLOW_RECHECK);
        }
        return intervals
                * (followsSwarm
                        ? (long) (jitter * context.timeouts().nanos(Wait.SLOW_SWARM))
                        : context.timeouts().nanos(Wait.SLOW_CHECK));
    }

    /**
     * Completes a check. Returns true if the members are slow.
     *
     * @param totals the latest ones, because the members may have recovered during the probe
     */
    boolean probed(SwarmEvent.OriginProbed result, SwarmEvent.Totals totals) {
        if (!isProbing || checked == null) {
            return false;
        }
        isProbing = false;
        context.comparison().probingUntilNanos = context.nowNanos();
        boolean isFirstLook = !seemsSlow && !isTrickle();
        bytesPerSecond = Math.max(
                bytesPerSecond,
                perSecond(totals.progressSince(checked), context.timeouts().nanos(Wait.SLOW_ORIGIN_PROBE)));
        return compare(isFirstLook ? result.peakBytesPerSecond() : result.bytesPerSecond());
    }

    private double unseenRate() {
        return perSecond((long) unseenChunks * Chunk.SIZE_BYTES, checkedAtNanos - startedAtNanos);
    }

    private boolean compare(double originBytesPerSecond) {
        boolean isSlow = originBytesPerSecond > GAIN_MIN * (bytesPerSecond + unseenRate());
        if (!isSlow && (++probesInVain >= PROBES || (seemsSlow && !isTrickle()))) {
            // Only a fall in the members' rate justifies another probe.
            probesBelowBytesPerSecond = bytesPerSecond / GAIN_MIN;
            intervals *= isTrickle() ? 2 : 1;
            if (originBytesPerSecond > 0 && !isTrickle()) {
                context.comparison().foundNoGain(source, blobBytes, bytesPerSecond, context.nowNanos());
            }
        }
        boolean isConfirmed = seemsSlow && isSlow;
        seemsSlow = isSlow && !isConfirmed;
        return isConfirmed;
    }

    /** Whether the last check applies to the node's other blobs too. It does not if these have only displaced this one. */
    boolean appliesToNode() {
        return nodeRate <= Math.max(bytesPerSecond, TRICKLE_BYTES_PER_SECOND);
    }

    /** Whether nearly nothing arrived before the last check. */
    boolean isTrickle() {
        return bytesPerSecond < TRICKLE_BYTES_PER_SECOND;
    }

    /** Whether other downloads should avoid the slow members too. A node that avoids a home pulls that home's blobs without a swarm. */
    boolean areToBlame() {
        return checked != null
                && !checked.isLimited()
                && context.timeouts().congestion().factor() == 1
                && perSecond(Math.max(checked.bytes(), checked.holderBytes()), checkedAtNanos - startedAtNanos)
                        < BUSY_BYTES_PER_SECOND;
    }

    private static double perSecond(long bytes, long nanos) {
        return (double) bytes * SwarmLimits.SECONDS / Math.max(1, nanos);
    }
}
