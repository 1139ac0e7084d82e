package ringpull.cluster.swarm;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decides how many leases read a blob from the origin or the holders at once, and how long they are. */
final class LeasePolicy {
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

    /**
     * For this long after a puller has joined, more are expected, and leases are as short as if they were all
     * there. The first pullers would otherwise have to upload much more than the others.
     */
    private static final long FILLING_NANOS = 300 * SwarmLimits.MILLIS;

    private static final int SHARERS_WHILE_FILLING = 32;

    private final SwarmContext context;
    private final PulledBlob blob;
    private final StreamBudget budget;
    private final @Nullable RackPuller rackPuller;

    /**
     * A puller's part of the streams that need no measurement.
     *
     * @param readers the pullers that share them
     * @param perNode the streams of a node
     * @param perPuller the streams of this puller, which may be a rack
     */
    record Share(int readers, int perNode, int perPuller) {}

    /** @param rackPuller null unless this is a rack's home */
    LeasePolicy(SwarmContext context, PulledBlob blob, StreamBudget budget, @Nullable RackPuller rackPuller) {
        this.context = context;
        this.blob = blob;
        this.budget = budget;
        this.rackPuller = rackPuller;
    }

    /** Returns the maximum number of concurrent origin leases, without those that pullers add. */
    int streams() {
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

    Share share(LeaseBook book, PullerRecord puller) {
        List<PullerRecord> pullers = blob.pullers();
        int readers = puller.isRack()
                ? (int) pullers.stream()
                        .filter(other -> other.shouldReadOrigin(pullers, context.nowNanos()))
                        .count()
                : pullers.size();
        int perNode = isRelayed()
                        || (isFilling() && context.link().isSlow())
                        || (isUnmeasured(book, puller) && (pullers.size() > 1 || expectsOthers(puller)))
                ? 1
                : Math.clamp(Math.ceilDiv(STREAMS_MIN, Math.max(1, readers)), 1, LEASES_PER_PULLER);
        return new Share(
                readers,
                perNode,
                puller.isRack() ? Math.max(1, Math.ceilDiv(streams(), Math.max(1, readers))) : perNode);
    }

    /** Returns whether the puller may have another lease. */
    boolean hasStreamFor(LeaseBook book, PullerRecord puller, Share share) {
        boolean isUsual = puller.takesOriginLease(share.perPuller)
                && hasUsualStream(book, share.perPuller)
                && !displacesOthers(book, puller);
        return (isUsual || (puller.takesAddedLease() && hasAddedStream(book, puller.hasGained(share.perNode))))
                && puller.shouldReadOrigin(blob.pullers(), context.nowNanos())
                && (!blob.isBehind(puller) || book.leases().isEmpty());
    }

    /**
     * Returns whether a puller should leave the source to the slow leases of others. TCP divides a full link unevenly, and in a small mesh, a puller has
     * little to upload until its own chunks arrive.
     */
    private boolean displacesOthers(LeaseBook book, PullerRecord puller) {
        if (!isInFlatSwarm(puller) || blob.pullers().size() > Mesh.SMALL_NEIGHBOURS_MAX + 1) {
            return false;
        }
        long slow = book.leases().stream()
                .filter(lease -> lease.puller != puller && chunkNanos(lease) > SLOW_CHUNK_NANOS)
                .count();
        return slow >= STREAMS_MIN && puller.hasBacklog(blob.pullers());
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

    /** Returns the length of the lease that discovers the blob's size. */
    int firstChunks(PullerRecord puller) {
        return puller.mayBeFar() || expectsOthers(puller) ? 1 : SwarmLimits.CHUNKS_OF_FIRST_LEASE;
    }

    /** Returns the length of the puller's next lease. */
    int chunks(LeaseBook book, PullerRecord puller, Share share) {
        StreamDemand demand = puller.report.demand();
        if (blob.pullers().size() == 1 && demand.streams() == 1 && puller.report.leaseLimit() == 1) {
            return LeaseLength.ofOnlyStream(book);
        }

        if (isRelayed()) {
            return 1;
        }
        int sharers = Math.min(streams(), share.readers * share.perPuller);
        if (demand.isForSeveral()) {
            int wanted = Math.max(puller.wantedStreams(), (int) book.count(RunLease.Kind.ORIGIN));
            sharers = Math.max(sharers, Math.min(wanted, book.chunks() / CHUNKS_PER_ADDED_STREAM));
        }
        LeaseLength length =
                puller.report.usesHolders() ? LeaseLength.fromMembers(book) : LeaseLength.fromOrigin(book, demand);
        int free = book.free(null);
        int chunks = length.chunks(
                book.chunks(), isFilling() ? Math.min(free, free * sharers / SHARERS_WHILE_FILLING) : free, sharers);
        if (isUnmeasured(book, puller)) {
            return Math.min(chunks, LeaseLength.partOf(book, SwarmLimits.STREAMS_PER_BLOB));
        }
        // Beside fast links, a slow lease may be due to the origin's latency, which more requests would multiply.
        boolean mayBeLinks = context.link().isMeasured()
                ? context.link().isSlowBeside(book.nanosPerChunk())
                : context.downloads() > 0;
        return isInFlatSwarm(puller) && book.nanosPerChunk() > 0 && mayBeLinks
                ? Math.min(chunks, LeaseLength.mostInSwarm(book, streams(), book.nanosPerChunk()))
                : chunks;
    }

    /**
     * Shortens the leases that a puller got before more streams were added, by itself or by others. They would end long after all others, and it would
     * have to upload all their chunks. Call it when the puller has just reported its progress.
     */
    void shortenOverlong(LeaseBook book, PullerRecord puller) {
        boolean hasGained =
                puller.takesAddedLease() && puller.hasGained(share(book, puller).perNode) && hasAddedStream(book, true);
        for (GrantedLease lease : puller.leases.values()) {
            if (hasGained && lease.kind == RunLease.Kind.ORIGIN) {
                int most = LeaseLength.fromOrigin(book, puller.report.demand()).most();
                if (lease.end - lease.next > OVERLONG_FACTOR * most) {
                    book.shorten(lease, most);
                }
            }
            boolean isEarly = lease.first == 0 || lease.grantedAtNanos <= blob.joinedAtNanos();
            boolean isLong = chunkNanos(lease) > SLOW_CHUNK_NANOS
                    || LeaseBook.takesLong(lease, context.nowNanos(), context.timeouts());
            if (isInFlatSwarm(puller) && isEarly && isLong) {
                book.shorten(lease, LeaseLength.partOf(book, streams()));
            }
        }
    }

    private long chunkNanos(GrantedLease lease) {
        return (context.nowNanos() - lease.grantedAtNanos) / (lease.next - lease.first + 1);
    }

    /** Returns whether the puller is one of several, and neither is a rack nor reads for one. */
    private boolean isInFlatSwarm(PullerRecord puller) {
        return rackPuller == null && !puller.isRack() && hasSeveralPullers();
    }

    /**
     * Returns whether the pullers pass each chunk on, as in {@link Mesh#needsRelays}. They then take turns at a few streams, with one chunk each.
     * With a stream for every puller, all chunks would arrive together, and the links between the pullers would be idle until then.
     */
    boolean isRelayed() {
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

    /** Returns whether the origin's rate is still unknown. Long leases could then take most of the pull. */
    private boolean isUnmeasured(LeaseBook book, PullerRecord puller) {
        return book.nanosPerChunk() == 0 && rackPuller == null && !puller.isRack() && !puller.report.usesHolders();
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
}
