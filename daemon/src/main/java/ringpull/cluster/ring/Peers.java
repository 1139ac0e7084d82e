package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import ringpull.cluster.ring.Membership.Status;

/**
 * The SWIM membership list (Das, Gupta, Motivala 2002). Merges what members report about each other, keeping the newer
 * state of each, and provides this node's view. Only the ring thread writes; any thread may read member states.
 */
final class Peers {
    /** A death found by anti-entropy is accepted only after the member has had this long to refute the suspicion. */
    static final long REFUTATION_NANOS = 3 * Time.SECONDS;

    private final KnownMembers known;
    private final MemberTable table;
    private final OwnRecord own;
    private final RandomMembers randomMembers;
    private final Announce announce;
    private final Time time;

    Peers(Member self, MemberNumbers numbers, Announce announce, Time time, Outbox outbox, RandomGenerator random) {
        this.announce = announce;
        this.time = time;
        known = new KnownMembers(self, numbers, time, outbox, random);
        table = known.table();
        own = known.own();
        randomMembers = new RandomMembers(table, random);
    }

    /** The effect that a rumor or claim had on this node's view. */
    enum Learned {
        NOTHING,
        NEW_MEMBER,
        /** A known member has a new boot epoch. */
        RESTARTED,
        NEWER
    }

    KnownMembers known() {
        return known;
    }

    MemberTable table() {
        return table;
    }

    Neighbours neighbours() {
        return known.neighbours();
    }

    Suspicions suspicions() {
        return known.suspicions();
    }

    LocalHealth health() {
        return known.health();
    }

    HashTrees hashTrees() {
        return known.hashTrees();
    }

    HolderIndex index() {
        return known.index();
    }

    RandomMembers randomMembers() {
        return randomMembers;
    }

    OwnRecord own() {
        return own;
    }

    Rumor self() {
        return own.rumor();
    }

    int selfOrdinal() {
        return own.ordinal();
    }

    boolean isSelf(MemberId id) {
        return id.equals(self().id());
    }

    /** Whether this node exchanges inventories with the member. */
    boolean sharesInventories(Member other) {
        return announce == Announce.CLUSTER
                || other.zone().equals(self().member().zone());
    }

    Rumor rumor(int member) {
        return member == selfOrdinal()
                ? self()
                : new Rumor(
                        table.member(member), table.incarnation(member), table.status(member), table.eligible(member));
    }

    /** Returns the member's state as a claim, including its accusers if it is a suspect. */
    Claim claim(int member) {
        List<MemberId> accusers = new ArrayList<>();
        for (int accuser : suspicions().accusers(member)) {
            if (table.isKnown(accuser)) {
                accusers.add(table.member(accuser).id());
            }
        }
        Member about = table.member(member);
        return new Claim(
                about.id(),
                about.epoch(),
                table.incarnation(member),
                table.status(member),
                table.eligible(member),
                accusers);
    }

    Version version(int member) {
        Inventory inventory = table.inventoryOrNull(member);
        return new Version(
                table.member(member).id(),
                table.member(member).epoch(),
                inventory == null ? 0 : inventory.version(),
                inventory == null ? 0 : inventory.nextSegment());
    }

    Learned learn(Rumor rumor) {
        if (isSelf(rumor.id())) {
            own.refute(rumor.claim(), rumor.member());
            return Learned.NOTHING;
        }
        int member = table.find(rumor.id());
        if (member == MemberNumbers.NONE) {
            return rumor.status().counts() && known.add(rumor) ? Learned.NEW_MEMBER : Learned.NOTHING;
        }
        if (rumor.compareAge(epoch(member), table.incarnation(member), table.status(member)) <= 0) {
            return Learned.NOTHING;
        }
        boolean restarted = rumor.epoch() > epoch(member);
        known.change(member, rumor.member(), rumor.incarnation(), rumor.status(), rumor.eligible());
        return restarted ? Learned.RESTARTED : Learned.NEWER;
    }

    private long epoch(int member) {
        return table.member(member).epoch();
    }

    /** Applies a claim. Claims about an unknown member or a different epoch are ignored. */
    Learned learn(Claim claim) {
        if (isSelf(claim.id())) {
            own.refute(claim, self().member());
            return Learned.NOTHING;
        }
        int member = table.find(claim.id());
        if (member == MemberNumbers.NONE || claim.epoch() != epoch(member)) {
            return Learned.NOTHING;
        }
        int age = Rumor.compareAge(
                claim.epoch(),
                claim.incarnation(),
                claim.status(),
                epoch(member),
                table.incarnation(member),
                table.status(member));
        if (age < 0) {
            return Learned.NOTHING;
        }
        if (age > 0) {
            known.change(member, table.member(member), claim.incarnation(), claim.status(), claim.eligible());
        }
        boolean hasNewAccuser = false;
        if (claim.status() == Status.SUSPECT) {
            for (MemberId accuser : claim.accusers()) {
                hasNewAccuser |= accuse(member, table.find(accuser));
            }
        }
        return age > 0 || hasNewAccuser ? Learned.NEWER : Learned.NOTHING;
    }

    /** Records that the accuser, which may be this node, cannot reach the subject. Returns true if this is new. */
    boolean accuse(int subject, int accuser) {
        if (accuser == MemberNumbers.NONE || !table.counts(subject)) {
            return false;
        }
        boolean isNewSuspect = table.status(subject) == Status.ALIVE;
        if (isNewSuspect) {
            known.change(subject, Status.SUSPECT);
        }
        AccuserWeights weights = known.accuserWeights();
        boolean isNewAccuser = suspicions().accuse(subject, accuser, weights.trusts(accuser));
        if (isNewAccuser && accuser != selfOrdinal()) {
            weights.countAccusation(accuser, time.nowNanos());
        }
        return isNewSuspect || isNewAccuser;
    }

    /**
     * Handles a peer's report that a member is dead, where the reported hash matches this node's entry. An alive member
     * only becomes a suspect at first.
     *
     * @return whether the result should be gossiped
     */
    boolean learnDeath(int subject, int from) {
        if (subject == selfOrdinal()) {
            own.refute(self().with(Status.DEAD).claim(), self().member());
        } else if (table.status(subject) == Status.ALIVE) {
            return accuse(subject, from);
        } else if (suspicions().ageNanos(subject, time.nowNanos()) >= REFUTATION_NANOS) {
            known.change(subject, Status.DEAD);
        }
        return false;
    }
}
