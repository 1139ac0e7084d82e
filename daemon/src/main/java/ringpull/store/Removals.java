package ringpull.store;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;

/**
 * The blobs whose removal may not be on disk yet. Thread-safe.
 *
 * <p>A record names its file only by the digest, so a record that a power cut brings back would describe any newer file of that
 * digest. Therefore <b>no file gets a digest's name until the removal of the previous one is durable</b>. Removals are synced
 * together in the background, so neither an eviction nor a download normally waits for that.
 */
final class Removals {
    private static final FoldedLog log = FoldedLog.of(Removals.class);

    private final StoreLayout layout;
    private final Index index;

    /** Each value identifies one removal, because a digest may be removed again during a sync. */
    private final Map<Digest, Object> unsynced = new ConcurrentHashMap<>();

    Removals(StoreLayout layout, Index index) {
        this.layout = layout;
        this.index = index;
    }

    /** Removes the record of a file that has been deleted. The file goes first, because the index needs free space for any change. */
    void add(Digest digest) {
        try {
            index.remove(digest);
        } catch (IOException e) {
            layout.fault.report(e);
            log.warn("cannot remove {} from the index yet: {}", digest, e.toString());
        }
        unsynced.put(digest, new Object());
    }

    boolean isPending(Digest digest) {
        return unsynced.containsKey(digest);
    }

    /** Must be called before a file gets this digest's name. */
    void beforeReuse(Digest digest) throws IOException {
        if (isPending(digest)) {
            sync();
        }
    }

    /** Makes all removals durable. */
    synchronized void sync() throws IOException {
        Map<Digest, Object> due = Map.copyOf(unsynced);
        if (!due.isEmpty()) {
            layout.syncPartialFolders();
            layout.syncBlobFolders();
            index.purge(due.keySet());
            due.forEach(unsynced::remove);
        }
    }
}
