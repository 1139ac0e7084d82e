package ringpull.cluster.swarm;

import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Wait;

/** Decides which puller downloads which run from the holders or the origin and, at a rack's home, from other racks. */
final class LeaseGranter {
    private static final int CROSS_RACK_LEASES_MAX = 32;

    /** Keeps cross-rack leases as long as the origin leases that they follow, but still divides a backlog. */
    private static final int CROSS_RACK_SHARERS = 2;

    /** Base time that a new home waits after a takeover for the pullers to report their chunks. */
    private static final long GATHER_NANOS = SwarmLimits.SECONDS;

    private static final long GATHER_PER_PULLER_NANOS = 400_000;
    private static final long GATHER_MAX_NANOS = 5 * SwarmLimits.SECONDS;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final LeasePolicy policy;
    private final @Nullable RackPuller rackPuller;
    private final GrantSender grants;
    private final long createdAtNanos;

    /** The lease that discovers the blob's size; null if none is active or the size is known. */
    private @Nullable GrantedLease firstLease;

    private boolean takesOver;
    private int turn;

    /** @param rackPuller null unless this is a rack's home */
    LeaseGranter(
            SwarmContext context,
            PulledBlob blob,
            LeasePolicy policy,
            @Nullable RackPuller rackPuller,
            GrantSender grants) {
        this.context = context;
        this.blob = blob;
        this.policy = policy;
        this.rackPuller = rackPuller;
        this.grants = grants;
        this.createdAtNanos = context.nowNanos();
    }

    /**
     * Notes that pullers are arriving from a previous home, possibly with leases that it granted. If a new puller has reported before them, its
     * leases are revoked, because the swarm may have those chunks.
     */
    void takeOver() {
        boolean wasKnown = takesOver;
        takesOver = true;
        if (!wasKnown && isGathering()) {
            for (PullerRecord puller : blob.pullers()) {
                if (!puller.leases.isEmpty()) {
                    gone(puller);
                    grants.send(puller);
                }
            }
        }
    }

    private boolean isGathering() {
        long spanNanos =
                Math.min(GATHER_MAX_NANOS, GATHER_NANOS + blob.pullers().size() * GATHER_PER_PULLER_NANOS);
        return takesOver && context.nowNanos() - createdAtNanos < spanNanos;
    }

    /** Grants a puller as many leases as it accepts. Returns false if none was granted. */
    boolean lease(PullerRecord puller) {
        boolean given = false;
        while (leaseOne(puller)) {
            given = true;
        }
        return given;
    }

    private boolean leaseOne(PullerRecord puller) {
        if (isGathering()) {
            return false;
        }
        LeaseBook book = blob.book();
        long id = context.random().nextLong();
        return book == null
                ? leaseFirst(puller, id)
                : leaseFromOrigin(book, puller, id) || leaseFromOtherRacks(book, puller, id);
    }

    private boolean leaseFirst(PullerRecord puller, long id) {
        if (firstLease != null || policy.streams() == 0 || !puller.takesOriginLease(1)) {
            return false;
        }
        ChunkRun run = rackPuller != null ? rackPuller.firstRun() : new ChunkRun(0, policy.firstChunks(puller));
        GrantedLease lease =
                new GrantedLease(id, puller, RunLease.Kind.ORIGIN, run.first(), run.end(), context.nowNanos());
        puller.leases.put(id, lease);
        puller.leaseBegan(lease);
        firstLease = lease;
        return true;
    }

    private boolean leaseFromOrigin(LeaseBook book, PullerRecord puller, long id) {
        long nowNanos = context.nowNanos();
        LeasePolicy.Share share = policy.share(book, puller);
        if (!policy.hasStreamFor(book, puller, share)) {
            return false;
        }
        ChunkBits allowed = rackPuller == null ? null : rackPuller.leased();
        int chunks = rackPuller != null ? rackPuller.nextLeaseChunks(book) : policy.chunks(book, puller, share);
        GrantedLease lease = book.grant(puller, RunLease.Kind.ORIGIN, allowed, chunks, id, nowNanos);
        if (lease == null && book.orphans().isEmpty()) {
            lease = book.divide(puller, RunLease.Kind.ORIGIN, id, nowNanos, context.timeouts());
            if (lease != null) {
                notifyOwnerOfDividedLease(book, lease);
            }
        }
        if (lease == null && rackPuller != null) {
            rackPuller.reportSoon();
        }
        return lease != null;
    }

    private void notifyOwnerOfDividedLease(LeaseBook book, GrantedLease half) {
        for (GrantedLease other : book.leases()) {
            if (other.end == half.first && other.puller != half.puller) {
                grants.send(other.puller);
                return;
            }
        }
    }

