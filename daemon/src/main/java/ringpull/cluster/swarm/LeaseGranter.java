package ringpull.cluster.swarm;

import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Wait;

/** Decides which puller downloads which run from the holders or the origin and, at a rack's home, from other racks. */
final class LeaseGranter {
    /** Number of streams needed to keep an origin busy while some of them are between requests. */
    private static final int STREAMS_MIN = 4;

    /** Minimum number of chunks per stream. More streams would only delay each chunk. */
    private static final int CHUNKS_PER_STREAM = 32;

    /** The same for streams that pullers add because they have measured a gain. */
    private static final int CHUNKS_PER_ADDED_STREAM = 8;

    /** A lease that is this many times longer than a new one would be is shortened. That costs its connection. */
    private static final int OVERLONG_FACTOR = 4;

    /** A blob whose chunks are relayed has one stream for so many chunks, and at least two. */
    private static final int CHUNKS_PER_RELAYED_STREAM = 4;

    /** A home that is in other swarms expects more pullers, until so many chunks have been read without them. */
    private static final int CHUNKS_TO_AWAIT_OTHERS = 3;

    /** At this time per chunk, a puller learns that its lease was shortened before it has read much beyond the new end. */
    private static final long SLOW_CHUNK_NANOS = 400 * SwarmLimits.MILLIS;

    private static final int LEASES_PER_PULLER = 4;
    private static final int CROSS_RACK_LEASES_MAX = 32;

    /** Keeps cross-rack leases as long as the origin leases that they follow, but still divides a backlog. */
    private static final int CROSS_RACK_SHARERS = 2;

    /**
     * For this long after a puller has joined, more are expected, and leases are as short as if they were all
     * there. The first pullers would otherwise have to upload much more than the others.
     */
    private static final long FILLING_NANOS = 300 * SwarmLimits.MILLIS;

    private static final int SHARERS_WHILE_FILLING = 32;

    /** Base time that a new home waits after a takeover for the pullers to report their chunks. */
    private static final long GATHER_NANOS = SwarmLimits.SECONDS;

