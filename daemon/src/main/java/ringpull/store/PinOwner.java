package ringpull.store;

import com.google.common.math.LongMath;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.text.Quantities;

/** Holds pins, which protect blobs from eviction until they are released or the owner is closed. Thread-safe. */
public final class PinOwner implements AutoCloseable {
    private final Kind kind;
    private final BlobPins pins;
    private final Supplier<Capacity> capacity;

    /** Null unless this is the command of an ordinary user. */
    private final @Nullable UserShare share;

    /** The sizes of this owner's blobs. Guarded by the monitor of {@link #pins}, as is {@link #closed}. */
    private final Map<Digest, Long> own = new HashMap<>();

    /** The blobs that were new to the store when this owner added them. */
    final Map<Digest, BlobSummary> added = new ConcurrentHashMap<>();

    private final Queue<Runnable> afterClose = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;
    private volatile boolean willRead;

    /** Written under the monitor of {@link #pins}. */
    private volatile boolean isExempt;

    /** Guarded by the monitor of {@link BlobPins#outsideBytes}. */
    private long outsideBytes;

    /** Who holds a pin. All but a command keep theirs through {@link Pins}. */
    public enum Kind {
        /** Keeps a version for its published name, as long as the name's record says so. */
        PUBLISHER,
        OPERATOR,
        PREFETCH,
        MOUNT,
        COMMAND;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    PinOwner(Kind kind, BlobPins pins, Supplier<Capacity> capacity) {
        this(kind, pins, capacity, null);
    }

    PinOwner(Kind kind, BlobPins pins, Supplier<Capacity> capacity, @Nullable UserShare share) {
        this.share = share;
        this.kind = kind;
        this.pins = pins;
        this.capacity = capacity;
        isExempt = kind == Kind.OPERATOR || kind == Kind.PREFETCH || kind == Kind.MOUNT;
    }

    /** Exempts this owner's pins from the default quota, unless it is an ordinary user's. A configured quota still applies. */
    public void exempt() {
        if (share != null || isExempt) {
            return;
        }
        synchronized (pins) {
            own.forEach((digest, sizeBytes) -> {
                pins.add(digest, sizeBytes, kind, true);
                pins.remove(digest, kind, isExempt);
            });
            isExempt = true;
        }
    }

    /** The store's capacity for this owner, if it pins these blobs. */
    private Capacity limit(Capacity store, Map<Digest, Long> blobs) {
        return isExempt
                ? store.forExempt(pins.irreplaceableBytesBeside(blobs))
                : store.besideExempt(pins.exemptBytes());
    }

    /**
     * Pins all of these blobs or none, and reserves space for those that are not stored yet. Does nothing after {@link #close}.
     *
     * @param blobs their sizes by digest
     * @throws StoreFull if they do not fit beside the blobs that are pinned already
     */
    public void pin(Map<Digest, Long> blobs) throws StoreFull {
        if (share == null) {
            pinInStore(blobs);
        } else {
            share.pin(this, blobs);
        }
        if (willRead) {
            pins.pages.admit(blobs);
        }
    }

    /** Says that a program will soon read the blobs that this owner pins from now on. They are offered to the {@link PageBudget}. */
    public void willRead() {
        willRead = true;
    }

    void pinInStore(Map<Digest, Long> blobs) throws StoreFull {
        pins.checkCount(blobs.keySet());
        Capacity store = capacity.get();
        synchronized (pins) {
            if (closed) {
                return;
            }
            check(pins.neededBytes(blobs), limit(store, blobs));
            add(blobs);
        }
    }

    private void add(Map<Digest, Long> blobs) {
        blobs.forEach((digest, sizeBytes) -> {
            if (share == null) {
                pins.downloadedFor.remove(digest);
            }
            if (own.putIfAbsent(digest, sizeBytes) == null) {
                pins.add(digest, sizeBytes, kind, isExempt);
            }
        });
    }

    /** Pins these blobs in place of the present ones, whether they fit or not. */
    void set(Map<Digest, Long> blobs) {
        synchronized (pins) {
            own.keySet().forEach(digest -> pins.remove(digest, kind, isExempt));
            own.clear();
            add(blobs);
        }
    }

    /** Like {@link #set}, but changes nothing if they do not fit. */
    void replace(Map<Digest, Long> blobs) throws StoreFull {
        Capacity store = capacity.get();
        synchronized (pins) {
            Map<Digest, Long> kept = Map.copyOf(own);
            set(Map.of());
            try {
                check(pins.neededBytes(blobs), limit(store, blobs));
                kept = blobs;
            } finally {
                set(kept);
            }
        }
    }

