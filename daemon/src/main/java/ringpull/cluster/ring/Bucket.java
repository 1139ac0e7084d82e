package ringpull.cluster.ring;

/**
 * The requester's hash of one bucket of a {@link HashTree}, or of a group of buckets. The hash is zero if the requester
 * has no entries there.
 *
 * @param wide whether {@code number} identifies a group rather than a single bucket
 */
public record Bucket(int number, boolean wide, long hash) {
    public Bucket {
        RingLimits.within(number, (wide ? HashTree.GROUPS : HashTree.BUCKETS) - 1L, "buckets");
    }

    /** Upper bound of the encoded size in bytes. */
    static final int ENCODED_BYTES_MAX = 11;

    static int firstBucket(int number, boolean wide) {
        return wide ? number * HashTree.BUCKETS_IN_GROUP : number;
    }

    static int endBucket(int number, boolean wide) {
        return wide ? (number + 1) * HashTree.BUCKETS_IN_GROUP : number + 1;
    }
}
