package ringpull.cluster.swarm;

/**
 * The length of a lease, in chunks. Leases shrink towards the end of a blob, so that all streams finish together. The bounds follow the
 * rate of a stream: a short lease costs a request and a report, and a long one delays the chunks behind it for clients and for hashing.
 */
record LeaseLength(int least, int most) {
    private static final long HOLDER_MIN_NANOS = 20 * SwarmLimits.MILLIS;
    private static final long HOLDER_MAX_NANOS = 250 * SwarmLimits.MILLIS;
    private static final long ORIGIN_MIN_NANOS = 100 * SwarmLimits.MILLIS;
    private static final long ORIGIN_MAX_NANOS = SwarmLimits.SECONDS;
    private static final int CHUNKS_MAX = 4_096;

    /** The upper bound for one of many slow streams. */
    private static final int SLOW_STREAM_CHUNKS = 8;

    /** The leases of a blob's only stream grow by this factor, because nothing is gained by ending them. */
    private static final int ONLY_STREAM_GROWTH = 3;

    /** Each slow stream of a swarm has about so many leases. */
    private static final int LEASES_PER_STREAM = 8;

    /** For a lease that is read from holders or from another rack. */
    static LeaseLength fromMembers(LeaseBook book) {
        return timed(HOLDER_MIN_NANOS, HOLDER_MAX_NANOS, book.nanosPerChunk(), SwarmLimits.CHUNKS_PER_LEASE);
    }

    static LeaseLength fromOrigin(LeaseBook book, StreamDemand demand) {
        return demand.isForSeveral()
                ? timed(ORIGIN_MIN_NANOS, ORIGIN_MAX_NANOS, demand.nanosPerChunk(), SLOW_STREAM_CHUNKS)
                : timed(ORIGIN_MIN_NANOS, ORIGIN_MAX_NANOS, book.nanosPerChunk(), SwarmLimits.CHUNKS_PER_LEASE);
    }

    /** Returns the chunks of the next lease for a blob's only stream. */
    static int ofOnlyStream(LeaseBook book) {
        return Math.max(
                SwarmLimits.CHUNKS_PER_LEASE,
                ONLY_STREAM_GROWTH * book.covered().count());
    }

    /**
     * Returns the upper bound for a blob that several pullers share. The running leases then cover a small part of it, so that it arrives nearly in
     * order, and is hashed and sent to clients meanwhile.
     */
    static int mostInSwarm(LeaseBook book, int streams, long nanosPerChunk) {
        return Math.clamp(ORIGIN_MAX_NANOS / nanosPerChunk, partOf(book, streams), CHUNKS_MAX);
    }

    /** Returns that bound for streams of any rate. */
    static int partOf(LeaseBook book, int streams) {
        return Math.clamp(book.chunks() / (LEASES_PER_STREAM * Math.max(1, streams)), 1, CHUNKS_MAX);
    }

    private static LeaseLength timed(long minNanos, long maxNanos, long nanosPerChunk, int mostAtLeast) {
        return nanosPerChunk == 0
                ? new LeaseLength(1, mostAtLeast)
                : new LeaseLength(
                        Math.clamp(minNanos / nanosPerChunk, 1, CHUNKS_MAX),
                        Math.clamp(maxNanos / nanosPerChunk, mostAtLeast, CHUNKS_MAX));
    }

    /**
     * Returns the chunks of the next lease.
     *
     * @param free the chunks that are left to lease
     * @param streams the number of streams that share them
     */
    int chunks(int blobChunks, int free, int streams) {
        int share = Math.ceilDiv(free, 2 * Math.max(1, streams));
        int fairShare = Math.ceilDiv(blobChunks, 2 * Math.max(1, streams));
        return Math.clamp(Math.max(share, Math.min(least, fairShare)), 1, most);
    }
}
