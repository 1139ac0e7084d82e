package ringpull.cluster.swarm;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.cluster.ring.MemberId;

/** A home's record of one puller, or of a rack that acts as one: its latest report and its leases. */
final class PullerRecord {
    /** A rack whose origin throughput is lower than another's by this factor is assumed to be behind a slow link. */
    private static final int FAR_FACTOR = 3;

    /** The leases of racks with equal links differ in speed by up to this factor for each rack that shares the holders' uplink. */
    private static final int SIMILAR_FACTOR_PER_RACK = 4;

    /** A shorter measurement shows the delay of reports rather than the link. */
    private static final long MEASUREMENT_NANOS = 200 * SwarmLimits.MILLIS;

    private static final long REPORTS_MAX = 1L << 32;

    final MemberId id;
    final Map<Long, GrantedLease> leases = new LinkedHashMap<>();

    /** The other racks of which it has been sent a member. */
    final Set<String> namedRacks = new HashSet<>();

    PullMessage.Report report;
    long reportedAtNanos;
    boolean isRefusedByOrigin;
    boolean hasUsualNeighbours;

    /** The time of its first lease of any kind. */
    long leasedSinceNanos = SwarmLimits.NEVER;

    /** Whether it has fallen so far behind that the swarm does not count on its chunks. */
    boolean isLagging;

    /** Whether it has finished and now counts as a holder, whose chunks are leased like those of any other. */
    boolean isRetired;

    /** Time at which the home asked the puller for an extra report; {@code NEVER} if no request is pending. */
    long askedAtNanos = SwarmLimits.NEVER;

    /** Number of chunks that the puller downloaded from the origin, in the period given by the next two fields. */
    private int chunksDownloaded;

    private long firstLeaseAtNanos = SwarmLimits.NEVER;
    private long lastLeaseEndedAtNanos;

    /** The sum of the durations of those leases. */
    private long leasedNanos;

    PullerRecord(PullMessage.Report report) {
        this.id = report.route().puller();
        this.report = report;
    }

    /** Returns the ranges of chunks that this member can serve. The list may be incomplete. */
    List<ChunkRun> have() {
        return isRetired || isLagging ? List.of() : report.progress().have();
    }

    /** Nonces count up from a random number. A distant one belongs to a new registration, such as that of a rack which had been idle. */
    boolean hasNewerReportThan(PullMessage.Report other) {
        long behind = report.registered().nonce() - other.registered().nonce();
        return behind > 0 && behind < REPORTS_MAX;
    }

    /** Whether it was asked to report, and has not done so yet. */
    boolean isAsked() {
        return askedAtNanos != SwarmLimits.NEVER;
    }

    /**
     * Returns whether the puller has the whole blob and thus nothing new to report. Always false for a rack, which can
     * lose chunks.
     */
    boolean isDone(LeaseBook book) {
        return !isRack() && report.progress().heldChunks() == book.chunks();
    }

    /** Returns whether the puller reads from holders and takes no leases. */
    boolean readsDirectly() {
        return report.usesHolders() && report.leases().limit() == 0 && !report.isFinished();
    }

    /** Returns whether this record represents a whole rack. */
    boolean isRack() {
        return report.route().scope().isEmpty() && !report.route().rack().isEmpty();
    }

    /** Returns whether this is a named rack, which may be behind a slow link. Zones count as equally near the origin. */
    boolean mayBeFar() {
        return isRack() && !report.route().rack().endsWith("/");
    }

    void leaseBegan(GrantedLease lease) {
        leasedSinceNanos = Math.min(leasedSinceNanos, lease.grantedAtNanos);
        if (lease.kind == RunLease.Kind.ORIGIN) {
            firstLeaseAtNanos = Math.min(firstLeaseAtNanos, lease.grantedAtNanos);
        }
    }

    void leaseEnded(GrantedLease lease, long nowNanos) {
        if (lease.kind == RunLease.Kind.ORIGIN) {
            chunksDownloaded += lease.next - lease.first;
            lastLeaseEndedAtNanos = nowNanos;
            leasedNanos += nowNanos - lease.grantedAtNanos;
        }
    }

    int chunksDownloaded() {
        return chunksDownloaded;
    }

