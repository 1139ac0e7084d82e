package ringpull.cluster.ring;

/**
 * How much of a member's inventory a node has: one entry of a version vector.
 *
 * @param inventory the version of the member's inventory
 * @param segment the next segment expected, if the full inventory is arriving in parts
 */
public record Version(MemberId member, long epoch, long inventory, int segment) {
    /** Upper bound of the encoded size in bytes. */
    static final int ENCODED_BYTES_MAX = 44;

    public Version {
        RingLimits.within(epoch, RingLimits.COUNTER_MAX, "epochs");
        RingLimits.within(inventory, RingLimits.COUNTER_MAX, "versions");
        RingLimits.within(segment, Delta.SEGMENTS - 1L, "segments");
    }
}
