package ringpull.cluster.ring;

import java.util.List;

/**
 * Changes to one member's inventory, oldest first. For a receiver that has missed too many changes, a delta instead
 * carries a part of the full inventory: all blobs in a range of segments of the fingerprint space.
 *
 * @param epoch the boot epoch of the inventory's owner
 * @param from the version after which the changes begin; 0 for a part
 * @param to the version reached by applying the changes to {@code from}; for a part, the inventory's version when the
 *     part was taken
 * @param firstSegment the first segment of a part
 * @param endSegment the exclusive end segment of a part; 0 if the delta carries changes
 */
public record Delta(
        MemberId member, long epoch, long from, long to, List<Change> changes, int firstSegment, int endSegment) {
    /** Number of segments in the fingerprint space. The highest bits of a fingerprint select its segment. */
    static final int SEGMENTS = 1_024;

    /** Upper bound of the encoded size in bytes, excluding the changes. */
    static final int FIXED_BYTES_MAX = 64;

    public Delta {
        changes = List.copyOf(changes);
        RingLimits.within(epoch, RingLimits.COUNTER_MAX, "epochs");
        RingLimits.within(to, RingLimits.COUNTER_MAX, "versions");
        RingLimits.within(changes.size(), RingLimits.CHANGES_PER_MESSAGE, "changes");
        RingLimits.require(from >= 0 && from <= to, "the versions of a delta");
        boolean part = endSegment != 0;
        RingLimits.require(
                !part || (firstSegment >= 0 && firstSegment < endSegment && endSegment <= SEGMENTS),
                "the segments of an inventory");
        long last = from;
        for (Change change : changes) {
            if (part) {
                int segment = segment(change.blob());
                boolean within = segment >= firstSegment && segment < endSegment;
                RingLimits.require(within && change.version() == 0 && !change.removed(), "a part of an inventory");
            } else {
                RingLimits.require(change.version() > last && change.version() <= to, "the order of changes");
                last = change.version();
            }
        }
    }

    /** Creates a delta that carries changes rather than a part. */
    public Delta(MemberId member, long epoch, long from, long to, List<Change> changes) {
        this(member, epoch, from, to, changes, 0, 0);
    }

    public boolean isPart() {
        return endSegment != 0;
    }

    static int segment(long blob) {
        return (int) (blob >>> (Long.SIZE - 10));
    }

    static long firstFingerprint(int segment) {
        return (long) segment << (Long.SIZE - 10);
    }

    int encodedBytesMax() {
        return FIXED_BYTES_MAX + changes.size() * Change.ENCODED_BYTES_MAX;
    }
}
