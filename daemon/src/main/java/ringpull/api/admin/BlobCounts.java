package ringpull.api.admin;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import ringpull.cluster.health.RingHealth;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Restriction;

/**
 * The number of each member's blobs, for {@code members} and the status page. For another member, it is the size of its inventory
 * without the markers of its health and its restrictions. The markers of its records cannot be told from blobs here.
 */
public final class BlobCounts {
    private final RingHealth health;
    private final MemberId self;
    private final long ownBlobs;
    private final Multiset<MemberId> restrictions = HashMultiset.create();

    /** @param ownBlobs the number of complete blobs in this node's store */
    public BlobCounts(RingHealth health, Holders holders, MemberId self, long ownBlobs) {
        this.health = health;
        this.self = self;
        this.ownBlobs = ownBlobs;
        for (Restriction restriction : Restriction.values()) {
            restrictions.addAll(holders.with(restriction));
        }
    }

    public int of(Membership.MemberState state) {
        MemberId id = state.member().id();
        return id.equals(self) ? Math.toIntExact(ownBlobs) : Math.max(0, health.blobs(state) - restrictions.count(id));
    }
}
