package ringpull.store;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;

/**
 * The blobs that must not be evicted, whether they are stored yet or not. A blob is pinned while at least one {@link PinOwner} holds
 * it. Pins are kept in memory. Changes and evictions take this object's monitor, before that of {@link CompleteBlobs}.
 */
final class BlobPins {
    private final CompleteBlobs complete;
    private final Map<Digest, Pin> pins = new ConcurrentHashMap<>();

    private long pinnedBytes;

    /** @param chargedBytes the space that the blob needs in the store */
    private record Pin(long chargedBytes, int owners) {}

    BlobPins(CompleteBlobs complete) {
        this.complete = complete;
    }

    boolean isPinned(Digest digest) {
        return pins.containsKey(digest);
    }

    synchronized long pinnedBytes() {
        return pinnedBytes;
    }

    /** The space that pinning these blobs would add. It is 0 if all are stored, because nothing has to be downloaded then. */
    long neededBytes(Map<Digest, Long> blobs) {
        if (blobs.keySet().stream().allMatch(digest -> complete.find(digest).isPresent())) {
            return 0;
        }
        return blobs.entrySet().stream()
                .filter(blob -> !isPinned(blob.getKey()))
                .mapToLong(blob -> charge(blob.getKey(), blob.getValue()))
                .sum();
    }

    /** Files of containerd and of libraries take no space in the store. */
    private long charge(Digest digest, long sizeBytes) {
        return complete.isLinked(digest) ? 0 : sizeBytes;
    }

    synchronized void add(Digest digest, long sizeBytes) {
        Pin pin = pins.get(digest);
        if (pin == null) {
            pin = new Pin(charge(digest, sizeBytes), 0);
            pinnedBytes += pin.chargedBytes;
        }
        pins.put(digest, new Pin(pin.chargedBytes, pin.owners + 1));
    }

    synchronized void remove(Digest digest) {
        Pin pin = pins.get(digest);
        if (pin != null && pin.owners > 1) {
            pins.put(digest, new Pin(pin.chargedBytes, pin.owners - 1));
        } else if (pin != null) {
            pins.remove(digest);
            pinnedBytes -= pin.chargedBytes;
        }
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
        long reservedBytes = pins.entrySet().stream()
                .filter(pin -> !begun.contains(pin.getKey())
                        && complete.find(pin.getKey()).isEmpty())
                .mapToLong(pin -> pin.getValue().chargedBytes)
                .sum();
        return new Quota.Load(load.promisedBytes() + reservedBytes, load.takenBytes());
    }

    /** The complete blobs that may be evicted. */
    Stream<Quota.Candidate> evictable() {
        return complete.list().stream()
                .filter(blob -> !complete.isLinked(blob.digest()) && !isPinned(blob.digest()))
                .map(blob -> new Quota.Candidate(blob.lastUse(), blob.sizeBytes(), true, () -> evict(blob)));
    }

    /** Keeps a blob that was used or pinned after it was chosen, and returns false then. */
    private synchronized boolean evict(StoredBlob blob) throws IOException {
        Optional<StoredBlob> now = complete.find(blob.digest());
        if (now.isPresent()) {
            if (!now.get().lastUse().equals(blob.lastUse()) || isPinned(blob.digest())) {
                return false;
            }
            complete.drop(blob.digest());
        }
        return true;
    }
}
