package ringpull.store;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.v1.StoredName;

/** The pins that outlast a command and a restart. Each keeps one version of a name for one owner. Thread-safe. */
public final class Pins {
    private final NameFolder folder;
    private final Names names;
    private final BlobPins blobs;
    private final BlobSync sync;
    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private final Supplier<Capacity> capacity;
    private final Map<String, Held> held = new ConcurrentHashMap<>();

    private volatile BiConsumer<Digest, Long> mounted = (_, _) -> {};

    /** @param key distinguishes the pins of one owner: the content's id, a {@code [prefetch]} entry, or a mount point */
    public record Pin(PinOwner.Kind owner, String key, NamedContent content, Optional<Unpack> unpack) {
        public Pin(PinOwner.Kind owner, String key, NamedContent content) {
            this(owner, key, content, Optional.empty());
        }

        /** The sizes of its blobs by digest, without the empty ones. */
        public Map<Digest, Long> sizes() {
            return Pins.sizes(content);
        }

        private String id() {
            return Pins.id(owner, key);
        }

        private Pin with(Optional<Unpack> wish) {
            return new Pin(owner, key, content, wish);
        }
    }

    /**
     * The wish that a pinned image stays unpacked on this node. A pin that replaces another inherits it.
     *
     * @param version differs from the pin's while a {@code [prefetch]} entry downloads its next version
     * @param granted the digests whose private copies may be read. The pin's parts prove no right, because a manifest can name any blob
     */
    public record Unpack(String version, Set<Digest> granted) {
        public Unpack {
            granted = Set.copyOf(granted);
        }
    }

    private record Held(Pin pin, PinOwner blobs) {}

    /** Is told of each pin that is set, changed or released, under the lock of all pins. */
    public interface Listener {
        void changed(Pin pin, boolean isReleased);
    }

    /** Restores the stored pins, even if they no longer fit. */
    Pins(NameFolder folder, Names names, BlobPins blobs, BlobSync sync, Supplier<Capacity> capacity)
            throws IOException {
        this.folder = folder;
        this.names = names;
        this.blobs = blobs;
        this.sync = sync;
        this.capacity = capacity;
        for (Pin pin : folder.readAll(stored -> new Pin(
                PinOwner.Kind.valueOf(stored.getOwner()), stored.getKey(), folder.decode(stored), wish(stored)))) {
            PinOwner owner = new PinOwner(pin.owner, blobs, capacity);
            owner.set(sizes(pin.content));
            held.put(pin.id(), new Held(pin, owner));
            if (pin.owner == PinOwner.Kind.MOUNT) {
                blobs.pages.restore(pin.sizes());
            }
        }
        blobs.follow(this::all);
    }

    private static String id(PinOwner.Kind owner, String key) {
        return owner.name() + " " + key;
    }

    private static Optional<Unpack> wish(StoredName stored) {
        Set<Digest> granted = stored.getUnpack().getGrantedList().stream()
                .flatMap(text -> Digest.tryParse(text).stream())
                .collect(Collectors.toSet());
        return stored.hasUnpack()
                ? Optional.of(new Unpack(stored.getUnpack().getVersion(), granted))
                : Optional.empty();
    }

    private void save(Pin pin) throws IOException {
        StoredName.Builder stored =
                NameFolder.encode(pin.content).setOwner(pin.owner.name()).setKey(pin.key);
        pin.unpack.ifPresent(wish -> stored.setUnpack(StoredName.Unpack.newBuilder()
                .setVersion(wish.version)
                .addAllGranted(wish.granted.stream().map(Digest::toString).toList())));
        folder.write(pin.id(), stored.build());
    }

    private static Map<Digest, Long> sizes(NamedContent content) {
        Map<Digest, Long> sizes = new HashMap<>();
        content.parts().stream()
                .filter(part -> part.sizeBytes() > 0)
                .forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        return sizes;
    }

    /**
     * Pins content in place of what this owner had under this key, and reserves space for its missing blobs. Returns when the
     * stored blobs and then the pin are on disk. After a failure, the earlier pin stays.
     *
     * @throws StoreFull if the missing blobs do not fit beside the other pins
     */
    public void pin(PinOwner.Kind owner, String key, NamedContent content) throws StoreFull, IOException {
        pin(owner, key, content, sync::sync);
    }

    /**
     * Like {@link #pin} for a mount, but leaves the blobs to the periodic sync. A power cut or a write error may lose them until
     * {@link #syncedBlobs} has listed them.
     */
    public void pinAndSyncLater(String point, NamedContent content) throws StoreFull, IOException {
        pin(PinOwner.Kind.MOUNT, point, content, sync::watch);
    }

    private interface BeforeWrite {
        void run(Set<Digest> stored) throws IOException;
    }

