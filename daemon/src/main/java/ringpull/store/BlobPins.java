package ringpull.store;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;

/**
 * The blobs that must not be evicted, whether they are stored yet or not. A blob is pinned while at least one {@link PinOwner} holds
 * it. Changes and evictions take this object's monitor, before that of {@link CompleteBlobs}.
 */
final class BlobPins {
    /** The blobs that an ordinary user has downloaded, or is about to, and that only such users have pinned since. */
    final Map<Digest, UserShare.Download> downloadedFor = new ConcurrentHashMap<>();

    /** The commands of ordinary users that have pins. Guarded by its own monitor, which is taken before the store's locks. */
    final Map<PinOwner, UserShare> userOwners = new HashMap<>();

    /** How long released content keeps its place beyond the cache's limit, for the next command or for a Pod's replacement. */
    private static final Duration RELEASED_KEPT = Duration.ofHours(1);

    /** The disk space that all owners have reserved for files outside the store. Reservations take its monitor, before any other. */
    final AtomicLong outsideBytes = new AtomicLong();

    /** Counts the changes that may move a blob to the front of the eviction order. */
    final AtomicLong reorderings = new AtomicLong();

    final PageBudget pages;

    private final CompleteBlobs complete;
    private final InstantSource clock;
    private final Map<Digest, Pin> pins = new ConcurrentHashMap<>();

    private final AtomicLong lastingBytes = new AtomicLong();

    /** Both are written under the monitor, and read without it, so that no reader waits for an eviction. */
    private volatile long pinnedBytes;

    private volatile Peak peak = new Peak(0, Instant.MIN);

    /** The same for the blobs that have an {@linkplain PinOwner#exempt exempt} owner. */
    private volatile long exemptBytes;

    private volatile Peak exemptPeak = peak;

    private volatile Supplier<List<Pins.Pin>> lasting = List::of;

    private volatile Supplier<BlobLimit> blobLimit = () -> BlobLimit.NONE;

    /** @param chargedBytes the space that the blob needs in the store */
    private record Pin(long chargedBytes, List<PinOwner.Kind> owners, int exemptOwners) {
        long exemptBytes() {
            return exemptOwners > 0 ? chargedBytes : 0;
        }
    }

    /** The highest total before a recent release. */
    private record Peak(long bytes, Instant until) {
        long bytesAt(Instant now) {
            return now.isBefore(until) ? bytes : 0;
        }

        Peak raisedTo(long totalBytes, Instant now) {
            return totalBytes >= bytesAt(now) ? new Peak(totalBytes, now.plus(RELEASED_KEPT)) : this;
        }
    }

    BlobPins(CompleteBlobs complete, InstantSource clock) {
        this.clock = clock;
        this.complete = complete;
        this.pages = new PageBudget(pins::containsKey, complete::has, clock);
    }

    /** Sets the pins whose content says where its blobs can be downloaded. The supplier must not take a lock. */
    void follow(Supplier<List<Pins.Pin>> lasting) {
        this.lasting = lasting;
    }

    /** Whether a published name keeps versions here. */
    boolean keepsVersions() {
        return lasting.get().stream().anyMatch(pin -> pin.owner() == PinOwner.Kind.PUBLISHER);
    }

    void limitBy(Supplier<BlobLimit> limit) {
        blobLimit = limit;
    }

    /** Refuses a list with more missing blobs than the store can take. Call it without the monitor. */
    void checkCount(Set<Digest> digests) throws StoreFull {
        long missing = digests.stream()
                .filter(digest -> !complete.has(digest) && !isPinned(digest))
                .count();
        BlobLimit limit = missing == 0 ? BlobLimit.NONE : blobLimit.get();
        if (missing > limit.available()) {
            throw new StoreFull("not enough space in the store: " + missing + " more blobs are needed, and "
                    + limit.available() + " fit, because " + limit.advice());
        }
    }

    boolean isPinned(Digest digest) {
        return pins.containsKey(digest);
    }

    /** Whether a pin outlasts the running commands. */
    boolean hasLastingPin(Digest digest) {
        Pin pin = pins.get(digest);
        return pin != null && pin.owners.stream().anyMatch(owner -> owner != PinOwner.Kind.COMMAND);
    }

    /** False if the blob is not stored. */
    boolean lacksOrigin(Digest digest) {
        return complete.blobs
                .find(digest)
                .filter(blob -> !blob.has(BlobSummaries.HAS_ORIGIN))
                .isPresent();
    }

