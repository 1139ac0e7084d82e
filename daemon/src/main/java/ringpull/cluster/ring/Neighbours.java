package ringpull.cluster.ring;

import java.util.Arrays;
import java.util.random.RandomGenerator;

/**
 * The small, stable set of members that this node monitors and talks to, so that probes reuse connections instead of
 * costing a handshake. They are this node's successors in {@value #ORDERS} circular orderings of the members, each
 * shuffled with a seed that all nodes share (the observers of Rapid; Suresh et al. 2018). Every member is a successor
 * in each ordering, so every member is monitored. Some orderings cover only this node's zone or rack.
 */
final class Neighbours {
    static final int ORDERS = 16;

    /** The first orderings cover all members. The rest are split evenly between this node's zone and its rack. */
    private static final int ORDERS_OF_ALL = 8;

    private static final int ORDERS_OF_ZONE = 4;

    private final MemberTable table;
    private final Member self;
    private final RandomGenerator random;
    private final int[] successors = new int[ORDERS];
    private final long[] distances = new long[ORDERS];
    private final long[] ownPlaces = new long[ORDERS];
    private char[] distinct = {};
    private int nextProbed;
    private boolean stale;

    Neighbours(MemberTable table, Member self, RandomGenerator random) {
        this.table = table;
        this.self = self;
        this.random = random;
        long fingerprint = Fingerprint.of(self.id());
        Arrays.setAll(ownPlaces, order -> place(order, fingerprint));
        Arrays.fill(successors, MemberNumbers.NONE);
    }

    /** Called when a member becomes live. */
    void entered(int member) {
        for (int order = 0; order < ORDERS; order++) {
            if (isIn(order, member)) {
                offer(order, member);
            }
        }
    }

    private void offer(int order, int member) {
        long distance = place(order, table.fingerprint(member)) - ownPlaces[order];
        if (successors[order] == MemberNumbers.NONE || Long.compareUnsigned(distance, distances[order]) < 0) {
            successors[order] = member;
            distances[order] = distance;
            stale = true;
        }
    }

    /** Called when a member is no longer live. */
    void left(int member) {
        for (int order = 0; order < ORDERS; order++) {
            if (successors[order] == member) {
                successors[order] = MemberNumbers.NONE;
                stale = true;
                for (int i = 0; i < table.liveCount(); i++) {
                    if (isIn(order, table.live(i))) {
                        offer(order, table.live(i));
                    }
                }
            }
        }
    }

    private boolean isIn(int order, int member) {
        if (order < ORDERS_OF_ALL || (self.zone().isEmpty() && self.rack().isEmpty())) {
            return true;
        }
        Member other = table.member(member);
        boolean sameZone = other.zone().equals(self.zone());
        return order < ORDERS_OF_ALL + ORDERS_OF_ZONE
                ? sameZone
                : sameZone && other.rack().equals(self.rack());
    }

    /** Returns a member's position in a circular ordering. */
    private static long place(int order, long fingerprint) {
        return Fingerprint.mix(fingerprint ^ Long.rotateLeft(0x5851f42d4c957f2dL, 3 * order));
    }

    private void refresh() {
        if (stale) {
            stale = false;
            char[] all = new char[ORDERS];
            int count = 0;
            for (int member : successors) {
                if (member != MemberNumbers.NONE && isNew(all, count, member)) {
                    all[count++] = (char) member;
                }
            }
            distinct = Arrays.copyOf(all, count);
            for (int i = count - 1; i > 0; i--) {
                int j = random.nextInt(i + 1);
                char swapped = distinct[i];
                distinct[i] = distinct[j];
                distinct[j] = swapped;
            }
        }
    }

    private static boolean isNew(char[] all, int count, int member) {
        for (int i = 0; i < count; i++) {
            if (all[i] == member) {
                return false;
            }
        }
        return true;
    }

    int count() {
        refresh();
        return distinct.length;
    }

    /** Returns the neighbour at a zero-based index below {@link #count}. */
    int at(int index) {
        return distinct[index];
    }

    boolean contains(int member) {
        for (int successor : successors) {
            if (successor == member) {
                return true;
            }
        }
        return false;
    }

    /** Returns the neighbours in round-robin order, or {@link MemberNumbers#NONE} if there are none. */
    int nextToProbe() {
        int count = count();
        if (count == 0) {
            return MemberNumbers.NONE;
        }
        nextProbed = (nextProbed + 1) % count;
        return distinct[nextProbed];
    }

    /** Returns a random neighbour, or {@link MemberNumbers#NONE} if there are none. */
    int any() {
        return count() == 0 ? MemberNumbers.NONE : distinct[random.nextInt(distinct.length)];
    }
}
