package ringpull.store;

import com.google.common.collect.Lists;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Source;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.store.BlobStore.Listener;

/**
 * The complete blobs of the store. Files, records and notifications change in one order, under this object's monitor; lookups
 * do not take it. Last-use times and sources are written to the index in batches.
 *
 * <p>A <em>linked</em> blob's file is containerd's, or a reflink of a library file. It takes no space in the store and is
 * read-only. After a start, containerd's blobs are <em>away</em> until its folder is opened: lookups miss them, but their
 * records stay. Lookups also miss the blobs that are set aside as {@link UnreadableBlobs}.
 */
final class CompleteBlobs {
    private static final FoldedLog log = FoldedLog.of(CompleteBlobs.class);

    /** How many linked files one {@link #dropRemoved} checks. */
    private static final int LINKS_PER_CHECK = 4_096;

    /** How many records {@link #saveUses} writes at a time. */
    private static final int RECORDS_PER_WRITE = 4_096;

    /** Longer media types are not remembered. */
    static final int TEXT_CHARS_MAX = 512;

    private static final int JUST_VERIFIED_MAX = 4_096;

    private final StoreLayout layout;
    private final Index index;
    private final Removals removals;
    private final InstantSource clock;
    private final BlobChanges changes = new BlobChanges();
    final BlobSummaries blobs;
    private final BlobDetails details;

    private final UnrecordedBlobs unrecorded = new UnrecordedBlobs();

    /** Blobs whose last use or sources have not been written to the index yet. */
    private final Set<Digest> unsaved = ConcurrentHashMap.newKeySet();

    /** Blobs whose files belong to containerd or a library. */
    private final Set<Digest> linked = ConcurrentHashMap.newKeySet();

    /** Linked blobs whose files are not accessible yet. None of them is in {@link #blobs}. */
    private final Map<Digest, StoredBlob> away = new ConcurrentHashMap<>();

    /** The versions that new files had when they were verified. */
    private final Map<Digest, FileVersion> justVerified;

    final UnreadableBlobs unreadable;

    /** Set when a file is found missing or unreadable. {@link StoreWatch} then checks all the others. */
    final AtomicBoolean isSuspect = new AtomicBoolean();

    /** Counts the blobs that were taken back. It rises while a blob is both stored and set aside. */
    final AtomicLong takenBack = new AtomicLong();

    /** Describes the blobs whose records are lost. */
    volatile FileBlobStore.MediaTypes types = _ -> Optional.empty();

    /** See {@link FileBlobStore#onUse}. */
    volatile Consumer<Digest> onUse = _ -> {};

    private Iterator<Digest> uncheckedLinks = Collections.emptyIterator();

    CompleteBlobs(StoreLayout layout, Index index, Removals removals, InstantSource clock, BlobSummaries known) {
        this.layout = layout;
        this.index = index;
        this.removals = removals;
        this.clock = clock;
        blobs = known;
        unreadable = new UnreadableBlobs(layout);
        justVerified = Caches.map(JUST_VERIFIED_MAX, FileVersion.JUST_VERIFIED, clock);
        details = new BlobDetails(index, known);
        known.stream(flags -> (flags & BlobSummaries.LINKED) != 0)
                .map(BlobSummaries.Row::digest)
                .forEach(digest -> {
                    if (Files.exists(layout.blob(digest))) {
                        linked.add(digest);
                    } else {
                        details.find(digest).ifPresent(blob -> away.put(digest, blob));
                        details.remove(digest);
                    }
                });
    }

    Optional<StoredBlob> find(Digest digest) {
        Optional<StoredBlob> blob = details.find(digest);
        return blob.isPresent() || !has(digest) ? blob : findOrSetAside(digest);
    }

    /** The monitor tells a record that cannot be read from a blob that has just arrived. */
    private synchronized Optional<StoredBlob> findOrSetAside(Digest digest) {
        Optional<StoredBlob> blob = details.find(digest);
        if (blob.isEmpty()) {
            setAside(digest, new IOException("its record in the index cannot be read"));
        }
        return blob;
    }

    Optional<BlobSummary> summary(Digest digest) {
        return blobs.find(digest).map(BlobSummaries.Row::summary);
    }

    boolean has(Digest digest) {
        return blobs.has(digest);
    }

