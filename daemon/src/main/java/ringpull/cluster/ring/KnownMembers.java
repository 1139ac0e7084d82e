package ringpull.cluster.ring;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import ringpull.cluster.ring.Membership.Status;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * The members known to this node, and the state derived from them: neighbours, suspicions and the holder index. Only
 * the ring thread writes; any thread may read member states.
 */
final class KnownMembers {
    static final Problem NO_PROBLEM = new Problem(ProblemType.OTHER, "");

    static final long TOMBSTONE_NANOS = Membership.ABSENT_REMEMBERED.toNanos();

    private final Time time;
    private final Outbox outbox;
    private final MemberTable table;
    private final HashTrees hashTrees;
    private final Neighbours neighbours;
    private final Suspicions suspicions;
    private final AccuserWeights accuserWeights = new AccuserWeights();
    private final LocalHealth health = new LocalHealth();
    private final OwnRecord own;
    private final HolderIndex index;
    private final Map<Integer, Problem> problems = new ConcurrentHashMap<>();
    private int tombstones;

    KnownMembers(Member self, MemberNumbers numbers, Time time, Outbox outbox, RandomGenerator random) {
        this.time = time;
        this.outbox = outbox;
        suspicions = new Suspicions(time.timeouts());
        table = new MemberTable(numbers);
        hashTrees = new HashTrees(table);
        neighbours = new Neighbours(table, self, random);
        own = new OwnRecord(self, table, hashTrees, time, health);
        table.inventory(own.ordinal(), Inventory.OWN_CHANGES_REMEMBERED);
        index = new HolderIndex(table, own.ordinal());
    }

    MemberTable table() {
        return table;
    }

    HashTrees hashTrees() {
        return hashTrees;
    }

    Neighbours neighbours() {
        return neighbours;
    }

    Suspicions suspicions() {
        return suspicions;
    }

    AccuserWeights accuserWeights() {
        return accuserWeights;
    }

    LocalHealth health() {
        return health;
    }

    OwnRecord own() {
        return own;
    }

    HolderIndex index() {
        return index;
    }

    /** Returns the number of remembered members that died or left. */
    int tombstones() {
        return tombstones;
    }

    /** Returns the member's current problem, or {@link #NO_PROBLEM}. Thread-safe. */
    Problem problem(int member) {
        return problems.getOrDefault(member, NO_PROBLEM);
    }

    /** A problem with an empty text clears the current one. */
    void problem(int member, Problem problem) {
        if (problem.text().isEmpty()) {
            problems.remove(member);
        } else {
            problems.put(member, problem);
        }
    }

    /** Adds a new member. Returns false if the table is full. */
    boolean add(Rumor rumor) {
        if (!makeRoom()) {
            return false;
        }
        int member = table.add(rumor.member(), rumor.incarnation(), rumor.status(), rumor.eligible());
        table.markHeard(member, time.nowNanos());
        hashTrees.memberChanged(member, 0, 0);
        enter(member);
        if (rumor.status() == Status.SUSPECT) {
            suspicions.start(member, time.nowNanos());
        }
        outbox.add(new RingEffect.Changed(rumor.member(), rumor.status()));
        return true;
    }

    private void enter(int member) {
        table.setLive(member, true);
        neighbours.entered(member);
    }

    /** Changes only the member's status. */
    void change(int member, Status status) {
        change(member, table.member(member), table.incarnation(member), status, table.eligible(member));
    }

    void change(int member, Member next, long incarnation, Status status, boolean eligible) {
        Status before = table.status(member);
        boolean restarted = next.epoch() > table.member(member).epoch();
        if (restarted || !status.counts()) {
            clearInventory(member);
            problem(member, NO_PROBLEM);
        }
        if (before == Status.SUSPECT) {
            if (status == Status.ALIVE) {
                suspicions
                        .accusers(member)
                        .forEach(accuser -> accuserWeights.countRefutation(accuser, time.nowNanos()));
            }
            suspicions.end(member);
        }
        long hashBefore = hashTrees.memberHash(member);
        long identityBefore = hashTrees.identityHash(member);
        table.set(member, next, incarnation, status, eligible);
        hashTrees.memberChanged(member, hashBefore, identityBefore);
        table.markHeard(member, time.nowNanos());
        tombstones += (before.counts() ? 0 : -1) + (status.counts() ? 0 : 1);
        if (before.counts() && (!status.counts() || restarted)) {
            table.setLive(member, false);
            neighbours.left(member);
        }
        if (status.counts() && (!before.counts() || restarted)) {
            enter(member);
        }
        if (status == Status.SUSPECT) {
            suspicions.start(member, time.nowNanos());
        }
        if (restarted || status != before) {
            outbox.add(new RingEffect.Changed(next, status));
        }
    }

    private void clearInventory(int member) {
        Inventory inventory = table.inventoryOrNull(member);
        if (inventory != null) {
            long hashBefore = hashTrees.inventoryHash(member);
            index.retire(inventory.slot(), time.nowNanos());
            table.forgetInventory(member);
            hashTrees.inventoryChanged(member, hashBefore);
        }
    }

    /** Makes space for one more member, if necessary by evicting the oldest tombstone. Returns false if it cannot. */
    private boolean makeRoom() {
        if (table.size() < RingLimits.MEMBERS) {
            return true;
        }
        int oldest = MemberNumbers.NONE;
        for (int member = 0; member < table.capacity(); member++) {
            if (isTombstone(member)
                    && (oldest == MemberNumbers.NONE || table.heardAtNanos(member) < table.heardAtNanos(oldest))) {
                oldest = member;
            }
        }
        if (oldest == MemberNumbers.NONE) {
            return false;
        }
        forget(oldest);
        return true;
    }

    private boolean isTombstone(int member) {
        return table.isKnown(member) && !table.counts(member) && member != own.ordinal();
    }

    private void forget(int member) {
        problems.remove(member);
        tombstones--;
        table.remove(member);
    }

    void forgetOldTombstones() {
        for (int member = 0; tombstones > 0 && member < table.capacity(); member++) {
            if (isTombstone(member) && time.nowNanos() - table.heardAtNanos(member) >= TOMBSTONE_NANOS) {
                forget(member);
            }
        }
    }

    /** Declares the suspects whose timeout has expired dead, and returns them. */
    List<Integer> declareDead() {
        List<Integer> expired = suspicions.expired(time.nowNanos(), table.liveCount());
        expired.forEach(member -> change(member, Status.DEAD));
        return expired;
    }

    long wakeAtNanos() {
        return Math.min(index.wakeAtNanos(), Math.min(suspicions.wakeAtNanos(), accuserWeights.wakeAtNanos()));
    }

    void sweep() {
        accuserWeights.tick(time.nowNanos());
        index.sweep(time.nowNanos());
    }
}
