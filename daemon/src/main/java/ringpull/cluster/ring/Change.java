package ringpull.cluster.ring;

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

    /** Upper bound of the encoded size in bytes. */
    static final int ENCODED_BYTES_MAX = 20;

    public Change {
        RingLimits.within(version, RingLimits.COUNTER_MAX, "versions");
        RingLimits.require(sizeBytes >= REMOVED && sizeBytes <= RingLimits.COUNTER_MAX, "an inventory change");
    }

    public Change(long version, Digest digest, long sizeBytes) {
        this(version, Fingerprint.of(digest), sizeBytes);
    }

    boolean removed() {
        return sizeBytes == REMOVED;
    }
}
