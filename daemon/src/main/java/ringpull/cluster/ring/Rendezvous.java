package ringpull.cluster.ring;

import java.util.List;
import ringpull.core.blob.Digest;

/**
 * Ranks members for a digest by rendezvous hashing (highest random weight; Thaler, Ravishankar 1998). All nodes that
 * know the same members compute the same order, and a member that joins or leaves affects only its own digests. The
 * order contains only eligible members: those that are alive or suspect and have completed their first full sync. A
 * suspicion therefore changes nothing. Thread-safe; uses local memory only.
 *
 * <p>Members declare their own weights, up to 100 times that of another member, so that large nodes can take more work.
 * A member that inflates its weight becomes the home of most blobs, but can only delay others by a few seconds: data is
 * accepted only once verified, and a home that lies or is slow is avoided for a while. Lowering the weight limit here
 * would make different releases disagree about homes.
 */
public interface Rendezvous {
    /** Returns the first {@code limit} members in the digest's order at most, which may include this node. */
    List<Member> order(Digest digest, int limit);

    /**
     * Like {@link #order}, but ignores weights, except that members with weight 0 are still excluded. Use it for
     * answers that cannot be verified: a member whose answer is trusted must not be able to make itself the one asked.
     */
    List<Member> orderOfEquals(Digest digest, int limit);

    /** Like {@link #order}, restricted to the members of one rack. */
    List<Member> orderInRack(Digest digest, String zone, String rack, int limit);

    /** Like {@link #order}, restricted to the members of one zone. */
    List<Member> orderInZone(Digest digest, String zone, int limit);
}
