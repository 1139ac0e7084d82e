package ringpull.cluster.ring;

import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import ringpull.core.blob.Digest;

/**
 * One change to a member's inventory, or one blob in a part of a full inventory.
 *
 * @param version the member's own change counter, starting at 1; 0 in a part of a full inventory
 * @param blob the fingerprint of the blob's digest
 * @param sizeBytes the size of the blob, or {@link #REMOVED}
 */
public record Change(long version, long blob, long sizeBytes) {
    /** Size value that marks a blob as removed from the inventory. */
    public static final long REMOVED = -1;

    /** The fingerprint of {@link Ring#UNANNOUNCED}. */
    static final long UNANNOUNCED = Fingerprint.of(Ring.UNANNOUNCED);

    /** Upper bound of the encoded size in bytes. */
    static final int ENCODED_BYTES_MAX = 20;

    private static final long LOSS_MARKER_BYTES = 0;

    private static final Set<Long> ONE_BYTE_BLOBS = IntStream.range(0, 256)
            .mapToObj(value -> Fingerprint.of(Digest.of(new byte[] {(byte) value})))
            .collect(Collectors.toUnmodifiableSet());

    public Change {
        RingLimits.within(version, RingLimits.COUNTER_MAX, "versions");
        RingLimits.require(sizeBytes >= REMOVED && sizeBytes <= RingLimits.COUNTER_MAX, "an inventory change");
    }

    public Change(long version, Digest digest, long sizeBytes) {
        this(version, Fingerprint.of(digest), sizeBytes);
    }

    /** Whether an entry stands for a fact. Markers have the size 1, which only 256 blobs have. That of a URL's attempt differs. */
    static boolean isMarker(long blob, long sizeBytes) {
        return sizeBytes == 1 && !ONE_BYTE_BLOBS.contains(blob);
    }

    boolean removed() {
        return sizeBytes == REMOVED;
    }

    /** Says that a part which begins at this segment lacks entries.  */
    static Change lossMarker(int segment) {
        return new Change(0, Delta.firstFingerprint(segment), LOSS_MARKER_BYTES);
    }

    boolean isLossMarker() {
        return sizeBytes == LOSS_MARKER_BYTES && blob == Delta.firstFingerprint(Delta.segment(blob));
    }
}