    boolean isPinnedBy(Digest digest, PinOwner.Kind owner) {
        Pin pin = pins.get(digest);
        return pin != null && pin.owners.contains(owner);
    }

    /** Whether a stored blob must not depend on a file that another program may delete. */
    boolean needsOwnFile(Digest digest) {
        Pin pin = pins.get(digest);

        return pin != null
                && complete.has(digest)
                && (lacksOrigin(digest)
                        || pin.owners.stream()
                                .anyMatch(owner -> owner != PinOwner.Kind.COMMAND && owner != PinOwner.Kind.PREFETCH));
    }

    /** The part of {@link #pinnedBytes} that does not end with a command. Never waits for an eviction. */
    long lastingBytes() {
        return lastingBytes.get();
    }

    long pinnedBytes() {
        return pinnedBytes;
    }

    /** The most that was pinned within {@link #RELEASED_KEPT}. */
    long recentBytes() {
        long nowBytes = pinnedBytes; // first, because a release sets the peak before it lowers this
        return Math.max(nowBytes, peak.bytesAt(clock.instant()));
    }

    boolean isExempt(Digest digest) {
        Pin pin = pins.get(digest);
        return pin != null && pin.exemptOwners > 0;
    }

    long exemptBytes() {
        return exemptBytes;
    }

    /** Like {@link #recentBytes}, for exempt pins. */
    long recentExemptBytes() {
        long nowBytes = exemptBytes;
        return Math.max(nowBytes, exemptPeak.bytesAt(clock.instant()));
    }

    /** Keeps this much space beyond the default quota for {@link #RELEASED_KEPT}. */
    synchronized void keepExempt(long bytes) {
        exemptPeak = exemptPeak.raisedTo(bytes, clock.instant());
    }

    /** The space that pinning these blobs would add. It is 0 if all are stored, because nothing has to be downloaded then. */
    long neededBytes(Map<Digest, Long> blobs) {
        if (blobs.keySet().stream().allMatch(complete::has)) {
            return 0;
        }
        return blobs.entrySet().stream()
                .filter(blob -> !isPinned(blob.getKey()))
                .mapToLong(blob -> charge(blob.getKey(), blob.getValue()))
                .sum();
    }

    /** Files of containerd and of libraries take no space in the store. */
    private long charge(Digest digest, long sizeBytes) {
        return complete.isLinked(digest) || complete.isAway(digest) ? 0 : sizeBytes;
    }

    synchronized void add(Digest digest, long sizeBytes, PinOwner.Kind owner, boolean isExempt) {
        Pin pin = pins.getOrDefault(digest, new Pin(charge(digest, sizeBytes), List.of(), 0));
        set(
                digest,
                new Pin(
                        pin.chargedBytes,
                        Stream.concat(pin.owners.stream(), Stream.of(owner)).toList(),
                        pin.exemptOwners + (isExempt ? 1 : 0)));
    }

    synchronized void remove(Digest digest, PinOwner.Kind owner, boolean isExempt) {
        Pin pin = pins.get(digest);
        if (pin != null) {
            peak = peak.raisedTo(pinnedBytes, clock.instant());
            keepExempt(exemptBytes);
            List<PinOwner.Kind> others = new ArrayList<>(pin.owners);
            others.remove(owner);
            set(digest, new Pin(pin.chargedBytes, List.copyOf(others), pin.exemptOwners - (isExempt ? 1 : 0)));
            if (owner != PinOwner.Kind.COMMAND) {
                reorderings.incrementAndGet();
            }
        }
    }

    void noteUse(Digest digest) {
        complete.noteUse(digest);
    }

    private void set(Digest digest, Pin pin) {
        Pin before = pin.owners.isEmpty() ? pins.remove(digest) : pins.put(digest, pin);
        if (pin.owners.isEmpty()) {
            complete.blobs.unpin(digest);
            pages.release(digest);
        } else if (before == null) {
            complete.blobs.pin(digest, pin.chargedBytes);
        }
        long totalBytes = pinnedBytes + (pin.owners.isEmpty() ? 0 : pin.chargedBytes);
        pinnedBytes = totalBytes - (before == null ? 0 : before.chargedBytes);
        long allExemptBytes = exemptBytes + pin.exemptBytes();
        exemptBytes = allExemptBytes - (before == null ? 0 : before.exemptBytes());
        lastingBytes.addAndGet(lastingCharge(pin) - (before == null ? 0 : lastingCharge(before)));
    }

