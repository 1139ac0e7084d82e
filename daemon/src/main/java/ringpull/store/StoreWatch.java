package ringpull.store;

import com.google.common.collect.Comparators;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.Iterator;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;

/**
 * Finds faults of the store's disk, and ends them. A healthy store only has its folders checked, so an idle daemon writes nothing. After a
 * fault, the store is created again if parts of it were deleted, and a test write decides whether it works. Calls must not overlap.
 */
final class StoreWatch {
    static final Duration PERIOD = Duration.ofSeconds(2);

    private static final FoldedLog log = FoldedLog.of(StoreWatch.class);

    /** How long one check works on each list of blobs. The next one continues there. */
    private static final Duration STEP = Duration.ofSeconds(1);

    /** Read errors that last this long on a working disk are bad sectors. */
    private static final Duration LASTING = Duration.ofMinutes(10);

    private final StoreLayout layout;
    private final Index index;
    private final CompleteBlobs complete;
    private final BlobPins pins;
    private final Evictions evictions;
    private final InstantSource clock;
    private final DiskThreads.Step rewrite;

    private Iterator<BlobSummaries.Row> unchecked = Collections.emptyIterator();
    private Iterator<UnreadableBlobs.Entry> untried = Collections.emptyIterator();
    private Instant workingSince = Instant.MIN;
    private boolean wasFailing;
    private boolean mustRewrite;
    private boolean hasProbed;

    /** @param rewrite writes the records, pins and keys that are in memory to the disk again */
    StoreWatch(
            StoreLayout layout,
            Index index,
            CompleteBlobs complete,
            BlobPins pins,
            Evictions evictions,
            InstantSource clock,
            DiskThreads.Step rewrite) {
        this.layout = layout;
        this.index = index;
        this.complete = complete;
        this.pins = pins;
        this.evictions = evictions;
        this.clock = clock;
        this.rewrite = rewrite;
    }

    void check() {
        hasProbed = false;
        Optional<IOException> known = layout.fault.last();
        try {
            checkFolders();
            // A fault lasts at least one period, so the clients of a failed download do not start another.
            if (wasFailing) {
                recover();
                known.ifPresent(layout.fault::end);
            }
        } catch (IOException e) {
            layout.fault.report(e);
        }
        boolean isFailing = layout.fault.last().isPresent();
        if (isFailing && !wasFailing) {
            complete.isSuspect.set(true);
        }
        if (isFailing || wasFailing) {
            workingSince = clock.instant();
        }
        wasFailing = isFailing;

        if (!unchecked.hasNext() && complete.isSuspect.getAndSet(false)) {
            unchecked = complete.blobs.iterator();
        }
        step(unchecked, complete::check);
        if (!untried.hasNext()) {
            untried = complete.unreadable.all().iterator();
        }
        step(untried, this::retry);
        complete.notifyListeners();
    }

    private void checkFolders() throws IOException {
        try {
            layout.disk.require();
        } catch (StateDisk.Missing e) {
            mustRewrite = true;
            complete.distrustUnsynced();
            throw e;
        }
        StoreCheck.folders(layout.state());
        Optional<Path> deleted = layout.missingFolder().or(index::missingFile);
        if (deleted.isPresent()) {
            mustRewrite = true;
            if (!wasFailing) {
                throw new NoSuchFileException(deleted.get().toString());
            }
        }
    }

    private void recover() throws IOException {
        try {
            if (mustRewrite) {
                if (Files.notExists(layout.state())) {
                    Files.createDirectory(layout.state());
                }
                layout.createFolders();
                index.reopen();
                complete.isSuspect.set(true);
                rewrite.run();
                mustRewrite = false;
            }
            probe();
        } catch (IOException e) {
            if (mustRewrite || !StoreFull.isCause(e)) { // a full store works
                throw e;
            }
        }
    }

    private void probe() throws IOException {
        if (!hasProbed) {
            layout.probe();
            index.sync();
            hasProbed = true;
        }
    }

    private static <T> void step(Iterator<T> items, Consumer<T> action) {
        long endNanos = System.nanoTime() + STEP.toNanos();
        while (items.hasNext() && endNanos - System.nanoTime() > 0) {
            action.accept(items.next());
        }
    }

    private void retry(UnreadableBlobs.Entry entry) {
        Digest digest = entry.blob().digest();
        try {
            if (!complete.takeBack(entry) && layout.fault.last().isEmpty() && isExpendable(entry)) {
                probe();
                if (!complete.takeBack(entry) && complete.drop(digest)) {
                    log.warn(
                            "removed {} from the store because it cannot be read: {}",
                            digest,
                            entry.cause().toString());
                }
            }
        } catch (IOException e) {
            layout.fault.report(e);
        }
    }

    /**
     * Whether a blob that stays unreadable on a working disk may make way for a new download. The last copy of a pinned blob may not,
     * because its origin may be down, or need a URL or credentials.
     */
    private boolean isExpendable(UnreadableBlobs.Entry entry) {
        Digest digest = entry.blob().digest();
        if (entry.blob().has(BlobSummaries.HAS_ORIGIN) && !pins.isPinned(digest)) {
            return true;
        }
        return entry.cause() instanceof BlobFile.Unreadable
                && Comparators.max(entry.since(), workingSince).plus(LASTING).isBefore(clock.instant())
                && evictions.isHeldElsewhere(digest);
    }
}
