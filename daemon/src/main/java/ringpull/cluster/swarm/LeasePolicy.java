package ringpull.cluster.swarm;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides, at a blob's home, how many leases read the blob from the origin or the holders at once, and how long they are. Each running
 * lease is one <em>stream</em>.
 *
 * <p>No fixed number of streams suits all origins. One that limits each connection needs many, even for a lone puller. If a link is the
 * bottleneck, further streams only delay each chunk. The home cannot tell these cases apart, so it grants two kinds of streams.
 *
 * <p><em>Usual</em> streams need no measurement. {@link #streams} derives their limit from the blob's size, the number of pullers and
 * the {@link StreamBudget}, and {@link #share} gives each puller its part: up to four for a lone node, and one each for four or more
 * nodes.
 *
 * <p><em>Added</em> streams go to a puller that has a lease and asks for more ({@link StreamDemand}), first as a trial, and then
 * because its rate has risen. They have a higher limit, which counts both kinds. No trial starts near the end of a blob that several
 * pullers are reading. A lease does not record its kind: those beyond a puller's share count as added, and so leave the usual streams
 * to pullers that join later. A rack's home has one limit for both kinds, which comes from its {@link RackPuller}.
 *
 * <p>A short lease costs a request, and a long one delays the chunks behind it. So leases start short, grow with what their puller has
 * downloaded, and shrink towards the end of the blob, so that all streams finish together ({@link #length}).
 *
 * <p>The policy has no mutable state, and only {@link #shortenOverlong} changes the {@link LeaseBook}. It runs on the swarm's thread.
 * See docs/design/downloads.md#leases-without-racks-or-zones.
 */
final class LeasePolicy {
    /** Number of streams needed to keep an origin busy while some of them are between requests. */
    private static final int STREAMS_MIN = 4;

    /** Minimum number of chunks per stream. More streams would only delay each chunk. */
    private static final int CHUNKS_PER_STREAM = 32;

    /** The same for streams that pullers add because they have measured a gain. */
    private static final int CHUNKS_PER_ADDED_STREAM = 8;

    /** A lease that is this many times longer than a new one would be is shortened. That costs its connection. */
    private static final int OVERLONG_FACTOR = 4;

    /** The longest duration of a lease. A request to the origin costs more than one to a member. */
    private static final long ORIGIN_LEASE_NANOS = SwarmLimits.SECONDS;

    private static final long MEMBER_LEASE_NANOS = 250 * SwarmLimits.MILLIS;

    /** The last leases of a blob are at most so many times shorter. */
    private static final int SHRINK_MAX = 10;

    private static final int CHUNKS_MAX = 4_096;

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
        return Math.min(blob.usesHolders() ? SwarmLimits.STREAMS_PER_BLOB : budget.streams(), useful);
    }

    Share share(LeaseBook book, PullerRecord puller) {
        List<PullerRecord> pullers = blob.pullers();
        int readers = puller.isRack()
                ? (int) pullers.stream()
                        .filter(other -> other.shouldReadOrigin(pullers, context.nowNanos()))
                        .count()
                : pullers.size();
        int perNode = Math.ceilDiv(STREAMS_MIN, Math.max(1, readers));
        return new Share(
                readers,
                perNode,
                puller.isRack() ? Math.max(1, Math.ceilDiv(streams(), Math.max(1, readers))) : perNode);
    }

    /** Returns whether the puller may have another lease. */
    boolean hasStreamFor(LeaseBook book, PullerRecord puller, Share share) {
        boolean isUsual = puller.takesOriginLease(share.perPuller) && hasUsualStream(book, share.perPuller);
        return (isUsual || (puller.takesAddedLease() && hasAddedStream(book, puller.hasGained(share.perNode))))
                && puller.shouldReadOrigin(blob.pullers(), context.nowNanos())
                && (!(blob.isBehind(puller) || blob.isAhead(puller))
                        || book.leases().isEmpty());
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

    /** Returns the length of a puller's first lease. A named rack may be behind a slow link. */
    int firstChunks(PullerRecord puller) {
        return puller.mayBeFar() ? 1 : SwarmLimits.CHUNKS_OF_FIRST_LEASE;
    }

    /** Returns the length of the puller's next lease. Leases start short, because its rate is unknown and more pullers may be about to join. */
    int chunks(LeaseBook book, PullerRecord puller, Share share) {
        StreamDemand demand = puller.report.leases().demand();
        if (blob.pullers().size() == 1
                && demand.streams() == 1
                && puller.report.leases().limit() == 1) {
            // Nothing is gained by ending the leases of a blob's only stream.
            return Math.max(SwarmLimits.CHUNKS_PER_LEASE, 3 * book.covered().count());
        }
        int sharers = Math.min(streams(), share.readers * share.perPuller);
        if (demand.isForSeveral()) {
            int wanted = Math.max(puller.wantedStreams(), (int) book.count(RunLease.Kind.ORIGIN));
            sharers = Math.max(sharers, Math.min(wanted, book.chunks() / CHUNKS_PER_ADDED_STREAM));
        }
        int length = length(book, demand, puller.report.usesHolders(), book.free(null), sharers);
        if (blob.pullers().size() == 1 && rackPuller == null && !puller.isRack() && !puller.report.usesHolders()) {
            length = Math.max(length, leastOfLonePuller(book, demand));
        }
        return Math.min(Math.max(firstChunks(puller), 2 * puller.chunksDownloaded()), length);
    }

    /**
     * No other puller waits for a lone one, so its last leases need not be short. A distant origin takes longer to answer a request
     * than to send a few chunks. Only slow streams still gain by ending together.
     */
    private static int leastOfLonePuller(LeaseBook book, StreamDemand demand) {
        long nanosPerChunk = demand.isForSeveral() ? demand.nanosPerChunk() : book.nanosPerChunk();
        return Math.clamp(ORIGIN_LEASE_NANOS / 2 / Math.max(1, nanosPerChunk), 1, SwarmLimits.CHUNKS_OF_FIRST_LEASE);
    }

    /**
     * Returns the chunks of a lease: half a stream's share of what is left, so that all streams finish together. Its duration is bounded,
     * because a short lease costs a request, and a long one delays the chunks behind it for clients and for hashing.
     *
     * @param demand the puller's own measurement, if it has many streams
     */
    static int length(LeaseBook book, StreamDemand demand, boolean isFromMembers, int left, int streams) {
        long nanosPerChunk = demand.isForSeveral() ? demand.nanosPerChunk() : book.nanosPerChunk();
        int atAnyRate = demand.isForSeveral() ? SwarmLimits.CHUNKS_OF_FIRST_LEASE : SwarmLimits.CHUNKS_PER_LEASE;
        long inTime =
                nanosPerChunk == 0 ? 0 : (isFromMembers ? MEMBER_LEASE_NANOS : ORIGIN_LEASE_NANOS) / nanosPerChunk;
        int parts = 2 * Math.max(1, streams);
        long least = Math.min(inTime / SHRINK_MAX, Math.ceilDiv(book.chunks(), parts));
        return Math.clamp(Math.max(Math.ceilDiv(left, parts), least), 1, Math.clamp(inTime, atAnyRate, CHUNKS_MAX));
    }

    /** Shortens the leases that a puller got before it added streams, which would end long after all others. Its report must be fresh. */
    void shortenOverlong(LeaseBook book, PullerRecord puller) {
        if (puller.takesAddedLease() && puller.hasGained(share(book, puller).perNode) && hasAddedStream(book, true)) {
            int most = length(book, puller.report.leases().demand(), false, book.chunks(), 1);
            puller.leases.values().stream()
                    .filter(lease ->
                            lease.kind == RunLease.Kind.ORIGIN && lease.end - lease.next > OVERLONG_FACTOR * most)
                    .forEach(lease -> book.shorten(lease, most));
        }
    }
}
