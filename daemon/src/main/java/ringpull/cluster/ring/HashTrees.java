package ringpull.cluster.ring;

/** This node's two hash trees: one over the members and one over their inventories. */
final class HashTrees {
    private static final int HASH_BITS = 54;
    private static final long HASH_MASK = (1L << HASH_BITS) - 1;

    private final MemberTable table;
    private final HashTree members = new HashTree();
    private final HashTree inventories = new HashTree();
    private long identitiesHash;

    HashTrees(MemberTable table) {
        this.table = table;
    }

    HashTree members() {
        return members;
    }

    HashTree inventories() {
        return inventories;
    }

    /** Returns a hash of the identities of all live members, independent of their states. */
    long identitiesHash() {
        return identitiesHash;
    }

    /** Returns a member's contribution to {@link #identitiesHash}, or zero if it is not live. */
    long identityHash(int member) {
        return table.counts(member) ? identityHashWhenAlive(member) : 0;
    }

    /** Returns the identity hash that the member has, or had, while live. */
    long identityHashWhenAlive(int member) {
        return Fingerprint.mix(~table.fingerprint(member)
                + Fingerprint.mix(table.member(member).epoch()));
    }

    /** Returns the hash of a member's entry, or zero if it is not live. */
    long memberHash(int member) {
        return table.counts(member) ? hashWhenAlive(member) : 0;
    }

    /** Returns the entry hash that the member has, or had, while live. */
    long hashWhenAlive(int member) {
        return memberHash(member, table.incarnation(member), table.eligible(member));
    }

    /** Identifies a dead member and its last state in 64 bits: its bucket, then the low bits of its last entry hash. */
    long deathHash(int member) {
        return ((long) table.bucket(member) << HASH_BITS) | (hashWhenAlive(member) & HASH_MASK);
    }

    /**
     * Returns the member that a death hash identifies, or {@link MemberNumbers#NONE} if this node does not know the
     * member in the same state as the sender.
     */
    int memberOfDeath(long death) {
        for (int member : table.inBucket((int) (death >>> HASH_BITS), false)) {
            if (((hashWhenAlive(member) ^ death) & HASH_MASK) == 0) {
                return member;
            }
        }
        return MemberNumbers.NONE;
    }

    /** Returns the entry hash that the member would have with this incarnation and eligibility. */
    long memberHash(int member, long incarnation, boolean eligible) {
        return Fingerprint.mix(table.fingerprint(member)
                + Fingerprint.mix(table.member(member).epoch() << 1 | (eligible ? 1 : 0))
                + Fingerprint.mix(~incarnation));
    }

    /** Must be called after a member changes, with its previous entry hash and identity hash. */
    void memberChanged(int member, long hashBefore, long identityBefore) {
        members.toggle(table.bucket(member), hashBefore ^ memberHash(member));
        identitiesHash ^= identityBefore ^ identityHash(member);
    }

    /** Returns the hash of a member's inventory entry, or zero if no version of the inventory is known. */
    long inventoryHash(int member) {
        Inventory inventory = table.inventoryOrNull(member);
        return inventory == null || inventory.version() == 0
                ? 0
                : Fingerprint.mix(table.fingerprint(member)
                        + Fingerprint.mix(table.member(member).epoch())
                        + Fingerprint.mix(~inventory.version()));
    }

    /** Must be called after an inventory changes, with its previous hash. */
    void inventoryChanged(int member, long hashBefore) {
        inventories.toggle(table.bucket(member), hashBefore ^ inventoryHash(member));
    }
}
