package ringpull.cluster.ring;

import java.util.List;
import java.util.random.RandomGenerator;
import ringpull.core.limits.Wait;

/**
 * Repairs state that gossip failed to deliver. At each interval this node picks a peer, and the two compare their state
 * in an {@link AntiEntropyRound}. Joining uses the same mechanism, with a seed as the peer.
 */
final class AntiEntropy {
    /**
     * One in this many rounds goes to a member that died or left, so that partitions heal. Likewise, one in
     * {@link #NTH_TO_ANYONE} goes to a random member instead of a neighbour.
     */
    private static final int NTH_TO_GONE = 10;

    private static final int NTH_TO_ANYONE = 10;

    /** One in this many rounds may go to a member whose inventory this node knows only in part. */
    private static final int NTH_TO_OWNER = 3;

    /** While joining, one in this many rounds goes to a random member instead of a recent contact. */
    private static final int JOINING_NTH_TO_ANYONE = 6;

    /** Maximum concurrent rounds after joining, so that an unresponsive peer does not block rounds with others. */
    private static final int ROUNDS_AT_ONCE = 3;

    /** How long after startup this node trusts the ring size that peers report. Limited because it may be false. */
    private static final long CLAIMED_SIZE_TRUSTED_NANOS = 60 * Time.SECONDS;

    private final Time time;
    private final Peers peers;
    private final Exchanges exchanges;
    private final Differences differences;
    private final Contacts contacts;
    private final RandomGenerator random;
    private final SyncProgress progress;
    private long roundCount;

    AntiEntropy(
            Time time,
            Peers peers,
            Exchanges exchanges,
            Differences differences,
            Contacts contacts,
            RandomGenerator random) {
        this.time = time;
        this.peers = peers;
        this.exchanges = exchanges;
        this.differences = differences;
        this.contacts = contacts;
        this.random = random;
        progress = new SyncProgress(time);
    }

    /** Whether this node knows significantly fewer members than peers have reported. */
    boolean lacksMany() {
        return time.nowNanos() < CLAIMED_SIZE_TRUSTED_NANOS && !differences.knowsNearlyAll();
    }

    /** Time of the last full sync with a member that knows the whole ring; negative if there was none. */
    long fullSyncAtNanos() {
        return progress.fullSyncAtNanos();
    }

    /** Marks this node as fully joined, which switches to the normal round interval. */
    void joined() {
        progress.joined();
        contacts.joined(time.nowNanos());
        differences.joined();
    }

    long wakeAtNanos() {
        return progress.dueAtNanos();
    }

    void tick() {
        if (time.nowNanos() < progress.dueAtNanos()) {
            return;
        }
        boolean hasJoined = progress.hasJoined();
        long joiningNanos = (differences.isLarge() ? 2 : 1) * time.joiningIntervalNanos();
        long intervalNanos = hasJoined ? time.timeouts().nanos(Wait.SYNC_INTERVAL) : joiningNanos;
        progress.nextRoundIn(intervalNanos * 9 / 10 + random.nextLong(intervalNanos / 5));
        int partner = progress.rounds() >= (hasJoined ? ROUNDS_AT_ONCE : 1) ? MemberNumbers.NONE : partner();
        if (partner != MemberNumbers.NONE) {
            start(
                    Rumor.controlAddresses(peers.table().member(partner)),
                    hasJoined ? AntiEntropyRound.Outcome.IGNORED : becomingContact(partner));
        }
    }

    private AntiEntropyRound.Outcome becomingContact(int partner) {
        return new AntiEntropyRound.Outcome() {
            @Override
            public void reached(Rumor other) {
                contacts.met(partner, false);
            }

            @Override
            public void failed(String reason) {}

            @Override
            public void busy() {
                contacts.met(partner, true);
            }
        };
    }

    private int partner() {
        roundCount++;
        if (!progress.hasJoined()) {
            return partnerToJoin();
        }
        int[] lossy = roundCount % NTH_TO_OWNER == 1 ? peers.index().restorable() : new int[0];
        if (lossy.length > 0) {
            return requestAgain(lossy[random.nextInt(lossy.length)]);
        }
        int gone = roundCount % NTH_TO_GONE == 0 && peers.known().tombstones() > 0
                ? peers.randomMembers().anyGone()
                : MemberNumbers.NONE;
        if (gone != MemberNumbers.NONE) {
            return gone;
        }
        return roundCount % NTH_TO_ANYONE == NTH_TO_ANYONE / 2
                ? peers.randomMembers().any()
                : peers.neighbours().any();
    }

    private int requestAgain(int owner) {
        long hash = peers.hashTrees().inventoryHash(owner);
        peers.table().inventory(owner).requestAgain();
        peers.hashTrees().inventoryChanged(owner, hash);
        return owner;
    }

    private int partnerToJoin() {
        int free = contacts.anyNotBusy();
        // If all contacts are busy, retry one of them every other round. A new peer would cost a handshake and would
        // probably be just as busy.
        boolean isBusyOnesTurn = free == MemberNumbers.NONE && contacts.isFull() && roundCount % 2 == 0;
        int known = isBusyOnesTurn ? contacts.any() : free;
        int contact = roundCount % JOINING_NTH_TO_ANYONE == 0 ? MemberNumbers.NONE : known;
        boolean isLive = contact != MemberNumbers.NONE
                && peers.table().isKnown(contact)
                && peers.table().counts(contact);
        return isLive ? contact : peers.randomMembers().any();
    }

    /** Starts a round with the member at these addresses. */
    void start(List<Address> to, AntiEntropyRound.Outcome outcome) {
        new AntiEntropyRound(to, outcome, peers, exchanges, differences, progress, random, time.timeouts()).begin();
    }
}
