package ringpull.swarm;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ringpull.ring.MemberId;

/** What a home knows of one puller, or of a rack that pulls: its newest report, and the leases that it holds. */
final class PullerRecord {
    /** A rack that brings so many times less from the origin than another is on the far side of a slow link. */
    private static final int FAR_FACTOR = 3;

    final MemberId id;
    final Map<Long, GrantedLease> leases = new LinkedHashMap<>();
    PullMessage.Report report;
    long reportedAtNanos;
    boolean isRefusedByOrigin;

    /** When it was asked to report, though it has no news. */
    long askedAtNanos = SwarmLimits.NEVER;

    /** Chunks that it brought from the origin, and from when to when. */
    private int chunksBrought;

    private long firstLeaseAtNanos = SwarmLimits.NEVER;
    private long lastLeaseEndedAtNanos;

    PullerRecord(PullMessage.Report report) {
        this.id = report.puller();
        this.report = report;
    }

    /** Runs that it can serve; not all of them. */
    List<ChunkRun> have() {
        return report.have();
    }

    /** Whether it was asked to report, and has not done so yet. */
    boolean isAsked() {
        return askedAtNanos != SwarmLimits.NEVER;
    }

    /** Whether it has the whole blob, and so no news. A rack may lose what it has. */
    boolean isDone(LeaseBook book) {
        return !isRack() && report.heldChunks() == book.chunks();
    }

    /** Whether it stands for a whole rack. */
    boolean isRack() {
        return report.scope().isEmpty() && !report.rack().isEmpty();
    }

    void leaseBegan(GrantedLease lease) {
        if (lease.kind == RunLease.Kind.ORIGIN) {
            firstLeaseAtNanos = Math.min(firstLeaseAtNanos, lease.grantedAtNanos);
        }
    }

    void leaseEnded(GrantedLease lease, long nowNanos) {
        if (lease.kind == RunLease.Kind.ORIGIN) {
            chunksBrought += lease.next - lease.first;
            lastLeaseEndedAtNanos = nowNanos;
        }
    }

    /** From the origin. */
    private double chunksPerSecond() {
        return (double) chunksBrought * SwarmLimits.SECONDS / Math.max(1, lastLeaseEndedAtNanos - firstLeaseAtNanos);
    }

    /** As {@link #chunksPerSecond}; where that is not known, the most that it can still turn out to be. */
    private double chunksPerSecondMax(long nowNanos) {
        if (chunksBrought > 0) {
            return chunksPerSecond();
        }
        return nowNanos <= firstLeaseAtNanos
                ? Double.POSITIVE_INFINITY
                : (double) SwarmLimits.SECONDS / (nowNanos - firstLeaseAtNanos);
    }

    /** Chunks of its next lease: a rack gets no more than twice what it brought, until it is known how near the origin it is. */
    int leaseChunksMax() {
        return isRack()
                ? Math.clamp(2L * chunksBrought, 1, SwarmLimits.CHUNKS_PER_LEASE)
                : SwarmLimits.CHUNKS_PER_LEASE;
    }

    /**
     * Whether a rack is to bring chunks from the origin. One that is on the far side of a slow link gets them from the other
     * racks over that same link anyway, and what it brought itself would have to cross the link once more. A rack of which
     * nothing is known yet gets one lease, which shows it.
     */
    boolean isNearOrigin(List<PullerRecord> all, long nowNanos) {
        if (!isRack()) {
            return true;
        }
        if (chunksBrought == 0) {
            return leases.isEmpty();
        }
        return all.stream()
                .noneMatch(other -> other != this
                        && other.readsOrigin()
                        && other.chunksPerSecondMax(nowNanos) > FAR_FACTOR * chunksPerSecond());
    }

    /** Whether it takes part in reading from the origin. */
    boolean readsOrigin() {
        return !isRefusedByOrigin && !report.source().isEmpty() && report.leaseLimit() > 0;
    }

    /** Whether it would read one more run from the origin. */
    boolean takesOriginLease(int leasesMax) {
        return readsOrigin() && leases.size() < Math.min(report.leaseLimit(), leasesMax);
    }

    /** Whether it would read one more run from other racks. */
    boolean takesCrossRackLease(int leasesMax) {
        return leases.size() < Math.min(report.leaseLimit(), leasesMax);
    }
}
