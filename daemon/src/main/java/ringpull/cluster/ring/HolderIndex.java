package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;

/**
 * Maps blobs to their holders, within a limit on its memory. Only the ring thread writes to the index. Any
 * thread may read it, normally without taking a lock.
 *
 * <p>{@link #disown} hides an entry from lookups, but leaves it in the index, from which inventories are relayed to other members.
 *
 * <p>Each boot of a member is assigned a slot. When the member dies, leaves or restarts, its slot is retired and
 * immediately stops resolving to a member. The slot is reused once a sweep has removed it from all blobs.
 */
final class HolderIndex implements Holders {
    /** Maximum number of remembered announcements that turned out to be wrong. */
    static final int DISOWNED_MAX = 10_000;

    /** Number of segments scanned in one step of the sweep. */
    static final int SEGMENTS_PER_SWEEP = 16;

    private static final long SWEEP_INTERVAL_NANOS = 100 * Time.MILLIS;
    private static final int SLOTS_MAX = Character.MAX_VALUE;
    private static final int NOBODY = -1;

    /** Upper estimates of the memory for a distinct blob, and for each of its holders. */
    private static final long BLOB_BYTES = 25;

    private static final long HOLDER_BYTES = 3;

    /** The markers that even a full index stores. */
    private static final Set<Long> ESSENTIAL = Stream.concat(
                    Stream.of(Restriction.values()).map(Restriction::marker), Stream.of(Ring.UNANNOUNCED))
            .map(Fingerprint::of)
            .collect(Collectors.toUnmodifiableSet());

    private final AtomicReferenceArray<HolderSegment> segments = new AtomicReferenceArray<>(Delta.SEGMENTS);
    private final Map<Hint, Long> disowned = new ConcurrentHashMap<>();
    private final AtomicInteger size = new AtomicInteger();
    private final MemberTable table;
    private final int self;
    private final BitSet retired = new BitSet();
    private final BitSet sweeping = new BitSet();
    private final CharQueue free = new CharQueue();
    /** Member numbers, indexed by slot. */
    private volatile int[] owners = new int[8];

    /** The number of markers among each slot's entries. Other threads may see a recent value. */
    private volatile int[] markers = new int[8];

    private int slots;
    private final AtomicInteger blobs = new AtomicInteger();
    private long limitBytes = Long.MAX_VALUE;
    private boolean hasLosses;
    private int sweptSegments = Delta.SEGMENTS;
    private long sweepDueAtNanos = Time.NEVER;

    /** @param self this node's member number, which is never returned as a holder */
    HolderIndex(MemberTable table, int self) {
        this.table = table;
        this.self = self;
    }

    /** An announcement of a blob. Keyed by epoch rather than slot, so that it survives a false report of death. */
    private record Hint(int member, long epoch, long blob) {}

    private record Posting(int slot, long blob) {}

    @Override
    public List<Holder> holders(Digest digest) {
        return holders(digest, _ -> true);
    }

    @Override
    public List<Holder> confirmed(Digest digest) {
        return holders(digest, owner -> {
            Inventory inventory = table.inventoryOrNull(owner);
            return inventory != null && inventory.isCurrent();
        });
    }

    private List<Holder> holders(Digest digest, IntPredicate selects) {
        long blob = Fingerprint.of(digest);
        HolderSegment segment = segments.get(Delta.segment(blob));
        if (segment == null) {
            return List.of();
        }
        HolderSegment.Blob found = segment.get(blob);
        int[] currentOwners = owners;
        List<Holder> holders = new ArrayList<>(found.count());
        for (int i = 0; i < found.count(); i++) {
            char slot = found.holder(i);
            int owner = slot < currentOwners.length ? currentOwners[slot] : NOBODY;
            Member member = owner == NOBODY || owner == self ? null : table.memberOrNull(owner);
            if (member != null && table.counts(owner) && selects.test(owner) && !isDisowned(owner, member, blob)) {
                holders.add(new Holder(member, found.sizeBytes(i)));
            }
        }
        return holders;
    }

    private boolean isDisowned(int owner, Member member, long blob) {
        return !disowned.isEmpty() && disowned.containsKey(new Hint(owner, member.epoch(), blob));
    }

