package ringpull.cluster.records;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.SetMultimap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/** Announces each marker while the blob that it is bound to is stored. Thread-safe. */
final class Markers implements BlobStore.Listener {
    private final BlobStore store;
    private final RecordPeers peers;
    private final Map<Digest, Digest> blobByMarker = new HashMap<>();
    private final SetMultimap<Digest, Digest> markersByBlob = HashMultimap.create(16, 1);
    private final Set<Digest> announced = new HashSet<>();

    Markers(BlobStore store, RecordPeers peers) {
        this.store = store;
        this.peers = peers;
    }

    synchronized void bind(Digest marker, Digest blob) {
        markersByBlob.remove(blobByMarker.put(marker, blob), marker);
        markersByBlob.put(blob, marker);
        update(marker);
    }

    /** Replaces all bindings. */
    synchronized void reset(Map<Digest, Digest> bindings) {
        blobByMarker.clear();
        markersByBlob.clear();
        bindings.forEach(this::bind);
        List.copyOf(announced).forEach(this::update);
    }

    synchronized int count() {
        return blobByMarker.size();
    }

    synchronized boolean isAnnounced(Digest marker) {
        return announced.contains(marker);
    }

    private void update(Digest marker) {
        Digest blob = blobByMarker.get(marker);
        boolean isOn = blob != null && store.find(blob).isPresent();
        if (isOn ? announced.add(marker) : announced.remove(marker)) {
            peers.announce(marker, isOn);
        }
    }

    @Override
    public synchronized void added(StoredBlob blob) {
        markersByBlob.get(blob.digest()).forEach(this::update);
    }

    @Override
    public synchronized void removed(Digest digest) {
        markersByBlob.get(digest).forEach(this::update);
        // A blob can have a marker's digest. Its removal has just taken the marker out of the inventory.
        if (announced.contains(digest)) {
            peers.announce(digest, true);
        }
    }
}