    /** A blob that is stored or set aside. */
    synchronized Optional<BlobSummaries.Row> onDisk(Digest digest) {
        return blobs.find(digest).or(() -> unreadable.find(digest).map(UnreadableBlobs.Entry::blob));
    }

    Optional<StoredBlob> findOnDisk(Digest digest) {
        return find(digest).or(() -> onDisk(digest).flatMap(details::of));
    }

    /** The blobs that are not linked. */
    Amount own() {
        return blobs.total(flags -> (flags & BlobSummaries.LINKED) == 0);
    }

    /** Whether the blob's file belongs to containerd or a library. */
    boolean isLinked(Digest digest) {
        return linked.contains(digest);
    }

    boolean isAway(Digest digest) {
        return away.containsKey(digest);
    }

    List<Digest> linked() {
        return List.copyOf(linked);
    }

    /** The blobs whose files are containerd's and not accessible yet. */
    List<Digest> away() {
        return List.copyOf(away.keySet());
    }

    synchronized void listen(Listener listener) {
        changes.listen(listener);
    }

    /** Delivers queued changes. Call it with no lock held. */
    void notifyListeners() {
        changes.deliver();
    }

    Optional<BlobFile> open(Digest digest) throws IOException {
        Optional<BlobFile> file = inspect(digest);
        if (file.isPresent()) {
            noteUse(digest);
        }
        return file;
    }

    void noteUse(Digest digest) {
        onUse.accept(digest);
        if (blobs.use(digest, clock.instant())) {
            unsaved.add(digest);
        }
    }

    /** A blob whose file is lost is removed, and one whose file cannot be read is set aside. */
    Optional<BlobFile> inspect(Digest digest) throws IOException {
        StoredBlob blob = find(digest).orElse(null);
        Optional<BlobFile> file = blob == null ? Optional.empty() : tryOpen(blob.digest(), blob.sizeBytes());
        if (blob != null && file.isEmpty()) {
            isSuspect.compareAndSet(false, !isLinked(digest));
            notifyListeners();
        }
        return file;
    }

    /** Has the effects of {@link #inspect}, but reads no record. */
    void check(BlobSummaries.Row blob) {
        try (BlobFile _ = tryOpen(blob.digest(), blob.sizeBytes()).orElse(null)) {
            // Opening it is the check.
        } catch (IOException e) {
            layout.fault.report(e);
        }
    }

    private Optional<BlobFile> tryOpen(Digest digest, long sizeBytes) throws IOException {
        try {
            return openFile(digest, sizeBytes);
        } catch (IOException e) {
            if (StoreFault.isCancelled(e)) {
                throw e;
            }
            setAside(digest, e);
            return Optional.empty();
        }
    }

    /** Removes the blob if its file is lost. Reads a byte, because a file on a broken disk may still open. */
    private Optional<BlobFile> openFile(Digest digest, long sizeBytes) throws IOException {
        BlobFile file;
        try {
            file = new BlobFile(digest, sizeBytes, FileChannel.open(layout.blob(digest), StandardOpenOption.READ));
        } catch (NoSuchFileException e) {
            if (!forgetIfMissing(digest)) {
                throw e;
            }
            return Optional.empty();
        }
        boolean isUsable = false;
        try {
            long fileBytes = file.channel().size();
            if (fileBytes != sizeBytes) {
                if (drop(digest)) {
                    log.warn(
                            "removed {} from the store: its file has {} bytes instead of {}",
                            digest,
                            fileBytes,
                            sizeBytes);
                }
                return Optional.empty();
            }
            var _ = file.read(new ByteRange(0, Math.min(1, sizeBytes)));
            isUsable = true;
            return Optional.of(file);
        } finally {
            if (!isUsable) {
                file.close();
            }
        }
    }

    /** Stops serving a stored blob until {@link #takeBack}. */
    synchronized void setAside(Digest digest, IOException cause) {
        blobs.find(digest).ifPresent(blob -> {
            unreadable.add(new UnreadableBlobs.Entry(blob, cause, clock.instant()));
            blobs.remove(digest);
            justVerified.remove(digest);
            changes.removed(digest);
        });
    }