    /**
     * Checks that this many more bytes could be pinned now, for content whose digests are not known yet.
     *
     * @throws StoreFull if not
     */
    public void checkSpace(long bytes) throws StoreFull {
        if (share != null) {
            share.check(bytes);
        }
        check(bytes, limit(capacity.get(), Map.of()));
    }

    private void check(long neededBytes, Capacity limit) throws StoreFull {
        synchronized (pins) {
            long pinned = pins.pinnedBytes();
            if (neededBytes == 0 || neededBytes <= limit.bytes() - pinned) {
                return;
            }
            long heldBytes = own.values().stream().mapToLong(Long::longValue).sum();
            if (isExempt
                    && limit.isSmall(LongMath.saturatedAdd(heldBytes, neededBytes))
                    && neededBytes <= limit.diskBytes() - pinned) {
                return;
            }
            long lasting = pins.lastingBytes();
            long ownBytes = Math.min(pinned - lasting, heldBytes);
            throw new StoreFull("not enough space in the store: " + size(neededBytes) + " are needed, and "
                    + (pinned == 0 ? "" : size(Math.max(0, limit.bytes() - pinned)) + " are left: ")
                    + "it can hold "
                    + size(Math.max(
                            limit.bytes(), isExempt && limit.defaultQuota().isPresent() ? pinned : 0))
                    + (ownBytes == 0 ? "" : "; this command already uses " + size(ownBytes))
                    + (pinned == ownBytes + lasting
                            ? ""
                            : "; other running commands use " + size(pinned - lasting - ownBytes))
                    + (lasting == 0
                            ? ""
                            : "; pinned content uses " + size(lasting)
                                    + " (see ringpull ls, and release some with ringpull rm or unpin"
                                    + (pins.keepsVersions() ? ", or publish with a lower --keep)" : ")"))
                    + ". To make space, " + limit.advice(LongMath.saturatedAdd(pinned, neededBytes)));
        }
    }

    private static String size(long bytes) {
        return Quantities.bytes(bytes) + (bytes < 1024 ? "" : " (" + bytes + " bytes)");
    }

    /** Counts a download under a provisional name against a user's share, or as exempt, until the result is run. */
    public Runnable charge(Digest provisional, long sizeBytes) throws StoreFull {
        if (isExempt && capacity.get().defaultQuota().isPresent()) {
            pinInStore(Map.of(provisional, sizeBytes));
            return () -> unpin(provisional);
        }
        return share == null ? () -> {} : share.charge(this, provisional, sizeBytes);
    }

    /** Whether the blob was new to the store when this owner added it. */
    public boolean hasAdded(Digest digest) {
        return added.containsKey(digest);
    }

    public boolean isClosed() {
        return closed;
    }

    public boolean isOfUser() {
        return share != null;
    }

    /** See {@link BlobStore#reserveOutside}. */
    void reserveOutside(long bytes) throws StoreFull {
        synchronized (pins.outsideBytes) {
            releaseOutside();
            if (bytes > 0 && !closed) {
                Capacity store = capacity.get();
                if (isExempt && store.exceedsDefaultQuota(store.pinnedBytes())) {
                    check(bytes, limit(store, Map.of())); // unpacked files must leave space for the Pod's image too
                }
                store.checkDisk(bytes);
                pins.outsideBytes.addAndGet(bytes);
                outsideBytes = bytes;
            }
        }
    }

    private void releaseOutside() {
        synchronized (pins.outsideBytes) {
            pins.outsideBytes.addAndGet(-outsideBytes);
            outsideBytes = 0;
        }
    }

    /** The sizes of the blobs that this owner has pinned. */
    public Map<Digest, Long> pinned() {
        synchronized (pins) {
            return Map.copyOf(own);
        }
    }

    /** How many more bytes can be pinned now. */
    public long availableBytes() {
        return share != null
                ? share.availableBytes()
                : limit(capacity.get(), Map.of()).availableBytes();
    }

    /** Releases this owner's pin of a blob, if it has one. */
    public void unpin(Digest digest) {
        synchronized (pins) {
            if (own.remove(digest) != null) {
                pins.remove(digest, kind, isExempt);
            }
        }
    }

    /** Runs a task once, when this owner has released its pins. */
    public void afterClose(Runnable task) {
        afterClose.add(task);
        if (closed) {
            close();
        }
    }

    /** Releases all pins of this owner. */
    @Override
    public void close() {
        synchronized (pins) {
            closed = true;
            if (kind == Kind.MOUNT) {
                own.keySet().forEach(pins::noteUse); // the daemon does not see reads from a mount
            }
            set(Map.of());
        }
        if (kind == Kind.COMMAND) {
            releaseOutside();
        }
        for (Runnable task = afterClose.poll(); task != null; task = afterClose.poll()) {
            task.run();
        }
    }
}
