package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Serves the requests of an {@link AntiEntropyRound}, subject to a rate limit. Reports which entries differ and sends
 * those that the peer lacks.
 */
final class Differences {
    /** Byte limit for the member records in one request or response. */
    static final int MEMBER_BYTES = 16 << 10;

    /** Byte limit for the inventory data in one request or response. */
    static final int INVENTORY_BYTES = 64 << 10;

    /** Byte limit for the hashes in one response. */
    static final int LISTED_BYTES = 8 << 10;

    /** Number of member records sent to a peer that knows only a few members. */
    static final int MEMBERS_INTRODUCED = 8;

    /**
     * Rate and burst limit for data sent to all requesters together. Beyond it, this node responds that it is busy. A
     * small ring has fewer concurrent requesters, so the limit is multiplied by {@link #LARGE_RING_MEMBERS} divided by
     * the ring size, up to {@link #SMALL_RING_GIVES_TIMES_MAX}.
     */
    static final int BYTES_PER_SECOND = 48 << 10;

    static final int BYTES_AT_ONCE = 24 << 10;

    /** Rate and burst limit in a large ring, where many nodes joining at once would overload the existing members. */
    static final int LARGE_RING_BYTES_PER_SECOND = 32 << 10;

    static final int LARGE_RING_BYTES_AT_ONCE = 12 << 10;

    /**
     * A separate rate limit, and the size of a response, for a member's first copy of an inventory. Later repairs keep the low rate,
     * because inventories that change quickly would otherwise keep the whole ring busy.
     */
    private static final int FIRST_COPY_BYTES_PER_SECOND = 4 << 20;

    private static final int FIRST_COPY_BYTES = 256 << 10;

    /** A ring with more members than this counts as large. */
    static final int LARGE_RING_MEMBERS = 1_500;

    static final int SMALL_RING_GIVES_TIMES_MAX = 20;

    /** A node that lacks at most one in this many members knows nearly all of them. */
    private static final int MISSING_ONE_IN = 32;

    private final TokenBucket budget = new TokenBucket(BYTES_PER_SECOND, BYTES_AT_ONCE);
    private final TokenBucket budgetInLargeRing =
            new TokenBucket(LARGE_RING_BYTES_PER_SECOND, LARGE_RING_BYTES_AT_ONCE);
    private final TokenBucket firstCopyBudget =
            new TokenBucket(FIRST_COPY_BYTES_PER_SECOND, FIRST_COPY_BYTES_PER_SECOND);
    private final Time time;
    private final Peers peers;
    private final MemberTable table;
    private final Exchanges exchanges;
    private final BiConsumer<Integer, Boolean> changed;
    private final Inventories inventories;
    private final BucketListings listings;
    private final MemberStates states;
    private int claimedMembers;

    /** @param changed receives each member whose state change should be gossiped, and whether it is a refutation */
    Differences(Time time, Peers peers, Exchanges exchanges, BiConsumer<Integer, Boolean> changed) {
        this.time = time;
        this.peers = peers;
        this.exchanges = exchanges;
        this.changed = changed;
        table = peers.table();
        inventories = new Inventories(peers);
        listings = new BucketListings(peers, changed);
        states = new MemberStates(peers);
    }

    Inventories inventories() {
        return inventories;
    }

    MemberStates states() {
        return states;
    }

    /** Records the number of live members that a peer reports. */
    void learnClaimedMembers(int members) {
        claimedMembers = Math.max(claimedMembers, members);
    }

    /** Whether the ring is large, by this node's own count or by the size that peers report. */
    boolean isLarge() {
        return Math.max(table.liveCount(), claimedMembers) > LARGE_RING_MEMBERS;
    }

    /** Whether this node knows nearly as many members as peers have reported. Members that have since died count. */
    boolean knowsNearlyAll() {
        return table.size() >= claimedMembers - claimedMembers / MISSING_ONE_IN;
    }

    /** Discards the reported ring size, because this node now knows the ring itself. */
    void joined() {
        claimedMembers = 0;
    }

    private long budgetLeftBytes() {
        long small = budget.available(time.nowNanos());
        long large = budgetInLargeRing.available(time.nowNanos());
        return isLarge() ? large : small;
    }