    private static final long GATHER_PER_PULLER_NANOS = 400_000;
    private static final long GATHER_MAX_NANOS = 5 * SwarmLimits.SECONDS;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final StreamBudget budget;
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
            StreamBudget budget,
            @Nullable RackPuller rackPuller,
            GrantSender grants) {
        this.context = context;
        this.blob = blob;
        this.budget = budget;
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

    /** Offers the stream of an ended lease to the puller that has had leases for the shortest time. That spreads the uploads, and spares slow pullers. */
    void passOn(PullerRecord previous) {
        if (isRelayed()) {
            PullerRecord next = blob.pullers().stream()
                    .filter(puller -> puller.takesOriginLease(1) && !blob.isBehind(puller))
                    .min(Comparator.comparingLong(PullerRecord::leasedNanos))
                    .orElse(previous);
            if (next != previous && lease(next)) {
                grants.send(next);
            }
        }
    }

    /**
     * Returns whether the pullers pass each chunk on, as in {@link Mesh#needsRelays}. They then take turns at a few streams, with one chunk each.
     * With a stream for every puller, all chunks would arrive together, and the links between the pullers would be idle until then.
     */
    private boolean isRelayed() {
        LeaseBook book = blob.book();
        List<PullerRecord> pullers = blob.pullers();
        return book != null
                && book.chunks() <= Mesh.RELAYED_CHUNKS_MAX
                && context.link().isSlowBeside(book.nanosPerChunk())
                && !context.timeouts().congestion().isSevere()
                && rackPuller == null
                && !pullers.isEmpty()
                && !pullers.getFirst().isRack()
                && (hasSeveralPullers()
                        || (context.link().isInUse() && book.covered().count() < CHUNKS_TO_AWAIT_OTHERS));
    }

    private boolean hasSeveralPullers() {
        return blob.pullers().size() - blob.finished() > 2;
    }

    /**
     * Ends the blob's first lease after its current chunk, if it is slow and others have joined. Its owner would have to upload all its chunks,
     * and nobody can hash the rest of the blob before they arrive. Call it when the puller has just reported its progress.
     */
    void shortenFirstLease(PullerRecord puller) {
        LeaseBook book = blob.book();
        if (book == null || !readsOriginItself(puller) || !hasSeveralPullers()) {
            return;
        }
        for (GrantedLease lease : puller.leases.values()) {
            if (lease.first == 0
                    && lease.end > lease.next + 1
                    && (context.nowNanos() - lease.grantedAtNanos) / (lease.next + 1) > SLOW_CHUNK_NANOS) {
                book.shorten(lease, 1);
            }
        }
    }

    /** Returns whether the puller reads from the origin, and neither is a rack nor reads for one. */
    private boolean readsOriginItself(PullerRecord puller) {
        return rackPuller == null && !puller.isRack() && !puller.report.usesHolders();
    }

    /** Returns whether the origin's rate is still unknown. Long leases could then take most of the pull. */
    private boolean isUnmeasured(LeaseBook book, PullerRecord puller) {
        return book.nanosPerChunk() == 0 && readsOriginItself(puller);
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
        if (firstLease != null || streams() == 0 || !puller.takesOriginLease(1)) {
            return false;
        }
        ChunkRun run = rackPuller != null
                ? rackPuller.firstRun()
                : new ChunkRun(0, puller.mayBeFar() || expectsOthers(puller) ? 1 : SwarmLimits.CHUNKS_OF_FIRST_LEASE);
        GrantedLease lease =
                new GrantedLease(id, puller, RunLease.Kind.ORIGIN, run.first(), run.end(), context.nowNanos());
        puller.leases.put(id, lease);
        puller.leaseBegan(lease);
        firstLease = lease;
        return true;
    }

    /**
     * Guesses that others will pull this blob too, because this node is downloading. A puller that read whole layers alone would be the first at
     * each further layer, and would have to upload them all. A lone puller is faster with one request.
     */
    private boolean expectsOthers(PullerRecord puller) {
        return puller.id.equals(context.self()) ? context.link().isInUse() : context.downloads() > 0;
    }

    private boolean isFilling() {
        return (blob.usesHolders() || blob.pullers().size() > 1)
                && context.nowNanos() - blob.joinedAtNanos() < FILLING_NANOS;
    }

    private boolean leaseFromOrigin(LeaseBook book, PullerRecord puller, long id) {
        long nowNanos = context.nowNanos();
        List<PullerRecord> pullers = blob.pullers();
        int near = puller.isRack()
                ? (int) pullers.stream()
                        .filter(other -> other.shouldReadOrigin(pullers, nowNanos))
                        .count()
                : pullers.size();
        int least = isRelayed()
                        || (isFilling() && context.link().isSlow())
                        || (isUnmeasured(book, puller) && (pullers.size() > 1 || expectsOthers(puller)))
                ? 1
                : Math.clamp(Math.ceilDiv(STREAMS_MIN, Math.max(1, near)), 1, LEASES_PER_PULLER);

        int each = puller.isRack() ? Math.max(1, Math.ceilDiv(streams(), Math.max(1, near))) : least;
        boolean isUsual = puller.takesOriginLease(each) && hasUsualStream(book, each);
        if (!(isUsual || (puller.takesAddedLease() && hasAddedStream(book, puller.hasGained(least))))
                || !puller.shouldReadOrigin(pullers, nowNanos)
                || (blob.isBehind(puller) && !book.leases().isEmpty())) {
            return false;
        }
        if (puller.hasGained(least)) {
            shortenOverlong(book, puller);
        }
        if (rackPuller == null && puller.leases.isEmpty()) {
            int share = Math.ceilDiv(book.chunks(), 2 * Math.max(1, Math.min(streams(), pullers.size())));
            book.rebalance(share, nowNanos, context.timeouts()).stream()
                    .distinct()
                    .forEach(grants::send);
        }
        ChunkBits allowed = rackPuller == null ? null : rackPuller.leased();
        int chunks = rackPuller != null
                ? rackPuller.nextLeaseChunks(book)
                : originLeaseChunks(book, puller, book.free(allowed), near * each);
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

    /** Returns whether there is a stream left of those that need no measurement, of which a puller has at most {@code each}. */
    private boolean hasUsualStream(LeaseBook book, int each) {
        long used = rackPuller != null
                ? book.count(RunLease.Kind.ORIGIN)
                : book.originReaders().stream()
                        .mapToInt(puller -> puller.isRack() && puller.wantedStreams() == 0
                                ? puller.originLeases()
                                : Math.min(puller.originLeases(), each))
                        .sum();
        return used < streams();
    }

    private boolean hasAddedStream(LeaseBook book, boolean hasGained) {
        int readers = book.originReaders().size();
        if (!hasGained && readers > 1 && book.free(null) < 2 * readers * CHUNKS_PER_ADDED_STREAM) {
            return false; // a trial that fails this late delays the last chunks, which the others still have to read
        }
        int most = rackPuller != null
                ? rackPuller.streams()
                : Math.min(budget.streams() + budget.addedStreams(), book.chunks() / CHUNKS_PER_ADDED_STREAM);
        return book.count(RunLease.Kind.ORIGIN) < Math.min(most, book.usefulStreams());
    }

    /** @param usualStreams the streams that all pullers together accept without a measurement */
    private int originLeaseChunks(LeaseBook book, PullerRecord puller, int free, int usualStreams) {
        StreamDemand demand = puller.report.demand();
        if (blob.pullers().size() == 1 && demand.streams() == 1 && puller.report.leaseLimit() == 1) {
            return LeaseLength.ofOnlyStream(book);
        }

        if (isRelayed()) {
            return 1;
        }
        int sharers = Math.min(streams(), usualStreams);
        if (demand.isForSeveral()) {
            int wanted = Math.max(puller.wantedStreams(), (int) book.count(RunLease.Kind.ORIGIN));
            sharers = Math.max(sharers, Math.min(wanted, book.chunks() / CHUNKS_PER_ADDED_STREAM));
        }
        LeaseLength length =
                puller.report.usesHolders() ? LeaseLength.fromMembers(book) : LeaseLength.fromOrigin(book, demand);
        return length.chunks(
                book.chunks(),
                isFilling() || isUnmeasured(book, puller)
                        ? Math.min(free, free * sharers / SHARERS_WHILE_FILLING)
                        : free,
                sharers);
    }

    /** Shortens leases that were meant for few streams. They would end long after all others. */
    private static void shortenOverlong(LeaseBook book, PullerRecord puller) {
        int chunks = LeaseLength.fromOrigin(book, puller.report.demand()).most();
        for (GrantedLease lease : puller.leases.values()) {
            if (lease.kind == RunLease.Kind.ORIGIN && lease.end - lease.next > OVERLONG_FACTOR * chunks) {
                book.shorten(lease, chunks);
            }
        }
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
                LeaseLength.fromMembers(book).chunks(book.chunks(), missing, sharers));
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

    /** Returns the maximum number of concurrent origin leases, without those that pullers add. */
    private int streams() {
        if (rackPuller != null) {
            return rackPuller.streams();
        }
        LeaseBook book = blob.book();
        // In a small swarm, one stream for each puller spreads the uploads evenly, and a chunk needs only one more hop.
        int downloading = blob.pullers().size() - blob.finished();
        int least = downloading <= Mesh.SMALL_NEIGHBOURS_MAX + 1 ? Math.max(STREAMS_MIN, downloading) : STREAMS_MIN;
        int useful = book == null ? 1 : Math.max(least, book.chunks() / CHUNKS_PER_STREAM);
        if (book != null && isRelayed()) {
            useful = Math.clamp(book.chunks() / CHUNKS_PER_RELAYED_STREAM, 2, useful);
        }
        return Math.min(blob.usesHolders() ? SwarmLimits.STREAMS_PER_BLOB : budget.streams(), useful);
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
                ? firstLease == null && streams() > 0
                : book.free(null) > 0
                        && book.leases().size() < streams() + (rackPuller == null ? 0 : CROSS_RACK_LEASES_MAX);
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
        report.leases().stream()
                .filter(lease -> lease.id() == first.id)
                .forEach(lease -> first.progressedAtNanos = context.nowNanos() - lease.stalledNanos());
        if (report.endedLeases().contains(first.id)) {
            endFirstLease(first);
        }
    }

    private void endFirstLease(GrantedLease first) {
        first.puller.leases.remove(first.id);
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
