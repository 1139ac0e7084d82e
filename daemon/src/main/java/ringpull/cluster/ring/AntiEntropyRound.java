package ringpull.cluster.ring;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * The initiating side of one anti-entropy round, in which two members exchange the entries that the other lacks. {@link Differences} is
 * the responding side.
 *
 * <p>Gossip can miss a change, and a joining node has missed all of them. Sending the whole state would repair that, but its size grows
 * with the members and their blobs, although two views are usually almost equal. So a round descends the {@link HashTrees} of members
 * and inventories, and transfers only what differs. Equal views cost one request.
 *
 * <p>{@code Compare} sends the roots, and the peer returns the hashes of the groups below each root that differs. {@code Compares}
 * sends a batch of buckets, and the peer lists the entries of those that differ. {@code Repair} requests the missing entries, and
 * carries the members that the peer lacks. The last two steps repeat until no bucket is left. Members come before inventories. If both
 * sides know the same members, their states are compared last.
 *
 * <p>A round need not finish: the number of its requests and the size of each response are limited, and a busy peer ends it. What it
 * has learned stays, and a later round finds the rest. Each round starts at a random group, so that unfinished rounds do not all repair
 * the same part. {@link SyncProgress} is told of a full sync only if no members were left out, and the peer is eligible or knows the
 * same members.
 *
 * <p>Part of the ring's state machine: it runs on that thread, and each response triggers the next request.
 * See docs/design/membership.md.
 */
final class AntiEntropyRound implements Exchanges.Reply {
    private static final int QUESTIONS_MAX = 64;
    private static final int BUCKETS_PER_QUESTION = 512;
    private static final String NO_ANSWER = "sent a response that does not match the request";

    private final List<Address> to;
    private final Timeouts timeouts;
    private final Outcome outcome;
    private final Peers peers;
    private final Exchanges exchanges;
    private final Differences differences;
    private final SyncProgress progress;
    private final RandomGenerator random;

    /** Buckets that differ and have not been compared yet. */
    private final ArrayDeque<Bucket> members = new ArrayDeque<>();

    private final ArrayDeque<Bucket> inventories = new ArrayDeque<>();
    private List<Bucket> asked = List.of();

    /** This node's versions of the inventories that differ, at the time it requested the missing changes. */
    private List<Version> askedInventories = List.of();

    /** The same, at the start of the current batch of parts. */
    private List<Version> differing = List.of();

    private int questions;
    private int wantedMembers;
    private long salt;
    private boolean otherKnowsRing;
    private boolean sameMembers;
    private boolean isIncomplete;
    private boolean hasGained;
    private boolean isOutcomeKnown;
    private boolean hasEnded;

    /** Tells the initiator of a round whether the peer was reached. Only the first of the two outcomes is reported. */
    interface Outcome {
        Outcome IGNORED = new Outcome() {
            @Override
            public void reached(Rumor other) {}

            @Override
            public void failed(String reason) {}
        };

        void reached(Rumor other);

        void failed(String reason);

        /** Called in addition to {@link #reached} if the round ends because the peer is busy. */
        default void busy() {}
    }

    AntiEntropyRound(
            List<Address> to,
            Outcome outcome,
            Peers peers,
            Exchanges exchanges,
            Differences differences,
            SyncProgress progress,
            RandomGenerator random,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.to = to;
        this.outcome = outcome;
        this.peers = peers;
        this.exchanges = exchanges;
        this.differences = differences;
        this.progress = progress;
        this.random = random;
    }

    void begin() {
        progress.roundBegan();
        MessageBody.Compare question = new MessageBody.Compare(
                peers.hashTrees().members().root(),
                peers.hashTrees().inventories().root(),
                peers.table().liveCount() + 1,
                peers.hashTrees().identitiesHash());
        ask(question, Bundle.empty());
    }

    private void ask(MessageBody body, Bundle bundle) {
        questions++;
        exchanges.ask(to, body, bundle, timeouts.nanos(Wait.SYNC), this);
    }

    @Override
    public void failed(String reason) {
        reportOutcome(Optional.empty(), reason);
        end(false);
    }