    private void spend(long bytes) {
        int members = Math.max(1, Math.max(table.liveCount(), claimedMembers));
        long counted = bytes / Math.clamp(LARGE_RING_MEMBERS / members, 1, SMALL_RING_GIVES_TIMES_MAX);
        budget.spend(counted);
        budgetInLargeRing.spend(counted);
    }

    /** Responds to the first request of a round. */
    void compare(long exchange, Rumor asker, MessageBody.Compare theirs) {
        boolean members = theirs.members() == peers.hashTrees().members().root();
        boolean inventories =
                theirs.inventories() == peers.hashTrees().inventories().root()
                        || !peers.sharesInventories(asker.member());
        boolean knowsFew = theirs.known() < table.liveCount() / 2;
        if (!(members && inventories) && refusesBusy(exchange, asker, knowsFew, 0)) {
            return;
        }
        MessageBody.Compared answer = new MessageBody.Compared(
                members ? Hashes.NONE : peers.hashTrees().members().groups(),
                inventories ? Hashes.NONE : peers.hashTrees().inventories().groups(),
                table.liveCount() + 1,
                theirs.identitiesHash() == peers.hashTrees().identitiesHash());
        exchanges.answer(exchange, asker, answer, knowsFew ? introductions() : Bundle.empty());
    }

    private Bundle introductions() {
        Bundle bundle = new Bundle(MEMBER_BYTES);
        peers.randomMembers().pick(MEMBERS_INTRODUCED, peer -> true).forEach(peer -> bundle.add(peers.rumor(peer)));
        return bundle;
    }

    /** Responds to a request to compare buckets. */
    void list(long exchange, Rumor asker, MessageBody.Compares question) {
        if (refusesBusy(exchange, asker, false, 0)) {
            return;
        }
        boolean members = question.part() == MessageBody.Part.MEMBERS;
        HashTree tree = question.part() != MessageBody.Part.INVENTORIES
                ? peers.hashTrees().members()
                : peers.hashTrees().inventories();
        List<BucketListing> listings = new ArrayList<>();
        Bundle bundle = new Bundle(MEMBER_BYTES);
        int bytes = 0;
        int done = 0;
        for (Bucket bucket : question.buckets()) {
            if (bucket.hash() != tree.at(bucket)) {
                if (members && bucket.hash() == 0) {
                    giveAll(bucket, bundle);
                    if (bundle.truncated()) {
                        break;
                    }
                } else {
                    BucketListing listing = list(question, bucket);
                    bytes += listing.encodedBytesMax();
                    if (bytes > LISTED_BYTES && !listings.isEmpty()) {
                        break;
                    }
                    listings.add(listing);
                }
            }
            done++;
        }
        spend(bytes + bundle.usedBytes());
        exchanges.answer(exchange, asker, new MessageBody.Listed(question.part(), listings, done), bundle);
    }

    private BucketListing list(MessageBody.Compares question, Bucket bucket) {
        return switch (question.part()) {
            case MEMBERS -> listings.members(bucket, question.salt());
            case INVENTORIES -> listings.inventories(bucket);
            case STATES -> states.list(bucket);
        };
    }

    /**
     * Responds with {@code Busy} and returns true if the rate limit is exhausted.
     *
     * @param creditBytes extra allowance for a peer that has already received listings; refusing it now would mean
     *     sending all of them again
     */
    private boolean refusesBusy(long exchange, Rumor asker, boolean knowsFew, long creditBytes) {
        if (budgetLeftBytes() + creditBytes > 0) {
            return false;
        }
        exchanges.answer(exchange, asker, new MessageBody.Busy(), knowsFew ? introductions() : Bundle.empty());
        return true;
    }

    private void giveAll(Bucket bucket, Bundle bundle) {
        for (int member : table.inBucket(bucket.number(), bucket.wide())) {
            if (table.counts(member)) {
                bundle.add(peers.rumor(member));
            }
        }
    }

    /** Returns a bundle for data sent with a request. The rate limit for responses applies to it too. */
    Bundle emptyBundleToGive() {
        return new Bundle(Math.min(MEMBER_BYTES, budgetLeftBytes()));
    }

    /** Returns a request for the members that this node lacks, and adds those that the peer lacks to the bundle. */
    MessageBody.Repair compareMembers(Rumor other, List<BucketListing> theirs, long salt, Bundle bundle) {
        MessageBody.Repair wanted = listings.compareMembers(other, theirs, salt, bundle);
        spend(bundle.usedBytes());
        return wanted;
    }

