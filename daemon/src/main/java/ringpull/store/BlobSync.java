package ringpull.store;

import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;
import ringpull.host.os.Disk;

/** Makes the store's changes durable, in batches: first the files of new blobs, then their folders, then their records. Thread-safe. */
final class BlobSync implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(BlobSync.class);

    /** A slow disk must not block the shutdown. */
    private static final Duration SYNC_ALL_MAX = Duration.ofSeconds(10);

    /** Files up to this size are written together. For a larger one, a journal commit of its own costs comparatively little. */
    private static final long SMALL_BYTES_MAX = 8 << 20;

    /** Limit on the files that stay open for one mount. */
    private static final int WATCHED_MAX = 1_024;

    private final StoreLayout layout;
    private final CompleteBlobs complete;
    private final UnrecordedBlobs unrecorded;
    private final Removals removals;

    /** Downloads need the store's other disk threads, and must not wait for the long syncs of commands. */
    private final DiskThreads disk = new DiskThreads();

    BlobSync(StoreLayout layout, CompleteBlobs complete, Removals removals) {
        this.layout = layout;
        this.complete = complete;
        this.unrecorded = complete.unrecorded();
        this.removals = removals;
    }

    /** See {@link FileBlobStore#sync}. Runs on a disk thread, because an interrupted sync would count as a disk failure. */
    void sync(Collection<Digest> digests) throws IOException {
        try {
            disk.run(() -> record(digests, () -> true));
        } catch (IOException e) {
            layout.fault.report(e);
            throw e;
        }
        for (Digest digest : digests) {
            if (!complete.isRecorded(digest)) {
                throw new IOException(
                        digest + " is no longer in the store: it was evicted, or a disk error damaged it");
            }
        }
    }

    /** Prepares blobs for a mount that does not wait for their sync. If there are very many new ones, the smallest are synced now. */
    void watch(Collection<Digest> digests) throws IOException {
        List<Digest> largestFirst = digests.stream()
                .filter(unrecorded::has)
                .flatMap(digest -> complete.summary(digest).stream())
                .sorted(Comparator.comparingLong(BlobSummary::sizeBytes).reversed())
                .map(BlobSummary::digest)
                .toList();
        int watched = Math.min(largestFirst.size(), WATCHED_MAX);
        if (watched < largestFirst.size()) {
            sync(largestFirst.subList(watched, largestFirst.size()));
        }
        for (Digest digest : largestFirst.subList(0, watched)) {
            complete.watch(digest);
        }
    }

    /** Syncs the removals, and the new blobs that have waited for a full period. */
    void syncDue() {
        trySync(unrecorded.due(), () -> true);
    }

    /** Syncs all changes, within a time limit. False if a new blob is still not recorded. */
    boolean syncAll() {
        long end = System.nanoTime() + SYNC_ALL_MAX.toNanos();
        trySync(unrecorded.list(), () -> end - System.nanoTime() > 0);
        if (end - System.nanoTime() <= 0) {
            log.info("the disk is slow: new blobs that were not indexed will be verified again at the next start");
        }
        return unrecorded.list().isEmpty();
    }

    /** Like {@link #sync}, but only logs a failure. */
    void trySync(Digest digest) throws IOException {
        disk.run(() -> trySync(List.of(digest), () -> true));
    }

    private void trySync(List<Digest> digests, BooleanSupplier hasTime) {
        List<DiskThreads.Step> steps = List.of(() -> record(digests, hasTime), removals::sync, complete::saveUses);
        for (DiskThreads.Step step : steps) {
            try {
                step.run();
            } catch (IOException e) {
                layout.fault.report(e);
                log.warn("cannot sync the store to disk: {}", e.toString());
            }
        }
    }

    /** A blob whose file fails is removed, and the others are still recorded. */
    private void record(Collection<Digest> digests, BooleanSupplier hasTime) throws IOException {
        for (Digest digest : digests) {
            if (unrecorded.has(digest) && isSmall(digest) && hasTime.getAsBoolean()) {
                Disk.startWriteback(layout.blob(digest));
            }
        }

        Map<Digest, UnrecordedBlobs.Arrived> synced = new HashMap<>();
        IOException failure = null;
        for (Digest digest : digests) {
            UnrecordedBlobs.Arrived arrived = unrecorded.find(digest);
            try {
                if (arrived != null && hasTime.getAsBoolean() && complete.syncFile(digest, arrived)) {
                    synced.put(digest, arrived);
                }
            } catch (IOException e) {
                failure = new IOException("cannot write " + digest + " to disk: " + e.getMessage(), e);
            }
        }

        if (!synced.isEmpty()) {
            layout.syncBlobFolders();
        }
        complete.record(digests, synced);
        if (failure != null) {
            throw failure;
        }
    }

    private boolean isSmall(Digest digest) {
        return complete.summary(digest)
                .filter(blob -> blob.sizeBytes() <= SMALL_BYTES_MAX)
                .isPresent();
    }

    @Override
    public void close() {
        disk.close();
        unrecorded.unwatchAll();
    }
}
