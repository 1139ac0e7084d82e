package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ringpull.cluster.ring.Membership.Status;

/**
 * Recent updates that are piggybacked on other messages: SWIM's infection-style dissemination. There is one entry per
 * member, always sent with its latest state, so the backlog is bounded by the number of members. The priority order is
 * refutations, deaths, suspicions, joins, other state updates, inventories. Within one kind, the entry sent least often
 * goes first.
 */
final class GossipQueue {
    /** Maximum number of inventory changes gossiped for one member. Anti-entropy delivers larger backlogs. */
    static final int CHANGES_PER_INVENTORY = Inventory.CHANGES_REMEMBERED;

    /** Maximum number of members with inventory changes pending. Anti-entropy delivers the rest. */
    static final int INVENTORIES_MAX = 4_096;

    /** Byte limit for the gossip in one message. The rate and burst limits below apply to all messages together. */
    static final int BYTES_PER_MESSAGE = 4 << 10;

    /** Byte limit for new members in one message. When many join at once, anti-entropy is more efficient. */
    static final int JOIN_BYTES_PER_MESSAGE = 1 << 10;

    static final int BYTES_PER_SECOND = 24 << 10;
    static final int BYTES_AT_ONCE = 12 << 10;

    private static final long NEVER_CHANGED = -1;
    private static final int COPIES_MAX = 16;

    /** Joins are sent only a few times, because full records are large and anti-entropy finds new members quickly. */
    private static final int JOIN_COPIES = 3;

    /** Updates are sent only twice, because eligibility is not urgent and costs anti-entropy only eight bytes. */
    private static final int UPDATE_COPIES = 2;

    /** Maximum number of unsent updates. Any more, as when many nodes join at once, are left to anti-entropy. */
    private static final int UPDATES_MAX = 64;

    /**
     * Backlog above which gossip is reduced. Each suspicion is then sent only {@link #COPIES_WHEN_MANY} times, since
     * accusers contact further members themselves. Deaths are sent as short hashes, which only nodes that know the
     * member's latest state can resolve.
     */
    private static final int MANY_PENDING = 64;

    private static final int COPIES_WHEN_MANY = 4;

    /** Kinds of news, the most urgent first. */
    private static final int REFUTATION = 0;

    private static final int DEATH = 1;
    private static final int SUSPICION = 2;
    private static final int JOIN = 3;
    private static final int UPDATE = 4;
    private static final int KINDS = 5;

    private final CharQueue[][] queues = new CharQueue[KINDS][COPIES_MAX];
    private final TokenBucket budget = new TokenBucket(BYTES_PER_SECOND, BYTES_AT_ONCE);
    private final Map<Integer, InventoryNews> inventories = new LinkedHashMap<>();
    private final Peers peers;
    private final Time time;
    /** For each member, the queue that holds its valid entry, or zero. Entries in any other queue are stale. */
    private byte[] places = {};

    private int pending;

    GossipQueue(Peers peers, Time time) {
        this.peers = peers;
        this.time = time;
        for (CharQueue[] ofKind : queues) {
            Arrays.setAll(ofKind, copies -> new CharQueue());
        }
    }

    private static final class InventoryNews {
        private long afterVersion = NEVER_CHANGED;
        private int copiesSent;
    }

    private static byte place(int kind, int copiesSent) {
        return (byte) (1 + kind * COPIES_MAX + copiesSent);
    }

    /** Queues a member that peers may not know, or not with its current epoch. */
    void joined(int member) {
        put(JOIN, member);
    }

    /** Queues a member's state change. */
    void changed(int member, boolean refuted) {
        int kind = switch (peers.table().status(member)) {
            case ALIVE -> refuted ? REFUTATION : UPDATE;
            case SUSPECT -> SUSPICION;
            case DEAD, LEFT -> DEATH;
        };
        boolean stillJoins = kind == UPDATE && member < places.length && isIn(JOIN, places[member]);
        boolean tooMany = kind == UPDATE && member != peers.selfOrdinal() && queues[UPDATE][0].size() >= UPDATES_MAX;
        // Under load, a new accuser does not reset the send count; it goes out with the remaining copies.
        boolean isQueued = kind == SUSPICION
                && pending > MANY_PENDING
                && member < places.length
                && isIn(SUSPICION, places[member]);
        if (!stillJoins && !tooMany && !isQueued) {
            put(kind, member);
        }
    }

    private static boolean isIn(int kind, byte place) {
        return place != 0 && (place - 1) / COPIES_MAX == kind;
    }

    private void put(int kind, int member) {
        if (member >= places.length) {
            places = Arrays.copyOf(places, member + member / 8 + 16);
        }
        byte place = place(kind, 0);
        if (places[member] != place) {
            pending += places[member] == 0 ? 1 : 0;
            places[member] = place;
            queues[kind][0].add(member);
        }
    }