    /** Returns a request with this node's versions of the inventories that differ. */
    MessageBody.Repair compareInventories(List<BucketListing> theirs) {
        return listings.compareInventories(theirs);
    }

    /**
     * Returns the current versions of the requested inventories that have received a part since the request and are
     * still incomplete.
     */
    List<Version> unfinished(List<Version> asked) {
        List<Version> unfinished = new ArrayList<>();
        for (Version before : asked) {
            int member = table.find(before.member());
            Version now = member == MemberNumbers.NONE ? before : peers.version(member);
            if (now.segment() != 0 && now.segment() != before.segment()) {
                unfinished.add(now);
            }
        }
        return unfinished;
    }

    /** Responds with the entries that the requester lacks, and lists the inventories in which this node is behind. */
    void repair(long exchange, GossipMessage message, MessageBody.Repair question) {
        Rumor asker = message.sender();
        if (givesFirstCopies(exchange, asker, question.known())) {
            return;
        }
        if (refusesBusy(exchange, asker, false, MEMBER_BYTES)) {
            return;
        }
        int from = table.find(asker.id());
        Bundle bundle = new Bundle(question.known().isEmpty() ? MEMBER_BYTES : INVENTORY_BYTES);
        for (BucketListing wanted : question.wanted()) {
            for (int member : table.inBucket(wanted.number(), wanted.wide())) {
                long hash = peers.hashTrees().memberHash(member);
                boolean isWanted = hash != 0
                        && wanted.counted().indexOf(wanted.listed(peers.hashTrees(), member, question.salt())) >= 0;
                if (isWanted) {
                    bundle.add(peers.rumor(member));
                } else if (hash != 0 && wanted.dead().indexOf(hash) >= 0 && peers.learnDeath(member, from)) {
                    changed.accept(member, false);
                }
            }
        }
        message.rumors().forEach(rumor -> correct(rumor, bundle));
        List<Version> lacking = inventories.give(question.known(), bundle);
        spend(bundle.usedBytes());
        exchanges.answer(exchange, asker, new MessageBody.Repaired(lacking), bundle);
    }

    /** Responds and returns true if this node has large inventories of which the requester has no copy. */
    private boolean givesFirstCopies(long exchange, Rumor asker, List<Version> known) {
        List<Version> first =
                known.stream().filter(version -> version.inventory() == 0).toList();
        if (first.stream().mapToLong(this::entries).sum() * Change.ENCODED_BYTES_MAX <= LARGE_RING_BYTES_AT_ONCE) {
            return false;
        }
        if (firstCopyBudget.available(time.nowNanos()) <= 0) {
            exchanges.answer(exchange, asker, new MessageBody.Busy(), Bundle.empty());
            return true;
        }
        Bundle bundle = new Bundle(FIRST_COPY_BYTES);
        inventories.give(first, bundle);
        firstCopyBudget.spend(bundle.usedBytes());
        exchanges.answer(exchange, asker, new MessageBody.Repaired(List.of()), bundle);
        return true;
    }

    private long entries(Version theirs) {
        int member = table.find(theirs.member());
        Inventory inventory =
                member == MemberNumbers.NONE || table.member(member).epoch() != theirs.epoch()
                        ? null
                        : table.inventoryOrNull(member);
        return inventory == null || inventory.version() == 0 ? 0 : inventory.blobCount();
    }

    /** The requested inventories of which this node still has no copy, if the response has completed others. */
    List<Version> stillMissing(List<Version> asked) {
        List<Version> first = asked.stream()
                .filter(version -> version.inventory() == 0)
                .map(version -> table.find(version.member()))
                .filter(member -> member != MemberNumbers.NONE)
                .map(peers::version)
                .toList();
        List<Version> missing =
                first.stream().filter(version -> version.inventory() == 0).toList();
        return missing.size() < first.size() ? missing : List.of();
    }

    /** Adds this node's newer state of a member to the bundle if the peer sent an outdated one. */
    private void correct(Rumor given, Bundle bundle) {
        int known = table.find(given.id());
        if (known != MemberNumbers.NONE && peers.rumor(known).newerThan(given)) {
            if (peers.rumor(known).epoch() == given.epoch()) {
                bundle.add(peers.claim(known));
            } else {
                bundle.add(peers.rumor(known));
            }
        }
    }
}