    /** Returns the measured origin throughput. */
    private double chunksPerSecond() {
        return (double) chunksDownloaded * SwarmLimits.SECONDS / Math.max(1, lastLeaseEndedAtNanos - firstLeaseAtNanos);
    }

    /** Returns {@link #chunksPerSecond} or, if there is no measurement yet, an upper bound for it. */
    private double chunksPerSecondMax(long nowNanos) {
        if (chunksDownloaded > 0) {
            return chunksPerSecond();
        }
        return nowNanos <= firstLeaseAtNanos
                ? Double.POSITIVE_INFINITY
                : (double) SwarmLimits.SECONDS / (nowNanos - firstLeaseAtNanos);
    }

    /**
     * Returns whether a rack should download from the origin. A rack behind a slow link receives the chunks from other
     * racks over that link anyway, and anything it downloaded itself would have to cross the link a second time. A rack
     * with no measurement yet gets one lease, which provides the measurement.
     *
     * <p>Racks with similar rates take turns at the holders. The holders' own rack would otherwise read most chunks, and send each
     * over its uplink several times.
     */
    boolean shouldReadOrigin(List<PullerRecord> all, long nowNanos) {
        if (!mayBeFar()) {
            return true;
        }
        if (chunksDownloaded == 0) {
            return leases.isEmpty();
        }
        if (report.usesHolders()) {
            List<PullerRecord> similar = all.stream()
                    .filter(other -> other != this
                            && other.readsOrigin()
                            && other.report.usesHolders()
                            && !other.report.isFinished()
                            && hasSimilarRate(other, SIMILAR_FACTOR_PER_RACK * (all.size() - 1)))
                    .toList();
            if (similar.size() > 1) {
                return similar.stream().anyMatch(other -> other.chunksDownloaded >= chunksDownloaded)
                        || similar.stream().allMatch(other -> other.leases.isEmpty());
            }
        }
        return lastLeaseEndedAtNanos - firstLeaseAtNanos < MEASUREMENT_NANOS
                || all.stream()
                        .noneMatch(other -> other != this
                                && other.readsOrigin()
                                && other.chunksPerSecondMax(nowNanos) > FAR_FACTOR * chunksPerSecond());
    }

    private boolean hasSimilarRate(PullerRecord other, int factor) {
        double ratio =
                (double) leasedNanos * other.chunksDownloaded / chunksDownloaded / Math.max(1, other.leasedNanos);
        return ratio < factor && ratio * factor > 1;
    }

    /** Returns whether the puller can currently download from the origin, or from holders in its place. */
    boolean readsOrigin() {
        return (!isRefusedByOrigin || report.usesHolders())
                && !report.upstream().source().isEmpty()
                && report.leases().limit() > 0
                && !isRetired;
    }

    /** Returns whether the puller accepts another origin lease. */
    boolean takesOriginLease(int leasesMax) {
        // A rack's leases increase gradually. Concurrent ones end late, so a near rack would at first seem slow.
        int limit = mayBeFar() ? Math.clamp(chunksDownloaded, 1, leasesMax) : leasesMax;
        return !isLagging
                && readsOrigin()
                && originLeases() < Math.min(report.leases().limit(), limit);
    }

    int originLeases() {
        return (int) leases.values().stream()
                .filter(lease -> lease.kind == RunLease.Kind.ORIGIN)
                .count();
    }

    /** Returns the origin streams that the puller asks for; 0 unless it asks for several. */
    int wantedStreams() {
        StreamDemand demand = report.leases().demand();
        return demand.isForSeveral() && readsOrigin()
                ? Math.min(demand.streams(), report.leases().limit())
                : 0;
    }

    /** Returns whether the puller has doubled its usual streams, and asks for more because that has raised its rate. */
    boolean hasGained(int usualStreams) {
        return wantedStreams() > 2 * usualStreams;
    }

    /** Returns whether the puller reads from the origin, and asks for more streams than it has. */
    boolean takesAddedLease() {
        int held = originLeases();
        return held > 0 && held < wantedStreams() && leases.size() < SwarmLimits.LEASES_PER_PULLER;
    }

    /** Returns whether the puller accepts another cross-rack lease. */
    boolean takesCrossRackLease(int leasesMax) {
        return !isLagging
                && report.leases().limit() > 0
                && leases.size() - originLeases() < leasesMax
                && leases.size() < SwarmLimits.LEASES_PER_PULLER;
    }
}
