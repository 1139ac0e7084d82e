package ringpull.cluster.swarm;

/**
 * The right and obligation of a puller to download a run of chunks for the swarm.
 *
 * @param next the first chunk that has not been delivered yet
 * @param stalledNanos time since the last progress, as reported by the puller
 */
public record RunLease(long id, Kind kind, int first, int next, int end, long stalledNanos) {
    /** The source of the chunks. */
    public enum Kind {
        /** From the origin. */
        ORIGIN,
        /** From members of other racks. */
        CROSS_RACK
    }

    public RunLease {
        if (first < 0 || next < first || end < next || end == first) {
            throw new IllegalArgumentException("no such lease: chunks " + first + " to " + end + ", at " + next);
        }
    }

    /** Returns whether the chunk is still outstanding under this lease. */
    boolean owes(int chunk) {
        return chunk >= next && chunk < end;
    }
}