    private boolean leaseFromOtherRacks(LeaseBook book, PullerRecord puller, long id) {
        if (rackPuller == null) {
            return false;
        }
        boolean isFree = book.count(RunLease.Kind.CROSS_RACK) < CROSS_RACK_LEASES_MAX
                && book.nextFree(rackPuller.inOtherRacks(), 0) >= 0;
        GrantedLease surplus = isFree ? null : book.surplusAcrossRacks(puller, rackPuller.inOtherRacks());
        if ((!isFree && surplus == null) || !isNextAcrossRacks(book, puller)) {
            return false;
        }
        if (surplus != null) {
            book.end(surplus, context.nowNanos());
            grants.send(surplus.puller);
        }
        int missing = book.chunks() - book.covered().count();
        int sharers = Math.min(CROSS_RACK_SHARERS, blob.pullers().size());
        int chunks = Math.min(
                rackPuller.nextCrossRackChunks(book),
                LeasePolicy.length(book, StreamDemand.NONE, true, missing, sharers));
        return book.grant(puller, RunLease.Kind.CROSS_RACK, rackPuller.inOtherRacks(), chunks, id, context.nowNanos())
                != null;
    }

    /** The pullers with the fewest leases come first, because each has to upload its chunks to the rest of the rack. */
    private boolean isNextAcrossRacks(LeaseBook book, PullerRecord puller) {
        int each =
                Math.ceilDiv(CROSS_RACK_LEASES_MAX, Math.max(1, blob.pullers().size()));
        Predicate<PullerRecord> takes = one -> one.takesCrossRackLease(each)
                && (!blob.isBehind(one) || book.leases().isEmpty());
        return takes.test(puller)
                && blob.pullers().stream()
                        .filter(other -> other.leases.size() < puller.leases.size())
                        .noneMatch(takes);
    }

    /** Offers free chunks to the pullers that ask for more streams, and then to all in round-robin order. */
    void leaseToAll() {
        LeaseBook book = blob.book();
        if (book != null) {
            for (PullerRecord puller : book.originReaders()) {
                if (puller.takesAddedLease() && book.free(null) > 0 && lease(puller)) {
                    grants.send(puller);
                }
            }
        }
        List<PullerRecord> pullers = blob.pullers();
        boolean isLeft = book == null
                ? firstLease == null && policy.streams() > 0
                : book.free(null) > 0
                        && book.leases().size() < policy.streams() + (rackPuller == null ? 0 : CROSS_RACK_LEASES_MAX);
        for (int i = 0; isLeft && i < pullers.size(); i++) {
            turn = (turn + 1) % pullers.size();
            PullerRecord puller = pullers.get(turn);
            if (lease(puller)) {
                grants.send(puller);
                isLeft = book == null ? firstLease == null : book.free(null) > 0;
            }
        }
    }

    /** Records a puller's progress on the lease that discovers the blob's size. */
    void firstLeaseReported(PullerRecord puller, PullMessage.Report report) {
        GrantedLease first = firstLease;
        if (first == null || first.puller != puller) {
            return;
        }
        report.leases().active().stream()
                .filter(lease -> lease.id() == first.id)
                .forEach(lease -> first.progressedAtNanos = context.nowNanos() - lease.stalledNanos());
        blob.isFirstLeaseAlive = first.progressedAtNanos - first.grantedAtNanos
                > context.timeouts().nanos(Wait.GRANT);
        if (report.leases().ended().contains(first.id)) {
            endFirstLease(first);
        }
    }

    private void endFirstLease(GrantedLease first) {
        first.puller.leases.remove(first.id);
        blob.isFirstLeaseAlive = false;
        firstLease = null;
    }

    /** Turns the first lease into an ordinary one once the blob's size is known. */
    void sizeKnown(LeaseBook book) {
        GrantedLease first = firstLease;
        if (first != null) {
            endFirstLease(first);
            book.adopt(first.puller, first.message(), context.nowNanos());
        }
    }

    void tick() {
        GrantedLease first = firstLease;
        if (first != null
                && context.nowNanos() - first.progressedAtNanos
                        > context.timeouts().nanos(Wait.LEASE_STALL)) {
            endFirstLease(first);
        }
    }

    /** Ends all leases of a puller that has left or is retired. */
    void gone(PullerRecord puller) {
        if (firstLease != null && firstLease.puller == puller) {
            endFirstLease(firstLease);
        }
        LeaseBook book = blob.book();
        if (book != null) {
            List.copyOf(puller.leases.values()).forEach(lease -> book.end(lease, context.nowNanos()));
        }
    }
}
