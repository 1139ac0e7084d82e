package ringpull.jobs.unpack;

import java.util.Collections;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.store.BlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/**
 * Keeps each layer of an image in the store from its download until its commit. In a small store, an upper layer would otherwise evict
 * a lower one, which containerd would then download again. Thread-safe.
 */
final class LayerPins implements AutoCloseable {
    private final BlobStore store;
    private final PinOwner owner;
    private final Map<Integer, Digest> names = new ConcurrentHashMap<>();
    private final Semaphore releases = new Semaphore(0);

    LayerPins(BlobStore store) {
        this.store = store;
        owner = store.pinOwner();
    }

    /** Pins a layer, and waits for the space of lower ones if it needs that. Call it in order from the bottom. */
    void awaitPin(int layer, ContentPart blob) throws StoreFull, InterruptedException {
        while (true) {
            boolean isLowest = isEmpty();
            try {
                pin(layer, blob);
                return;
            } catch (StoreFull e) {
                if (isLowest) {
                    throw e;
                }
                releases.acquire();
            }
        }
    }

    private synchronized boolean isEmpty() {
        return names.isEmpty();
    }

    /** Replaces the layer's pin, because a private layer has another name in the store. A stored layer needs no more space. */
    synchronized void pin(int layer, ContentPart blob) throws StoreFull {
        if (blob.digest().equals(names.get(layer))) {
            return;
        }
        unpin(layer);
        try {
            owner.pin(Map.of(blob.digest(), blob.sizeBytes()));
            names.put(layer, blob.digest());
        } catch (StoreFull e) {
            if (store.summary(blob.digest()).isEmpty()) {
                throw e;
            }
        }
    }

    /** Does not wait for the disk. */
    void release(int layer) {
        unpin(layer);
        releases.release();
    }

    private void unpin(int layer) {
        Digest name = names.get(layer);
        if (name != null && Collections.frequency(names.values(), name) == 1) {
            owner.unpin(name);
        }
        names.remove(layer);
    }

    @Override
    public void close() {
        owner.close();
    }
}