    @Override
    public void answered(GossipMessage message) {
        switch (message.body()) {
            case MessageBody.Compared compared -> compared(message.sender(), compared);
            case MessageBody.Listed listed -> listed(message.sender(), listed);
            case MessageBody.Repaired(List<Version> wanted) ->
                repaired(message.rumors().size(), wanted);
            case MessageBody.Busy() -> {
                reportOutcome(Optional.of(message.sender()), "");
                outcome.busy();
                isIncomplete = true;
                end(false);
            }
            case MessageBody.Ping b -> failed(NO_ANSWER);
            case MessageBody.Ack b -> failed(NO_ANSWER);
            case MessageBody.Probe b -> failed(NO_ANSWER);
            case MessageBody.Probed b -> failed(NO_ANSWER);
            case MessageBody.Compare b -> failed(NO_ANSWER);
            case MessageBody.Compares b -> failed(NO_ANSWER);
            case MessageBody.Repair b -> failed(NO_ANSWER);
            case MessageBody.Check b -> failed(NO_ANSWER);
            case MessageBody.Checked b -> failed(NO_ANSWER);
            case MessageBody.Find b -> failed(NO_ANSWER);
            case MessageBody.Found b -> failed(NO_ANSWER);
            case MessageBody.Unknown b -> failed(NO_ANSWER);
        }
    }

    private void compared(Rumor sender, MessageBody.Compared compared) {
        reportOutcome(Optional.of(sender), "");
        if (!progress.hasJoined()) {
            differences.learnClaimedMembers(compared.known());
        }
        sameMembers = compared.sameMembers();
        otherKnowsRing = sender.eligible() || sameMembers;
        // A joining node needs many members, so it asks for brief hashes. Otherwise full hashes are more useful: they
        // can reveal that the peer has the next incarnation of a member.
        salt = progress.hasJoined() || sameMembers ? 0 : random.nextLong() | 1;
        addDifferent(compared.members(), peers.hashTrees().members(), salt != 0 || sameMembers, members);
        Hashes theirs = peers.sharesInventories(sender.member()) ? compared.inventories() : Hashes.NONE;
        addDifferent(theirs, peers.hashTrees().inventories(), false, inventories);
        next();
    }

    /** Queues the groups that differ, starting at a random one. Large groups are queued as individual buckets. */
    private void addDifferent(Hashes theirs, HashTree tree, boolean wholeGroups, ArrayDeque<Bucket> buckets) {
        boolean wide = wholeGroups || peers.table().size() <= HashTree.SMALL_GROUP_ENTRIES * HashTree.GROUPS;
        Hashes ours = theirs.size() == 0 ? theirs : tree.groups();
        int start = random.nextInt(HashTree.GROUPS);
        for (int i = 0; i < theirs.size(); i++) {
            int group = (start + i) % HashTree.GROUPS;
            if (theirs.at(group) == ours.at(group)) {
                continue;
            }
            if (wide) {
                buckets.add(new Bucket(group, true, ours.at(group)));
                continue;
            }
            for (int bucket = Bucket.firstBucket(group, true); bucket < Bucket.endBucket(group, true); bucket++) {
                buckets.add(new Bucket(bucket, false, tree.at(bucket)));
            }
        }
    }

    /** Selects what to compare next: members first, then inventories, and member states last. */
    private MessageBody.Part part() {
        if (sameMembers) {
            return inventories.isEmpty() ? MessageBody.Part.STATES : MessageBody.Part.INVENTORIES;
        }
        return members.isEmpty() ? MessageBody.Part.INVENTORIES : MessageBody.Part.MEMBERS;
    }

    private ArrayDeque<Bucket> buckets(MessageBody.Part part) {
        return part == MessageBody.Part.INVENTORIES ? inventories : members;
    }