    /**
     * Repeats the read that has failed. Returns false if the blob stays set aside. If the index no longer has its record, the blob gets
     * a new one without sources. Calls must not overlap.
     */
    boolean takeBack(UnreadableBlobs.Entry entry) {
        Digest digest = entry.blob().digest();
        StoredBlob blob;
        try (BlobFile file = openFile(digest, entry.blob().sizeBytes()).orElse(null)) {
            if (file == null) {
                return true;
            }
            if (entry.cause() instanceof BlobFile.Unreadable failed) {
                var _ = file.hash(failed.bytes().upTo(file.sizeBytes()));
            }
            var _ = index.ladderPage(digest, 0);
            blob = details.of(entry.blob()).orElse(null);
            if (blob == null) {
                if (index.blob(digest).isPresent()) {
                    return false;
                }
                blob = new StoredBlob(
                        digest,
                        file.sizeBytes(),
                        types.of(file).orElse(""),
                        Set.of(),
                        entry.blob().lastUse());
            }
        } catch (IOException e) {
            return false;
        }
        synchronized (this) {
            if (unreadable.find(digest).equals(Optional.of(entry))) {
                details.add(blob, entry.blob().flags());
                takenBack.incrementAndGet();
                unreadable.remove(digest);
                unsaved.add(digest);
                changes.added(blob);
            }
        }
        return true;
    }

    /** The disk is gone, and may return without the bytes that were not synced. */
    void distrustUnsynced() {
        unrecorded.failAll(new IOException("the disk was unmounted"));
        justVerified.clear();
    }

    /** Writes the records that are in memory again, after the index was deleted. The other blobs are left to {@link #takeBack}. */
    void rewrite() throws IOException {
        unsaved.addAll(details.inMemory());
        saveUses();
        blobs.iterator().forEachRemaining(blob -> find(blob.digest()));
    }

