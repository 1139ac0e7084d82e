package ringpull.cluster.ring;

import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;

/** Looks up which members hold a blob. Only {@link #find} uses the network. */
public interface Holders {
    /** Returns the members, including this node, that announce a restraint. */
    default Set<MemberId> with(Restriction restriction) {
        return Set.of();
    }

    /** Whether the member sends its inventory to this node. With {@link Announce#ZONE}, members of other zones do not. */
    default boolean receivesInventoryOf(Member member) {
        return true;
    }

    /** Returns the members, including this node, that announce a marker. */
    default Set<MemberId> announcing(Digest marker) {
        return holders(marker).stream().map(holder -> holder.member().id()).collect(Collectors.toSet());
    }

    /** Returns how many entries of the member's inventory are markers. */
    default int markerCount(MemberId member) {
        return 0;
    }

    /** Returns the members that have stopped answering, and are not yet declared dead. */
    default Set<MemberId> suspected() {
        return Set.of();
    }

    /** Returns the live members, other than this node, that have announced the blob, in no particular order. */
    List<Holder> holders(Digest digest);

    /**
     * Like {@link #holders}, but asks other members if it knows none and its view of the inventories is incomplete. May block; concurrent
     * calls share their requests. Afterwards {@link #holders} returns the result too.
     *
     * @param hasOrigin whether the caller has another source, and so waits only briefly
     */
    default List<Holder> find(Digest digest, boolean hasOrigin) {
        return holders(digest);
    }

    /** The holders on which an eviction may rely: those that announce the blob in an inventory of which no change is known to be missing. */
    default List<Holder> confirmed(Digest digest) {
        return holders(digest);
    }

    /**
     * Returns the distance to a member: 0 in the same rack, 1 in the same zone, 2 otherwise. Members without a
     * configured rack or zone share the unnamed one.
     */
    int distance(Member member);

    /** Stops listing a member as a holder until it announces the blob again, because a request showed that it lacks the blob. */
    void disown(MemberId member, Digest digest);

    /** @param sizeBytes the size that the holder announced; only a hint until the blob is verified */
    record Holder(Member member, long sizeBytes) {}
}
