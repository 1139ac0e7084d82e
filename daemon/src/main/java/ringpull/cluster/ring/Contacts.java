package ringpull.cluster.ring;

import java.util.random.RandomGenerator;

/**
 * The members that a joining node has contacted recently. While a node joins, its neighbours change with every member
 * it discovers, and each new neighbour would cost a handshake. It therefore sends requests, gossip and probes to these
 * contacts instead.
 */
final class Contacts {
    static final int CONTACTS_MAX = 4;

    /**
     * How long after joining gossip still goes to the contacts, while the node gradually connects to its neighbours.
     */
    static final long LINGER_NANOS = 10 * Time.SECONDS;

    private final int[] met = new int[CONTACTS_MAX];
    private final boolean[] busy = new boolean[CONTACTS_MAX];
    private final RandomGenerator random;
    private int count;
    private boolean hasJoined;
    private long lingersUntilNanos;

    Contacts(RandomGenerator random) {
        this.random = random;
    }

    /** Records that a member responded. If it was busy, another member is preferred for the next round. */
    void met(int member, boolean isBusy) {
        int slot = 0;
        while (slot < Math.min(count, CONTACTS_MAX) && met[slot] != member) {
            slot++;
        }
        if (slot == Math.min(count, CONTACTS_MAX)) {
            slot = count % CONTACTS_MAX;
            met[slot] = member;
            count++;
        }
        busy[slot] = isBusy;
    }

    /** Marks this node as joined. From then on it uses its neighbours. */
    void joined(long nowNanos) {
        if (!hasJoined) {
            hasJoined = true;
            lingersUntilNanos = nowNanos + LINGER_NANOS;
        }
    }

    /** Whether this node has not finished joining. */
    boolean isJoining() {
        return !hasJoined;
    }

    /** Returns a contact to send gossip to, or {@link MemberNumbers#NONE} if a neighbour should be used. */
    int anyForNews(long nowNanos) {
        return hasJoined && nowNanos >= lingersUntilNanos ? MemberNumbers.NONE : anyKept();
    }

    private int anyKept() {
        return count == 0 ? MemberNumbers.NONE : met[random.nextInt(Math.min(count, CONTACTS_MAX))];
    }

    /** Returns a random contact, or {@link MemberNumbers#NONE} if there is none or this node has joined. */
    int any() {
        return hasJoined ? MemberNumbers.NONE : anyKept();
    }

    /** Whether the maximum number of contacts has been reached. */
    boolean isFull() {
        return count >= CONTACTS_MAX;
    }

    /**
     * Returns a contact that was not busy. Returns {@link MemberNumbers#NONE} if all were busy, the list is not full
     * yet, or this node has joined.
     */
    int anyNotBusy() {
        if (hasJoined || !isFull()) {
            return MemberNumbers.NONE;
        }
        int start = random.nextInt(CONTACTS_MAX);
        for (int i = 0; i < CONTACTS_MAX; i++) {
            int slot = (start + i) % CONTACTS_MAX;
            if (!busy[slot]) {
                return met[slot];
            }
        }
        return MemberNumbers.NONE;
    }
}