    Optional<FileVersion> version(Digest digest) {
        try {
            return Optional.of(FileVersion.of(layout.blob(digest)));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** Records the version of a file that was just written, verified and renamed. {@link #add} follows. */
    void noteVerified(Digest digest) {
        Path file = layout.blob(digest);
        try {
            // Before Linux 6.13, a write within the same timer tick would leave both timestamps as they are.
            Instant modified = Files.getLastModifiedTime(file).toInstant();
            Files.setLastModifiedTime(file, FileTime.from(modified.minusNanos(1_000)));
            justVerified.put(digest, FileVersion.of(file));
        } catch (IOException e) {
            justVerified.remove(digest); // the first read verifies it
        }
    }

    boolean isJustVerified(Digest digest, FileVersion now) {
        return now.equals(justVerified.get(digest));
    }

    /** False if the file is there after all, because its disk has just returned. Deletes nothing but a dangling link. */
    private synchronized boolean forgetIfMissing(Digest digest) throws IOException {
        if (onDisk(digest).isEmpty()) {
            return true;
        }
        try {
            layout.disk.require();
            if (!Files.notExists(layout.blob(digest))) {
                return false;
            }
            layout.disk.require();
        } catch (IOException e) {
            layout.fault.report(e);
            throw e;
        }
        if (isLinked(digest)) {
            drop(digest);
            log.info("removed {} from the store because containerd or a library deleted it", digest);
        } else {
            removals.add(digest);
            forget(digest);
            log.warn("removed {} from the store: its file is missing", digest);
        }
        return true;
    }

    /** Whether an external string is non-empty and short enough to store. */
    static boolean isText(String text, int charsMax) {
        return !text.isEmpty() && text.length() <= charsMax;
    }

    void noteSource(Digest digest, String repository) {
        StoredBlob blob = find(digest).orElse(null);
        if (blob == null || blob.sources().contains(repository) || !isText(repository, Source.WIRE_CHARS_MAX)) {
            return;
        }
        if (details.addSource(digest, repository)) {
            unsaved.add(digest);
        }
    }

    /** Drops the blob if it is away, so that its old record cannot describe a new file. */
    synchronized void forgetAway(Digest digest) throws IOException {
        if (away.containsKey(digest)) {
            drop(digest);
            removals.beforeReuse(digest);
        }
    }

    /** Adds a blob whose file has its final name but may not be synced yet. {@link #record} follows. */
    synchronized void add(StoredBlob blob, Ladder ladder) {
        unrecorded.add(blob.digest(), ladder);
        details.add(blob, 0);
        onUse.accept(blob.digest());
        changes.added(blob);
    }

    UnrecordedBlobs unrecorded() {
        return unrecorded;
    }

    /** Whether the blob is stored, and survives a power cut. */
    synchronized boolean isRecorded(Digest digest) {
        return has(digest) && !unrecorded.has(digest);
    }

    /**
     * Opens a new blob's file for its later sync, before a mount shows it to other programs. If one of those synced it first, the kernel
     * would not report a write error to a descriptor that is opened afterwards.
     */
    synchronized void watch(Digest digest) throws IOException {
        UnrecordedBlobs.Arrived arrived = unrecorded.find(digest);
        if (arrived != null) {
            arrived.watch(layout.blob(digest));
        }
    }

    /** Syncs a new blob's file, and removes the blob if that fails. False if the file is gone. */
    boolean syncFile(Digest digest, UnrecordedBlobs.Arrived arrived) throws IOException {
        FileChannel file;
        try {
            file = FileChannel.open(layout.blob(digest), StandardOpenOption.READ);
        } catch (NoSuchFileException e) {
            return false;
        }

        try (file) {
            arrived.sync(file);
            return true;
        } catch (IOException e) {
            synchronized (this) {
                if (unrecorded.find(digest) == arrived) {
                    dropUnwritable(digest, arrived, e);
                }
            }
            notifyListeners();
            throw e;
        }
    }

    /** A mount keeps its link to the file, and would show wrong bytes once the pages have left the cache. So the file is emptied. */
    private void dropUnwritable(Digest digest, UnrecordedBlobs.Arrived arrived, IOException cause) throws IOException {
        if (arrived.isMounted()) {
            try (FileChannel file = FileChannel.open(layout.blob(digest), StandardOpenOption.WRITE)) {
                file.truncate(0);
            } catch (IOException e) {
                cause.addSuppressed(e);
            }
            log.warn("the mounts of {} have lost that file: mount them again, or delete their Pods", digest);
        }
        if (drop(digest)) {
            log.warn("removed {} from the store because it cannot be written to disk: {}", digest, cause.toString());
        }
    }

    /**
     * Writes the records of the synced files that have not been replaced since. Other blobs among the digests are written again
     * if they were added, because that source decides who may read them.
     */
    synchronized void record(Collection<Digest> digests, Map<Digest, UnrecordedBlobs.Arrived> synced)
            throws IOException {
        Map<StoredBlob, List<byte[]>> records = new HashMap<>();
        for (Digest digest : digests) {
            StoredBlob blob = find(digest).orElse(null);
            UnrecordedBlobs.Arrived arrived = unrecorded.find(digest);
            if (blob != null && arrived != null && arrived == synced.get(digest)) {
                records.put(blob, arrived.ladder().pages(0));
            } else if (blob != null && arrived == null && blob.sources().contains(StoredBlob.ADDED)) {
                records.put(blob, List.of());
            }
        }
        if (!records.isEmpty()) {
            index.complete(records);
            records.keySet().forEach(details::saved);
            records.keySet().forEach(blob -> unrecorded.remove(blob.digest()));
        }
    }

    /** A page of a complete blob's ladder; empty if it is not known. */
    Optional<byte[]> ladderPage(Digest digest, int page) throws IOException {
        UnrecordedBlobs.Arrived arrived = unrecorded.find(digest);
        return arrived == null
                ? index.ladderPage(digest, page)
                : Optional.of(arrived.ladder().pages(page).getFirst());
    }

    /** Links a verified file of containerd or a library, replacing the store's own copy. Its owner has synced it. */
    synchronized void link(StoredBlob blob, Ladder ladder, Path file) throws IOException {
        Digest digest = blob.digest();
        StoredBlob before = find(digest).orElse(null);
        unreadable.refuse(digest);
        removals.beforeReuse(digest);
        layout.publishLink(digest, file);
        away.remove(digest);
        linked.add(digest);
        if (before == null) {
            details.add(blob, BlobSummaries.LINKED);
            changes.added(blob);
        } else {
            blobs.set(digest, BlobSummaries.LINKED, true);
        }

        unrecorded.add(digest, ladder); // the periodic sync retries if the following steps fail
        layout.syncBlobFolders();
        StoredBlob record = before == null ? blob : before;
        index.complete(Map.of(record, ladder.pages(0)));
        details.saved(record);
        unrecorded.remove(digest);
    }

    /** Restores an away blob once containerd's folder is open, if containerd still has it. */
    synchronized void restore(Digest digest) throws IOException {
        StoredBlob blob = away.get(digest);
        if (blob == null) {
            return;
        }
        Path file = layout.blob(digest);
        if (Files.exists(file) && Files.size(file) == blob.sizeBytes()) {
            away.remove(digest);
            linked.add(digest);
            details.add(blob, BlobSummaries.LINKED);
            details.saved(blob);
            changes.added(blob);
        } else {
            drop(digest);
        }
    }

    /** Forgets what containerd has removed. Each call continues where the last one stopped; calls must not overlap. */
    void dropRemoved() {
        if (!uncheckedLinks.hasNext()) {
            uncheckedLinks = linked.iterator();
        }
        for (int i = 0; i < LINKS_PER_CHECK && uncheckedLinks.hasNext(); i++) {
            Digest digest = uncheckedLinks.next();
            try {
                if (Files.notExists(layout.blob(digest))) {
                    var _ = forgetIfMissing(digest);
                }
            } catch (IOException e) {
                log.warn("containerd deleted {}, but it cannot be removed from the store: {}", digest, e.toString());
            }
        }
        notifyListeners();
    }

    /** True if the blob was stored. */
    synchronized boolean drop(Digest digest) throws IOException {
        if (!has(digest) && !away.containsKey(digest) && unreadable.find(digest).isEmpty()) {
            return false;
        }
        try {
            layout.disk.require();
            Files.deleteIfExists(layout.blob(digest));
        } catch (IOException e) {
            layout.fault.report(e);
            throw e;
        }
        removals.add(digest);
        forget(digest);
        return true;
    }

    private void forget(Digest digest) {
        justVerified.remove(digest);
        away.remove(digest);
        unreadable.remove(digest);
        unrecorded.remove(digest);
        linked.remove(digest);
        if (details.remove(digest)) {
            changes.removed(digest);
        }
    }

    /** Turns the store's own file into a partial one, record first, and returns the record. Empty if there is no such file. */
    synchronized Optional<Index.PartialRecord> demote(Digest digest, BitSet damaged) throws IOException {
        StoredBlob blob = find(digest).orElse(null);
        if (blob == null || isLinked(digest)) {
            return Optional.empty();
        }
        Optional<List<byte[]>> ladder = LadderPages.read(blob.sizeBytes(), page -> index.ladderPage(digest, page));
        Index.PartialRecord record = Index.PartialRecord.without(damaged, blob, ladder.isPresent());
        try {
            index.demote(digest, record, ladder.orElse(List.of()));
            layout.unpublish(List.of(digest));
        } catch (IOException e) {
            drop(digest); // the record may already describe a partial file
            Files.deleteIfExists(layout.partial(digest));
            throw e;
        }
        forget(digest);
        return Optional.of(record);
    }

    /** Synchronized with removal, so that no ladder outlives its blob. */
    synchronized void keepLadder(VerifiedBlob verified) throws IOException {
        if (has(verified.digest()) && !unrecorded.has(verified.digest())) {
            index.ladder(verified.digest(), verified.ladder().pages(0));
        }
    }

    /** Writes last-use times and sources to the index. */
    void saveUses() throws IOException {
        for (List<Digest> digests : Lists.partition(List.copyOf(unsaved), RECORDS_PER_WRITE)) {
            saveUses(digests);
        }
    }

    private synchronized void saveUses(List<Digest> digests) throws IOException {
        List<StoredBlob> changed = new ArrayList<>();
        for (Digest digest : digests) {
            if (unrecorded.has(digest)) {
                continue; // a record would imply that the file is synced
            }
            unsaved.remove(digest);
            StoredBlob blob = find(digest).orElse(null);
            if (blob != null) {
                changed.add(blob);
            }
        }
        if (!changed.isEmpty()) {
            index.update(changed);
            changed.forEach(details::saved);
        }
    }
}