    @Override
    public int distance(Member member) {
        Member here = table.memberOrNull(self);
        return here == null ? 0 : here.distance(member);
    }

    /** Counts the live holders in a zone, excluding this node, up to {@code max}. */
    int holdersInZone(Digest digest, String zone, int max) {
        int count = 0;
        for (Holder holder : holders(digest)) {
            count += holder.member().zone().equals(zone) ? 1 : 0;
            if (count == max) {
                break;
            }
        }
        return count;
    }

    @Override
    public int markerCount(MemberId id) {
        int member = table.find(id);
        Inventory inventory = member == MemberNumbers.NONE ? null : table.inventoryOrNull(member);
        int slot = inventory == null ? NOBODY : inventory.slot();
        return slot == NOBODY ? 0 : markers[slot];
    }

    @Override
    public void disown(MemberId id, Digest digest) {
        int member = table.find(id);
        Inventory inventory = member == MemberNumbers.NONE ? null : table.inventoryOrNull(member);
        if (inventory == null) {
            return;
        }
        if (disowned.size() >= DISOWNED_MAX) {
            disowned.clear();
        }
        disowned.put(new Hint(member, epoch(member), Fingerprint.of(digest)), inventory.publishedVersion());
    }

    private long epoch(int member) {
        Member known = member == NOBODY ? null : table.memberOrNull(member);
        return known == null ? -1 : known.epoch();
    }

    /** Allocates a slot for the member's current boot. Returns -1 if none is free. */
    int slotFor(int member) {
        int slot;
        if (free.size() > 0) {
            slot = free.peek();
            free.remove();
        } else if (slots < SLOTS_MAX) {
            slot = slots++;
        } else {
            return NOBODY;
        }
        if (slot >= owners.length) {
            owners = Arrays.copyOf(owners, slot + slot / 8 + 8);
            markers = Arrays.copyOf(markers, owners.length);
        }
        owners[slot] = member;
        return slot;
    }

    /** Retires a slot and schedules a sweep to remove its entries. */
    void retire(int slot, long nowNanos) {
        if (slot == NOBODY) {
            return;
        }
        int[] currentOwners = owners.clone();
        currentOwners[slot] = NOBODY;
        owners = currentOwners;
        retired.set(slot);
        sweepDueAtNanos = Math.min(sweepDueAtNanos, nowNanos + SWEEP_INTERVAL_NANOS);
    }

    /** Returns the number of (blob, holder) pairs, including those of retired slots that have not been swept yet. */
    int size() {
        return size.get();
    }

    /** Called before the index is used. */
    void limit(long bytes) {
        limitBytes = bytes;
    }

    private long bytes() {
        return BLOB_BYTES * blobs.get() + HOLDER_BYTES * size.get();
    }

    /** Whether ordinary entries are dropped. Thread-safe. */
    boolean isFull() {
        return bytes() >= limitBytes / 4 * 3;
    }

    /** The last quarter is reserved for markers, and for this node's group, for which it answers searches. */
    boolean hasSpace(int slot, Change entry) {
        return slot != NOBODY
                && (!isFull()
                        || owners[slot] == self
                        || (entry.sizeBytes() == 1 && ESSENTIAL.contains(entry.blob()))
                        || (bytes() < limitBytes
                                && (entry.sizeBytes() == 1 || table.group(owners[slot]) == table.group(self))));
    }

    void noteLoss() {
        hasLosses = true;
    }

    /** The members whose inventories lack entries for which there is ample space now. */
    int[] restorable() {
        if (!hasLosses || bytes() >= limitBytes / 8 * 7) {
            return new int[0];
        }
        return IntStream.range(0, table.liveCount())
                .map(table::live)
                .filter(member -> bytes() < limitBytes / 2 || table.group(member) == table.group(self))
                .filter(member -> table.inventory(member).isLossy()
                        && table.inventory(member).blobCount() < Inventory.ENTRIES_MAX)
                .toArray();
    }

    long wakeAtNanos() {
        return sweepDueAtNanos;
    }

