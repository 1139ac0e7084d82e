package ringpull.cluster.swarm;

import java.util.List;
import java.util.SplittableRandom;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/** This node's view of the ring, as far as a swarm needs it. */
public interface Ranking {
    /**
     * Returns the first eligible members (alive or suspect, and past their first full sync) in the rendezvous order of
     * a digest.
     *
     * @param rack restricts the result to this rack; empty for all members
     */
    List<MemberId> order(Digest digest, String rack, int limit);

    /**
     * Returns whether a member that claims to be a digest's home ranks high enough. It need not rank first: views can
     * differ briefly, and it may have found the higher-ranked members dead.
     */
    default boolean mayBeHome(MemberId speaking, Digest digest, String rack) {
        return order(digest, rack, SwarmLimits.SILENT_HOMES + 1).contains(speaking);
    }

    /** Returns the rack of a member, or an empty string if it has no rack or is unknown. */
    String rackOf(MemberId member);

    /** Returns whether this member should pull together with its rack, if it has one. */
    default boolean usesRack() {
        return true;
    }

    /** Compares two racks, whose names have the form {@code zone/rack}. */
    static boolean areInOneZone(String rack, String other) {
        return other.regionMatches(0, rack, 0, rack.indexOf('/') + 1);
    }

    /** Hashes two numbers, with the same result on every member. */
    static long mix(int first, int second) {
        return new SplittableRandom(((long) first << Integer.SIZE) + second).nextLong();
    }
}