    private static long lastingCharge(Pin pin) {
        return pin.owners.stream().anyMatch(owner -> owner != PinOwner.Kind.COMMAND) ? pin.chargedBytes : 0;
    }

    /**
     * The load that a new blob must fit beside. A blob without a pin must leave space for pinned blobs whose download has not begun.
     *
     * @param begun the digests of the partial files
     */
    Quota.Load loadFor(Digest digest, Quota.Load load, Set<Digest> begun) {
        if (isPinned(digest)) {
            return load;
        }
        Amount reserved = complete.blobs.reserved();
        for (Digest partial : begun) {
            Pin pin = pins.get(partial);
            reserved = pin == null ? reserved : reserved.minusBlob(pin.chargedBytes);
        }
        return new Quota.Load(load.promised().plus(reserved), load.taken(), load.pinnedBytes());
    }

    /** The size of the unpinned blobs that have no origin. */
    long irreplaceableBytes() {
        return complete.blobs
                .total(flags -> (flags & (BlobSummaries.PINNED | BlobSummaries.LINKED | BlobSummaries.HAS_ORIGIN)) == 0)
                .bytes();
    }

    /** The part of {@link #irreplaceableBytes} that is not among these blobs. */
    long irreplaceableBytesBeside(Map<Digest, Long> blobs) {
        return Math.max(
                0,
                irreplaceableBytes()
                        - blobs.entrySet().stream()
                                .filter(blob -> !isPinned(blob.getKey()) && lacksOrigin(blob.getKey()))
                                .mapToLong(blob -> charge(blob.getKey(), blob.getValue()))
                                .sum());
    }

    /**
     * The blobs that may be evicted to keep {@code min_free}, oldest first.
     * A pinned blob is among them only if the daemon can download it again for
     * each of its pins. Other members' copies do not count, because those members may evict them at the same moment.
     */
    List<Quota.Candidate> lastResort() {
        Map<Digest, Pin> before = new HashMap<>(pins);
        Map<Digest, Integer> restorablePins = new HashMap<>();
        for (Pins.Pin pin : lasting.get()) {
            if (pin.owner() == PinOwner.Kind.OPERATOR || pin.owner() == PinOwner.Kind.PREFETCH) {
                pin.content().parts().stream()
                        .filter(part -> complete.find(part.digest())
                                .filter(blob -> BlobOrigins.isRestorable(part, blob))
                                .isPresent())
                        .map(NamedContent.Part::digest)
                        .distinct()
                        .forEach(digest -> restorablePins.merge(digest, 1, Integer::sum));
            }
        }
        Predicate<Digest> mayGo = digest -> {
            Pin pin = pins.get(digest);
            return pin == null
                    || (pin.equals(before.get(digest)) && pin.owners.size() == restorablePins.getOrDefault(digest, 0));
        };
        return complete.blobs
                .oldestFirst(flags -> (flags & BlobSummaries.LINKED) == 0)
                .filter(blob -> mayGo.test(blob.digest()))
                .map(blob -> candidate(blob, mayGo))
                .toList();
    }

    Quota.Candidate candidate(BlobSummaries.Row blob, Predicate<Digest> mayGo) {
        EvictionOrder.Loss loss =
                blob.has(BlobSummaries.HAS_ORIGIN) ? EvictionOrder.Loss.DOWNLOAD : EvictionOrder.Loss.CONTENT;
        return new Quota.Candidate(
                blob.digest(),
                blob.lastUse(),
                blob.sizeBytes(),
                true,
                blob.has(BlobSummaries.PINNED),
                blob.has(BlobSummaries.SUPERSEDED) ? EvictionOrder.Loss.NOTHING : loss,
                () -> complete.blobs.find(blob.digest()).equals(Optional.of(blob)),
                () -> evict(blob, mayGo));
    }

    /** Removes the store's own copy of a blob, unless it is pinned. */
    synchronized void dropUnlessPinned(Digest digest) throws IOException {
        if (!isPinned(digest) && !complete.isLinked(digest)) {
            complete.drop(digest);
        }
    }

    /** Keeps a blob that was used or pinned after it was chosen, and returns false then. */
    private synchronized boolean evict(BlobSummaries.Row blob, Predicate<Digest> mayGo) throws IOException {
        Optional<BlobSummaries.Row> now = complete.blobs.find(blob.digest());
        if (now.isPresent()) {
            if (!now.get().equals(blob) || !mayGo.test(blob.digest())) {
                return false;
            }
            complete.drop(blob.digest());
        }
        return true;
    }
}