    /** Queues the changes to a member's inventory after version {@code from}. */
    void inventoryChanged(int owner, long from) {
        if (inventories.size() >= INVENTORIES_MAX) {
            return;
        }
        InventoryNews news = inventories.computeIfAbsent(owner, id -> new InventoryNews());
        if (news.afterVersion == NEVER_CHANGED
                || peers.table().inventory(owner).version() - news.afterVersion > CHANGES_PER_INVENTORY) {
            news.afterVersion = from;
        }
        news.copiesSent = 0;
    }

    boolean hasRefutation() {
        return pending > 0 && Arrays.stream(queues[REFUTATION]).anyMatch(queue -> queue.size() > 0);
    }

    boolean isEmpty() {
        return pending == 0 && inventories.isEmpty();
    }

    /** Returns the gossip for a message to this member, and counts each item as sent. */
    Bundle takeFor(Member to) {
        Bundle bundle = new Bundle(Math.min(BYTES_PER_MESSAGE, budget.available(time.nowNanos())));
        int copies = copies();
        for (int kind = 0; kind < KINDS; kind++) {
            if (pending > 0) {
                take(kind, copies, bundle);
            }
        }
        if (peers.sharesInventories(to)) {
            takeInventories(bundle, copies);
        }
        budget.spend(bundle.usedBytes());
        return bundle;
    }

    /** Returns how many times this node sends each urgent item. Anti-entropy reaches the members that are missed. */
    private int copies() {
        return 4 + (int) Math.ceil(Math.log10(peers.table().liveCount() + 2.0));
    }

    private void take(int kind, int copies, Bundle bundle) {
        CharQueue[] queue = queues[kind];
        int bytesLeftMin = bundle.bytesLeft() - (kind == JOIN ? JOIN_BYTES_PER_MESSAGE : BYTES_PER_MESSAGE);
        int[] sizes = new int[COPIES_MAX];
        for (int copiesSent = 0; copiesSent < COPIES_MAX; copiesSent++) {
            sizes[copiesSent] = queue[copiesSent].size();
        }
        for (int copiesSent = 0; copiesSent < COPIES_MAX; copiesSent++) {
            for (int i = 0; i < sizes[copiesSent]; i++) {
                int member = queue[copiesSent].peek();
                if (places[member] == place(kind, copiesSent)) {
                    if (bundle.bytesLeft() < bytesLeftMin || !takeOne(kind, member, bundle)) {
                        return;
                    }
                    move(kind, member, copiesSent + 1, copiesOf(kind, copies));
                }
                queue[copiesSent].remove();
            }
        }
    }

    private int copiesOf(int kind, int urgent) {
        return switch (kind) {
            case JOIN -> JOIN_COPIES;
            case UPDATE -> UPDATE_COPIES;
            case REFUTATION, DEATH -> urgent;
            default -> pending > MANY_PENDING ? Math.min(urgent, COPIES_WHEN_MANY) : urgent;
        };
    }

    private boolean takeOne(int kind, int member, Bundle bundle) {
        if (!peers.table().isKnown(member)) {
            return true;
        }
        if (kind == DEATH && pending > MANY_PENDING && peers.table().status(member) == Status.DEAD) {
            return bundle.addDeath(peers.hashTrees().deathHash(member));
        }
        return kind == JOIN ? bundle.add(peers.rumor(member)) : bundle.add(peers.claim(member));
    }

    private void move(int kind, int member, int copiesSent, int copies) {
        if (copiesSent >= copies || !peers.table().isKnown(member)) {
            places[member] = 0;
            pending--;
        } else {
            places[member] = place(kind, copiesSent);
            queues[kind][copiesSent].add(member);
        }
    }

    private void takeInventories(Bundle bundle, int copies) {
        if (inventories.isEmpty()) {
            return;
        }
        List<Map.Entry<Integer, InventoryNews>> leastSentFirst = new ArrayList<>(inventories.entrySet());
        leastSentFirst.sort(Comparator.comparingInt(entry -> entry.getValue().copiesSent));
        for (Map.Entry<Integer, InventoryNews> entry : leastSentFirst) {
            int owner = entry.getKey();
            InventoryNews news = entry.getValue();
            Inventory inventory = peers.table().isKnown(owner) && peers.table().status(owner) != Status.DEAD
                    ? peers.table().inventory(owner)
                    : null;
            boolean current =
                    inventory != null && (inventory.ahead() != null || isRemembered(inventory, news.afterVersion));
            if (inventory != null && !takeInventory(owner, inventory, news.afterVersion, bundle)) {
                break;
            }
            news.copiesSent++;
            if (!current || news.copiesSent >= copies) {
                inventories.remove(owner);
            }
        }
    }

    /** False if the changes do not fit. */
    private boolean takeInventory(int owner, Inventory inventory, long from, Bundle bundle) {
        Delta ahead = inventory.ahead();
        if (ahead != null) {
            return ahead.encodedBytesMax() <= bundle.bytesLeft() && bundle.add(ahead);
        }
        return !isRemembered(inventory, from) || bundle.add(peers.rumor(owner), inventory, from);
    }

    private static boolean isRemembered(Inventory inventory, long from) {
        return inventory.version() > from && inventory.remembers(from);
    }
}