    /** Removes retired slots from the next few segments. */
    void sweep(long nowNanos) {
        if (nowNanos < sweepDueAtNanos) {
            return;
        }
        if (sweptSegments >= Delta.SEGMENTS) {
            sweptSegments = 0;
            sweeping.clear();
            sweeping.or(retired);
        }
        for (int i = 0; i < SEGMENTS_PER_SWEEP && sweptSegments < Delta.SEGMENTS; i++, sweptSegments++) {
            HolderSegment segment = segments.get(sweptSegments);
            if (segment != null) {
                List<Posting> gone = new ArrayList<>();
                segment.visit((blob, bytes, slot) -> {
                    if (sweeping.get(slot)) {
                        gone.add(new Posting(slot, blob));
                    }
                });
                gone.forEach(posting -> remove(posting.slot, posting.blob));
            }
        }
        if (sweptSegments >= Delta.SEGMENTS) {
            sweeping.stream().forEach(free::add);
            retired.andNot(sweeping);
        }
        sweepDueAtNanos =
                sweptSegments < Delta.SEGMENTS || !retired.isEmpty() ? nowNanos + SWEEP_INTERVAL_NANOS : Time.NEVER;
    }

    /**
     * Records that the member in this slot has announced the blob.
     *
     * @param version the inventory version of the announcement; 0 if unknown
     * @return whether the entry is new and was stored
     */
    boolean add(int slot, long blob, long sizeBytes, long version) {
        if (slot == NOBODY) {
            return false;
        }
        if (!disowned.isEmpty()) {
            int owner = owners[slot];
            Hint hint = new Hint(owner, epoch(owner), blob);
            disowned.computeIfPresent(hint, (_, refuted) -> version > refuted ? null : refuted);
        }
        int number = Delta.segment(blob);
        HolderSegment segment = segments.get(number);
        if (segment == null) {
            segment = new HolderSegment();
            segments.set(number, segment);
        }
        int blobsBefore = segment.blobs();
        long bytesBefore = segment.sizeAt(blob, (char) slot);
        boolean added = segment.add(blob, sizeBytes, (char) slot);
        countMarker(slot, blob, bytesBefore, added ? sizeBytes : segment.sizeAt(blob, (char) slot));
        if (added) {
            blobs.addAndGet(segment.blobs() - blobsBefore);
            size.incrementAndGet();
        }
        return added;
    }

    /** Removes the slot from the blob's holders. Returns whether it was among them. */
    boolean remove(int slot, long blob) {
        HolderSegment segment = slot == NOBODY ? null : segments.get(Delta.segment(blob));
        if (segment == null) {
            return false;
        }
        int blobsBefore = segment.blobs();
        countMarker(slot, blob, segment.sizeAt(blob, (char) slot), Change.REMOVED);
        boolean removed = segment.remove(blob, (char) slot);
        if (removed) {
            blobs.addAndGet(segment.blobs() - blobsBefore);
            size.decrementAndGet();
        }
        return removed;
    }

    private void countMarker(int slot, long blob, long bytesBefore, long bytesAfter) {
        int[] counts = markers;
        counts[slot] += (Change.isMarker(blob, bytesAfter) ? 1 : 0) - (Change.isMarker(blob, bytesBefore) ? 1 : 0);
    }

    /** Returns the blob's size as announced by this slot, or -1 if the slot does not hold it. */
    long sizeAt(int slot, long blob) {
        HolderSegment segment = slot == NOBODY ? null : segments.get(Delta.segment(blob));
        return segment == null ? -1 : segment.sizeAt(blob, (char) slot);
    }

    /** Removes the slot's entries in these segments, except for the given blobs. Returns the number removed. */
    int retain(int slot, int[] numbers, List<Change> listed) {
        if (numbers.length == 0) {
            return 0;
        }
        Set<Long> kept = new HashSet<>();
        listed.forEach(change -> kept.add(change.blob()));
        List<Posting> gone = new ArrayList<>();
        for (int number : numbers) {
            visit(number, (blob, bytes, holder) -> {
                if (holder == slot && !kept.contains(blob)) {
                    gone.add(new Posting(slot, blob));
                }
            });
        }
        gone.forEach(posting -> remove(posting.slot, posting.blob));
        return gone.size();
    }

    void visit(int segment, HolderSegment.Visitor visitor) {
        @Nullable HolderSegment known = segments.get(segment);
        if (known != null) {
            known.visit(visitor);
        }
    }

    int slots() {
        return slots;
    }
}