    private void pin(PinOwner.Kind owner, String key, NamedContent content, BeforeWrite beforeWrite)
            throws StoreFull, IOException {
        Pin pin = new Pin(owner, key, names.asStored(content));
        Map<Digest, Long> stored = sizes(pin.content.with(pin.content.parts().stream()
                .filter(part -> !names.isMissing(part))
                .toList()));
        // The sync may take long, so it does not hold the lock that other pins need.
        try (PinOwner syncing = new PinOwner(PinOwner.Kind.COMMAND, blobs, capacity)) {
            syncing.set(stored);
            beforeWrite.run(stored.keySet());
            write(pin, content);
        }
    }

    /** Syncs the stored blobs of a pin, and returns them. */
    public List<Digest> syncedBlobs(Pin pin) throws IOException {
        List<Digest> stored = pin.content.parts().stream()
                .flatMap(part -> names.stored(part).stream())
                .map(BlobSummary::digest)
                .toList();
        sync.sync(stored);
        return stored;
    }

    public Optional<Pin> find(PinOwner.Kind owner, String key) {
        return Optional.ofNullable(held.get(id(owner, key))).map(Held::pin);
    }

    private synchronized void write(Pin next, NamedContent content) throws StoreFull, IOException {
        Held before = held.get(next.id());
        Pin pin = before == null ? next : next.with(before.pin.unpack);
        PinOwner holder = before == null ? new PinOwner(pin.owner, blobs, capacity) : before.blobs;
        holder.replace(sizes(pin.content));
        // Prefetching repeats its pins periodically. A command writes its pin again, because the last sync may have
        // failed.
        if (before != null
                && pin.owner == PinOwner.Kind.PREFETCH
                && before.pin.content.id().equals(content.id())
                && before.pin.content.parts().equals(pin.content.parts())) {
            tell(before.pin, false);
            return;
        }
        try {
            save(pin);
        } catch (IOException e) {
            holder.set(before == null ? Map.of() : sizes(before.pin.content));
            if (before == null) {
                folder.delete(pin.id()); // the file is there if only the sync of the folder has failed
            }
            throw e;
        }
        held.put(pin.id(), new Held(pin, holder));
        tell(pin, false);
        if (pin.owner == PinOwner.Kind.OPERATOR || pin.owner == PinOwner.Kind.PUBLISHER) {
            names.changes.incrementAndGet();
        }
        if (before == null && pin.owner == PinOwner.Kind.MOUNT) {
            sizes(pin.content).forEach(mounted);
        }
        names.record(content);
    }

    /** Sets or clears the wish of a pin, durably. Returns false if there is no such pin. */
    public synchronized boolean setUnpack(PinOwner.Kind owner, String key, Optional<Unpack> wish) throws IOException {
        Held now = held.get(id(owner, key));
        if (now != null && !now.pin.unpack.equals(wish)) {
            Pin pin = now.pin.with(wish);
            save(pin);
            held.put(pin.id(), new Held(pin, now.blobs));
            tell(pin, false);
        }
        return now != null;
    }

    /** Sets the listener that receives each blob of a new mount, with its size. It must return quickly. */
    public void onMount(BiConsumer<Digest, Long> listener) {
        mounted = listener;
    }

    /** Reserves space for the missing blobs of a pin. False if they do not fit, or the pin is gone. */
    public synchronized boolean reserve(Pin pin) {
        Held now = held.get(pin.id());
        try {
            if (now != null) {
                now.blobs.replace(sizes(now.pin.content));
            }
            return now != null;
        } catch (StoreFull e) {
            return false;
        }
    }

    /** Releases a pin, durably. Its blobs stay until they are evicted. */
    public synchronized void release(Pin pin) throws IOException {
        folder.delete(pin.id());
        folder.sync();
        Held released = held.remove(pin.id());
        if (released != null) {
            tell(released.pin, true);
            released.blobs.close();
        }
    }

    /** Adds a listener, and tells it of the present pins. */
    public synchronized void listen(Listener listener) {
        listeners.add(listener);
        all().forEach(pin -> listener.changed(pin, false));
    }

    /** Tells the listeners of all pins again, after their blobs have returned. */
    synchronized void tellAll() {
        all().forEach(pin -> tell(pin, false));
    }

    /** Writes all pins and their names again, after their folders were deleted. */
    synchronized void rewrite() throws IOException {
        for (Pin pin : all()) {
            save(pin);
            names.record(pin.content);
        }
    }

    private void tell(Pin pin, boolean isReleased) {
        listeners.forEach(listener -> listener.changed(pin, isReleased));
    }

    public List<Pin> all() {
        return held.values().stream().map(Held::pin).toList();
    }

    public List<Pin> of(PinOwner.Kind owner) {
        return all().stream().filter(pin -> pin.owner == owner).toList();
    }

    /** The space that these pins take or reserve. A blob counts once, however many pins it has. */
    public long pinnedBytes() {
        return blobs.lastingBytes();
    }

    /** Whether a running command has pinned the blob. */
    public boolean isInUse(Digest digest) {
        return blobs.isPinnedBy(digest, PinOwner.Kind.COMMAND);
    }
}
