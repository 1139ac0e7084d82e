package ringpull.cluster.ring.wire;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.BiConsumer;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEvent;
import ringpull.core.blob.Digest;

/**
 * Chooses what this node announces if it has more than an inventory may list: markers, then pinned blobs, then the latest others. New
 * blobs always get a part. Other members find the rest by a search. Thread-safe.
 */
final class Announcements {
    /** At least one in this many entries is left for new blobs. */
    private static final int NEW_DIVISOR = 10;

    private final LocalBlobs store;
    private final BiConsumer<Digest, RingEvent> ring;
    private final int limit;

    /** Each is ordered oldest first. An entry is moved from the first to another only when it would be withdrawn. */
    private final SequencedSet<Digest> latest = new LinkedHashSet<>();

    private final SequencedSet<Digest> pinned = new LinkedHashSet<>();
    private final Set<Digest> markers = new HashSet<>();
    private boolean isTruncated;

    /** @param limit of the entries, including {@link Ring#UNANNOUNCED} */
    Announcements(LocalBlobs store, int limit, BiConsumer<Digest, RingEvent> ring) {
        this.store = store;
        this.limit = limit;
        this.ring = ring;
    }

    /** Announces as much of the store as fits. */
    synchronized void holdAll() {
        isTruncated = store.count() >= limit;
        for (boolean arePinned : new boolean[] {true, false}) {
            for (Digest digest : store.latest(arePinned, limit)) {
                long sizeBytes = store.sizeBytes(digest);
                if (sizeBytes >= 0) {
                    hold(digest, sizeBytes);
                }
            }
        }
        ring.accept(
                Ring.UNANNOUNCED,
                isTruncated ? new RingEvent.Held(Ring.UNANNOUNCED, 1) : new RingEvent.Dropped(Ring.UNANNOUNCED));
    }

    synchronized void hold(Digest digest, long sizeBytes) {
        forget(digest);
        while (size() + 1 >= limit && !(latest.isEmpty() && pinned.isEmpty())) {
            makeSpace();
        }
        latest.add(digest);
        ring.accept(digest, new RingEvent.Held(digest, sizeBytes));
    }

    private void makeSpace() {
        if (latest.size() <= limit / NEW_DIVISOR && !pinned.isEmpty()) {
            withdraw(pinned.removeFirst());
            return;
        }
        Digest oldest = latest.removeFirst();
        if (store.sizeBytes(oldest) < 0) {
            markers.add(oldest);
        } else if (store.isPinned(oldest)) {
            pinned.add(oldest);
        } else {
            withdraw(oldest);
        }
    }

    private void withdraw(Digest digest) {
        if (!isTruncated) {
            isTruncated = true;
            ring.accept(Ring.UNANNOUNCED, new RingEvent.Held(Ring.UNANNOUNCED, 1));
        }
        ring.accept(digest, new RingEvent.Dropped(digest));
    }

    /** @param mayRefill whether the other blobs are announced if they all fit now */
    synchronized void drop(Digest digest, boolean mayRefill) {
        if (forget(digest)) {
            ring.accept(digest, new RingEvent.Dropped(digest));
        }
        if (isTruncated && mayRefill && store.count() + markers.size() < limit - limit / NEW_DIVISOR) {
            holdAll();
        }
    }

    private boolean forget(Digest digest) {
        return latest.remove(digest) || pinned.remove(digest) || markers.remove(digest);
    }

    private int size() {
        return latest.size() + pinned.size() + markers.size();
    }
}
