package ringpull.api.admin;

import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;

/**
 * The number of each member's blobs, for {@code members} and the status page. For another member, it is the size of its inventory
 * without the markers. Only the marker of a URL's first download counts while that runs, because it looks like a blob.
 *
 * @param ownBlobs the number of complete blobs in this node's store
 */
public record BlobCounts(Holders holders, MemberId self, long ownBlobs) {
    public int of(Membership.MemberState state) {
        MemberId id = state.member().id();
        return id.equals(self) ? Math.toIntExact(ownBlobs) : Math.max(0, state.blobs() - holders.markerCount(id));
    }
}