    private void next() {
        MessageBody.Part part = part();
        // A node that can search for holders need not wait for the inventories.
        if ((part == MessageBody.Part.STATES || (sameMembers && !progress.hasJoined())) && !isIncomplete) {
            progress.fullySynced();
        }
        ArrayDeque<Bucket> open = buckets(part);
        if (open.isEmpty() || questions >= QUESTIONS_MAX) {
            end(open.isEmpty());
            return;
        }
        HashTree tree = part == MessageBody.Part.INVENTORIES
                ? peers.hashTrees().inventories()
                : peers.hashTrees().members();
        asked = new ArrayList<>();
        while (!open.isEmpty() && asked.size() < BUCKETS_PER_QUESTION) {
            Bucket bucket = open.remove();
            asked.add(new Bucket(bucket.number(), bucket.wide(), tree.at(bucket)));
        }
        ask(new MessageBody.Compares(part, asked, salt), Bundle.empty());
    }

    private void listed(Rumor sender, MessageBody.Listed listed) {
        ArrayDeque<Bucket> open = buckets(listed.part());
        for (int i = asked.size() - 1; i >= Math.max(0, listed.done()); i--) {
            open.addFirst(asked.get(i));
        }
        asked = List.of();
        if (listed.done() == 0) {
            end(false); // the response had no space for even one bucket
            return;
        }
        boolean areStates = listed.part() == MessageBody.Part.STATES;
        Bundle bundle = areStates ? new Bundle(MemberStates.STATE_BYTES) : differences.emptyBundleToGive();
        MessageBody.Repair repair = switch (listed.part()) {
            case MEMBERS -> differences.compareMembers(sender, listed.listings(), salt, bundle);
            case INVENTORIES -> differences.compareInventories(listed.listings());
            case STATES -> differences.states().learn(listed.listings(), bundle);
        };
        isIncomplete |= bundle.truncated() && !areStates;
        wantedMembers = repair.wanted().stream()
                .mapToInt(wanted -> wanted.counted().size())
                .sum();
        if (repair.wanted().isEmpty() && repair.known().isEmpty() && bundle.isEmpty()) {
            next();
        } else {
            askedInventories = repair.known();
            differing = askedInventories;
            ask(repair, bundle);
        }
    }

    /**
     * Handles the response to a repair request. The peer sent as many of the requested entries as fit, and lists the
     * inventories that it needs.
     */
    private void repaired(int givenMembers, List<Version> wanted) {
        hasGained |= givenMembers > 0;
        isIncomplete |= givenMembers < wantedMembers || wantedMembers >= BucketListings.MEMBERS_WANTED_MAX;
        Bundle bundle = new Bundle(Differences.INVENTORY_BYTES);
        differences.inventories().give(wanted, bundle);
        if (!bundle.isEmpty()) {
            // Send a Repair, not a Ping: the receiver treats the contents of a Ping as news and gossips them further.
            MessageBody.Repair gift = new MessageBody.Repair(List.of(), List.of(), 0);
            exchanges.ask(to, gift, bundle, timeouts.nanos(Wait.SYNC), Exchanges.IGNORED);
        }
        // A large inventory arrives in parts. Request the rest now, because the next round's peer may have less of it.
        askedInventories = differences.unfinished(askedInventories);
        if (askedInventories.isEmpty()) {
            differing = differences.stillMissing(differing);
            askedInventories = differing;
        }
        if (askedInventories.isEmpty() || questions >= QUESTIONS_MAX) {
            next();
        } else {
            ask(new MessageBody.Repair(List.of(), askedInventories, 0), Bundle.empty());
        }
    }

    private void reportOutcome(Optional<Rumor> reached, String reason) {
        if (!isOutcomeKnown) {
            isOutcomeKnown = true;
            reached.ifPresentOrElse(outcome::reached, () -> outcome.failed(reason));
        }
    }

    private void end(boolean isComplete) {
        if (hasEnded) {
            return;
        }
        hasEnded = true;
        reportOutcome(Optional.empty(), "it is busy");
        progress.roundEnded();
        // In a large ring, a joining node retries early only while it makes progress.
        if (isIncomplete && !progress.hasJoined() && (!differences.isLarge() || isComplete || hasGained)) {
            progress.nextRoundSoon();
        }
        if (isComplete && !isIncomplete && otherKnowsRing) {
            progress.fullySynced();
        }
    }
}
