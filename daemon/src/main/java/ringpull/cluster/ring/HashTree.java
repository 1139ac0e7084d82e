package ringpull.cluster.ring;

/**
 * A hash tree with four levels: root, groups, buckets and entries. Comparing the eight-byte roots shows whether two
 * nodes have the same state, and a few more hashes locate the differences. Each hash is the XOR of its children, so the
 * cost of an update does not depend on the number of entries.
 */
final class HashTree {
    static final int GROUPS = 32;
    static final int BUCKETS_IN_GROUP = 32;
    static final int BUCKETS = GROUPS * BUCKETS_IN_GROUP;

    /** Groups with up to this many entries are compared entry by entry, without comparing their buckets first. */
    static final int SMALL_GROUP_ENTRIES = 64;

    private final long[] buckets = new long[BUCKETS];
    private long root;

    /** Returns the bucket for a member's fingerprint. */
    static int bucket(long fingerprint) {
        return (int) (fingerprint >>> (Long.SIZE - 10));
    }

    /** Adds or removes an entry. To replace one, pass the XOR of the old and new hashes. */
    void toggle(int bucket, long hash) {
        buckets[bucket] ^= hash;
        root ^= hash;
    }

    long root() {
        return root;
    }

    /** Returns the hash of a bucket, or zero if it is empty. */
    long at(int bucket) {
        return buckets[bucket];
    }

    Hashes groups() {
        long[] groups = new long[GROUPS];
        for (int group = 0; group < GROUPS; group++) {
            groups[group] = group(group);
        }
        return Hashes.of(groups, GROUPS);
    }

    private long group(int group) {
        long hash = 0;
        for (int i = 0; i < BUCKETS_IN_GROUP; i++) {
            hash ^= buckets[group * BUCKETS_IN_GROUP + i];
        }
        return hash;
    }

    /** Returns the hash of a bucket or group. */
    long at(Bucket span) {
        return span.wide() ? group(span.number()) : buckets[span.number()];
    }
}
