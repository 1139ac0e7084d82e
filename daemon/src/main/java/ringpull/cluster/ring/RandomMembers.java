package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.random.RandomGenerator;

/** Picks members at random. */
final class RandomMembers {
    private static final int TRIES = 30;

    private final MemberTable table;
    private final RandomGenerator random;

    RandomMembers(MemberTable table, RandomGenerator random) {
        this.table = table;
        this.random = random;
    }

    /** Returns a random live member, or {@link MemberNumbers#NONE} if there is none. */
    int any() {
        int count = table.liveCount();
        return count == 0 ? MemberNumbers.NONE : table.live(random.nextInt(count));
    }

    /** Returns a random number from 0 to {@code bound - 1}. */
    int below(int bound) {
        return random.nextInt(bound);
    }

    /** Returns up to {@code max} random live members that satisfy the condition. May return fewer than exist. */
    List<Integer> pick(int max, IntPredicate condition) {
        List<Integer> picked = new ArrayList<>();
        int count = table.liveCount();
        if (count <= TRIES) {
            int start = count == 0 ? 0 : random.nextInt(count);
            for (int i = 0; i < count; i++) {
                int member = table.live((start + i) % count);
                if (condition.test(member)) {
                    picked.add(member);
                }
            }
            shuffle(picked);
            return picked.size() <= max ? picked : picked.subList(0, max);
        }
        for (int i = 0; i < TRIES && picked.size() < max; i++) {
            int member = table.live(random.nextInt(count));
            if (condition.test(member) && !picked.contains(member)) {
                picked.add(member);
            }
        }
        return picked;
    }

    /**
     * Returns a random member that died or left, or {@link MemberNumbers#NONE} if there is none. A dead member may only
     * have been unreachable, and one that left may have restarted with no seed available to rejoin through.
     */
    int anyGone() {
        int start = random.nextInt(table.capacity());
        for (int i = 0; i < table.capacity(); i++) {
            int member = (start + i) % table.capacity();
            if (table.isKnown(member) && !table.counts(member)) {
                return member;
            }
        }
        return MemberNumbers.NONE;
    }

    private void shuffle(List<Integer> list) {
        for (int i = list.size() - 1; i > 0; i--) {
            Collections.swap(list, i, random.nextInt(i + 1));
        }
    }
}
