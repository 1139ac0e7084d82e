package ringpull.ring;

import java.util.List;
import ringpull.blob.Digest;

/** Who holds what, answered from local memory; never blocks. */
public interface Holders {
    /** Announced by members that keep private blobs apart from public ones. Ringpull 0.1.0 does not. */
    String PRIVATE_TRANSPORT = "private";

    /** Whether a known member does not announce {@link #PRIVATE_TRANSPORT}, and so may offer a private blob as a public one. */
    default boolean mayOfferPrivateBlobs() {
        return false;
    }

    /** Live members other than this one that say they hold the blob, in no order. */
    List<Holder> holders(Digest digest);

    /** How far away a member is: 0 in this one's rack, 1 in its zone, 2 elsewhere. Who names no rack or zone is in the unnamed one. */
    int distance(Member member);

    /** A member that was asked does not have the blob: forget that hint at once. */
    void disown(MemberId member, Digest digest);

    /** @param sizeBytes as the holder announced it; a hint until the blob is proven */
    record Holder(Member member, long sizeBytes) {}
}
