package ringpull.cluster.swarm;

/** The number of leases that a puller accepts and asks for while it reads from the origin. */
final class LeaseCount {
    /** The leases that a puller accepts without a measurement. */
    static final int USUAL = 4;

    /** After an origin has refused a stream, the puller keeps to the number that it accepted for this long. */
    private static final long OVERLOAD_NANOS = 4 * SwarmLimits.SECONDS;

    /** A single stream would get a lease that lasts far beyond that time. */
    private static final int OVERLOAD_LEASES_MIN = 2;

    private int accepted;
    private long overloadedUntilNanos = -SwarmLimits.NEVER;
    private StreamDemand demand = StreamDemand.NONE;
    private int limit = USUAL;

    /** Returns whether the puller now accepts or asks for more leases. */
    boolean update(SwarmEvent.Streams streams) {
        int limitBefore = limit;
        int wantedBefore = Math.max(1, demand.streams());
        int most = Math.clamp(streams.limit(), 1, SwarmLimits.LEASES_PER_PULLER);
        demand = new StreamDemand(
                Math.min(most, streams.demand().streams()), streams.demand().nanosPerChunk());
        limit = Math.min(most, Math.max(USUAL, demand.streams()));
        return limit > limitBefore || demand.streams() > wantedBefore;
    }

    int limit(long nowNanos) {
        return nowNanos < overloadedUntilNanos ? Math.min(limit, accepted) : limit;
    }

    /** Records a 429 or 503 that came while so many other leases were running. */
    void overloaded(int running, long nowNanos) {
        accepted = Math.max(OVERLOAD_LEASES_MIN, running);
        overloadedUntilNanos = nowNanos + OVERLOAD_NANOS;
    }

    StreamDemand demand() {
        return demand;
    }

    /** Returns whether some of so many leases were added under a higher limit. */
    boolean isExceededBy(int leases) {
        return leases > Math.max(USUAL, limit);
    }
}
