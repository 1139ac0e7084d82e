package ringpull.store;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Source;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.FoldedLog;
import ringpull.host.os.Disk;

/**
 * The files of partial blobs and their reserved space. Other blobs are evicted if a new one does not fit.
 *
 * <p>If downloads took their space as the bytes arrived, several could start on the same free space, and all fail near their ends. So
 * {@link #open} admits one at a time. It counts every partial file with its final size, evicts the victims that {@link Quota} chooses,
 * and preallocates the file where the file system can. Victims that the new file need not wait for are evicted in the background.
 *
 * <p>A digest has at most one partial file, which is either open for one download or <em>idle</em>. An idle file remains from an
 * interrupted download, from before a restart, or from a complete blob with damaged chunks ({@link #demote}). It can be resumed, and it
 * can be evicted unless it is pinned. A file is removed from here when its blob is completed or dropped.
 *
 * <p>Resuming replaces the {@link PartialFile} with a new object. A thread that has listed an idle file can therefore tell by its
 * identity whether a download has used it since ({@link #isUntouched}).
 *
 * <p>Thread-safe, with two locks. {@code admission} is taken first, and is held from the calculation of space to the allocation,
 * including the wait for the disk. {@code lock} guards the sums and is not held during that wait, so reading the usage or completing a
 * download does not queue behind an admission. A completed blob moves to {@link CompleteBlobs} under {@code lock}, so the sums count it
 * exactly once. See docs/design/membership.md#eviction.
 */
final class PartialFiles {
    private static final FoldedLog log = FoldedLog.of(PartialFiles.class);

    private final StoreLayout layout;
    private final Index index;
    private final Removals removals;
    private final Quota quota;
    private final CompleteBlobs complete;
    private final BlobPins pins;
    private final DiskThreads disk;
    private final InstantSource clock;
    final ChunkBuffers buffers = new ChunkBuffers();

    /** Serializes reservations, from the space calculation to the allocation. Taken before {@link #lock}. */
    private final Object admission = new Object();

    /** Guards sums over all blobs. */
    private final Object lock = new Object();

    private final Map<Digest, PartialFile> files = new ConcurrentHashMap<>();

    private boolean closed;
    private volatile boolean evictedLately;

    /** @param known the partial files that the index recorded before the restart */
    PartialFiles(
            StoreLayout layout,
            Index index,
            Removals removals,
            Quota quota,
            CompleteBlobs complete,
            BlobPins pins,
            DiskThreads disk,
            InstantSource clock,
            Map<Digest, Index.PartialRecord> known) {
        this.layout = layout;
        this.index = index;
        this.removals = removals;
        this.quota = quota;
        this.complete = complete;
        this.pins = pins;
        this.disk = disk;
        this.clock = clock;
        known.forEach((digest, record) -> files.put(digest, file(digest, record, true)));
    }

    /** @param recorded whether {@code known} is already stored in the index */
    private PartialFile file(Digest digest, Index.PartialRecord known, boolean recorded) {
        PartialProgress progress = new PartialProgress(digest, known, recorded, index, clock);
        return new PartialFile(digest, known.sizeBytes(), layout.partial(digest), progress, disk);
    }

    PageBudget pages() {
        return pins.pages;
    }

    Optional<PartialFile> find(Digest digest) {
        return Optional.ofNullable(files.get(digest));
    }

    Collection<PartialFile> list() {
        return List.copyOf(files.values());
    }

    /** Resumes the file of an earlier attempt, or reserves space and creates one. */
    PartialFile open(Digest digest, long sizeBytes) throws StoreFull, IOException {
        try {
            layout.disk.require();
            return admit(digest, sizeBytes);
        } catch (IOException e) {
            throw reported(e);
        }
    }

    /** Reports a failed call to the disk, and returns it. */
    IOException reported(IOException failure) {
        layout.fault.report(failure);
        return failure;
    }

    private PartialFile admit(Digest digest, long sizeBytes) throws StoreFull, IOException {
        if (removals.isPending(digest)) {
            disk.run(removals::sync); // before the lock, which all new downloads need
        }
        synchronized (admission) {
            PartialFile idle = idle(digest);
            if (idle != null && idle.sizeBytes() == sizeBytes && idle.isIntact()) {
                return resume(idle);
            }
            if (idle != null) {
                disk.run(() -> drop(idle));
            }
            try {
                return create(digest, sizeBytes);
            } catch (StoreFull e) {
                // An evicted file keeps its space while it is open, and other programs write to the disk too. Retry
                // with current figures, which may evict more.
                return create(digest, sizeBytes);
            }
        }
    }

    /** Opens a file that was idle when it was listed. Returns empty if it has since been opened or dropped. */
    Optional<PartialFile> openUntouched(PartialFile seen) throws IOException {
        synchronized (admission) {
            return isUntouched(seen) ? Optional.of(resume(seen)) : Optional.empty();
        }
    }

    /** Whether no thread has opened, completed or removed a file since it was listed as idle. */
    boolean isUntouched(PartialFile seen) {
        synchronized (admission) {
            synchronized (lock) {
                return !closed && files.get(seen.digest()) == seen && seen.isIdle();
            }
        }
    }

    /** Completes a file that was idle when it was listed. False if another thread has opened it since. */
    boolean completeUntouched(PartialFile seen, VerifiedBlob verified, String mediaType) throws IOException {
        synchronized (admission) {
            Optional<PartialFile> mine = openUntouched(seen);
            if (mine.isPresent()) {
                new ArrivingBlob(mine.get(), this, disk).complete(verified, mediaType, "");
            }
            return mine.isPresent();
        }
    }

    /**
     * Completes a whole file that was received under a temporary digest, replacing an idle file of its real one.
     *
     * @throws BeingReceived if a download has that file open
     */
    void completeRenamed(PartialFile standIn, VerifiedBlob verified, String mediaType) throws IOException {
        Digest digest = verified.digest();
        synchronized (admission) {
            PartialFile idle = idle(digest);
            if (idle != null) {
                drop(idle);
            }
            removals.beforeReuse(digest);
            layout.rename(standIn.digest(), digest);
            PartialFile named = file(digest, Index.PartialRecord.whole(standIn.sizeBytes(), clock.instant()), false);
            files.put(digest, named);
            Optional<PartialFile> mine = openUntouched(named);
            if (mine.isPresent()) {
                mine.get().succeed(standIn);
                new ArrivingBlob(mine.get(), this, disk).complete(verified, mediaType, "");
            }
        }
    }

    /** Returns when the blob is not being received, or after the timeout. */
    void awaitDownload(Digest digest, Duration timeout) throws InterruptedIOException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        synchronized (lock) {
            try {
                while (find(digest).filter(file -> !file.isIdle()).isPresent()
                        && deadlineNanos - System.nanoTime() > 0) {
                    TimeUnit.NANOSECONDS.timedWait(lock, deadlineNanos - System.nanoTime());
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while this node was downloading the same content");
            }
        }
    }

    private @Nullable PartialFile idle(Digest digest) throws IOException {
        synchronized (lock) {
            if (closed) {
                throw new IOException("the store is closed");
            }
            if (complete.has(digest)) {
                throw new AlreadyComplete(digest);
            }
            complete.unreadable.refuse(digest);
            PartialFile file = files.get(digest);
            if (file != null && !file.isIdle()) {
                throw new BeingReceived(digest);
            }
            return file;
        }
    }

    private PartialFile resume(PartialFile idle) throws IOException {
        Index.PartialRecord known = idle.record();
        PartialFile file = file(idle.digest(), known, true);
        file.begin(known.allocated(), disk.call(() -> HashedChunks.read(index, idle.digest(), known)));
        files.put(idle.digest(), file);
        return file;
    }

    private PartialFile create(Digest digest, long sizeBytes) throws StoreFull, IOException {
        PartialFile file =
                file(digest, new Index.PartialRecord(sizeBytes, false, new BitSet(), 0, clock.instant()), false);
        UserShare.checkSize(pins, digest, sizeBytes);
        boolean isForUser = pins.downloadedFor.containsKey(digest);
        Evictions evictions = quota.evictions();
        EvictionQueue replacements;
        Quota.Victims victims;
        Quota.Victims forFile;
        synchronized (lock) {
            Quota.Load load = pins.loadFor(digest, load(), files.keySet());
            List<Quota.Candidate> idle = candidates(_ -> true);
            Capacity capacity = quota.forBlobs(load);
            EvictionQueue queue = quota.queueFor(digest, capacity);
            replacements = quota.replacements(queue, capacity, load);
            List<Quota.Candidate> forBytes = quota.victims(digest, sizeBytes, capacity, load, queue, idle);
            victims = Quota.Victims.of(forBytes, sizeBytes);
            forFile = Quota.Victims.of(
                    quota.victimsForFile(load, forBytes, isForUser ? queue : evictions.replaceable, idle), 1);
            victims.later().addAll(forFile.later());
            files.put(digest, file);
        }
        boolean begun = false;
        try {
            Disk.Allocation allocation = disk.call(() -> {
                evict(forFile.first());
                evictions.evictFor(
                        sizeBytes,
                        victims.first(),
                        bytes -> replacements.choose(new Amount(0, bytes), candidates(other -> other != file)));
                noteEviction(victims.first());
                removals.beforeReuse(digest);
                return Disk.create(layout.partial(digest), sizeBytes);
            });
            if (allocation == Disk.Allocation.FULL) {
                throw quota.refused(digest.toString(), sizeBytes);
            }
            file.begin(allocation == Disk.Allocation.ALLOCATED, HashedChunks.none());
            begun = true;
            return file;
        } finally {
            complete.notifyListeners();
            if (!begun) {
                drop(file);
            }
            if (!victims.later().isEmpty()) {
                disk.execute(() -> evictLater(victims.later()));
            }
        }
    }

    /** Evicts blobs because other programs filled the disk; pinned ones only if no other is left. Runs on a disk thread. */
    void makeRoom() throws IOException {
        if (evictedLately) {
            evictedLately = false; // the file system may not have counted the freed space yet
            return;
        }
        Quota.Victims victims;
        synchronized (admission) {
            synchronized (lock) {
                List<Quota.Candidate> excess = quota.excess(load(), candidates(_ -> true));
                victims = Quota.Victims.of(excess.isEmpty() ? quota.overMinFree(load(), pins::lastResort) : excess, 0);
            }
            evict(victims.first());
        }
        evictLater(victims.later());
    }

    /** Evicts unpinned blobs until the store is within its limit. */
    void evictExcess() throws IOException {
        synchronized (admission) {
            List<Quota.Candidate> victims;
            synchronized (lock) {
                victims = quota.excess(load(), candidates(_ -> true));
            }
            if (!victims.isEmpty()) {
                disk.run(() -> evict(victims));
            }
        }
        complete.notifyListeners();
    }

    private void evict(List<Quota.Candidate> victims) {
        quota.evictions().evict(victims);
        noteEviction(victims);
    }

    private void noteEviction(List<Quota.Candidate> victims) {
        if (!victims.isEmpty()) {
            evictedLately = true;
        }
    }

    private void evictLater(List<Quota.Candidate> victims) {
        evict(victims);
        complete.notifyListeners();
    }

    private Quota.Load load() {
        Amount own = complete.own();
        long promisedBytes = own.bytes();
        long takenBytes = promisedBytes;
        for (PartialFile file : files.values()) {
            promisedBytes += file.sizeBytes();
            takenBytes += file.takenBytes();
        }
        long blobs = own.blobs() + files.size();
        return new Quota.Load(new Amount(blobs, promisedBytes), new Amount(blobs, takenBytes), pins.recentBytes());
    }

    /** @param partials selects the partial files to consider */
    private List<Quota.Candidate> candidates(Predicate<PartialFile> partials) {
        return files.values().stream()
                .filter(partials)
                .filter(this::isEvictable)
                .map(idle -> new Quota.Candidate(
                        idle.digest(),
                        idle.progress().lastUse(),
                        idle.sizeBytes(),
                        false,
                        false,
                        EvictionOrder.Loss.DOWNLOAD,
                        () -> isEvictable(idle),
                        () -> {
                            drop(idle);
                            return true;
                        }))
                .toList();
    }

    private boolean isEvictable(PartialFile file) {
        return file.isIdle() && files.get(file.digest()) == file && !pins.isPinned(file.digest());
    }

    Capacity capacity() {
        synchronized (lock) {
            Quota.Load load = load();
            load = new Quota.Load(load.promised(), load.taken(), pins.pinnedBytes());
            try {
                return quota.forPins(load);
            } catch (IOException e) {
                log.warn("cannot read the free space of the file system: {}", e.toString());
                return new Capacity(
                        Long.MAX_VALUE, load.promised().bytes(), 0, 0, load.pinnedBytes(), Optional.empty(), false);
            }
        }
    }

    BlobLimit blobLimit() {
        synchronized (lock) {
            Amount kept = complete.own()
                    .plus(complete.blobs.reserved())
                    .minus(quota.evictions().replaceable.total(List.of()));
            try {
                return quota.blobLimit(load(), kept.blobs());
            } catch (IOException e) {
                log.warn("{}", e.getMessage());
                return BlobLimit.NONE;
            }
        }
    }

    long bytesWith(Map<Digest, Long> blobs) {
        synchronized (lock) {
            return load().promised().bytes()
                    + blobs.entrySet().stream()
                            .filter(blob -> !files.containsKey(blob.getKey()) && !complete.has(blob.getKey()))
                            .mapToLong(Map.Entry::getValue)
                            .sum();
        }
    }

    BlobStore.Usage usage() {
        synchronized (lock) {
            Quota.Load load = load();
            long presentBytes = files.values().stream()
                    .mapToLong(file -> file.chunks().presentBytes())
                    .sum();
            long usedBytes = complete.own().bytes() + presentBytes;
            long limitBytes = load.promised().bytes();
            long cacheBytes = limitBytes;
            try {
                Capacity capacity = quota.forBlobs(load);
                limitBytes = capacity.bytes();
                cacheBytes = capacity.cacheBytes();
            } catch (IOException e) {
                log.warn("cannot read the free space of the file system: {}", e.toString());
            }
            return new BlobStore.Usage(usedBytes, load.promised().bytes() - usedBytes, limitBytes, cacheBytes);
        }
    }

    /** Completes the blob of a file whose writing has ended. Runs on a disk thread, as do the methods below. */
    StoredBlob complete(PartialFile file, Ladder ladder, String mediaType, String source) throws IOException {
        Digest digest = file.digest();
        StoredBlob blob = new StoredBlob(
                digest,
                file.sizeBytes(),
                CompleteBlobs.isText(mediaType, CompleteBlobs.TEXT_CHARS_MAX) ? mediaType : "",
                CompleteBlobs.isText(source, Source.WIRE_CHARS_MAX) ? Set.of(source) : Set.of(),
                clock.instant());
        boolean published = false;
        try {
            complete.forgetAway(digest);
            file.publish(layout);
            published = true;
        } catch (IOException e) {
            throw reported(e);
        } finally {
            if (!published) {
                drop(file);
            }
        }
        if (!file.isResumed()) {
            complete.noteVerified(digest);
        }
        synchronized (lock) {
            files.remove(digest, file);
            complete.add(blob, ladder);
            lock.notifyAll();
        }
        complete.notifyListeners();
        return blob;
    }

    /** Removes file, record and reservation. */
    void drop(PartialFile file) throws IOException {
        file.retire();
        synchronized (lock) {
            if (files.get(file.digest()) == file) {
                try {
                    Files.deleteIfExists(layout.partial(file.digest()));
                } finally {
                    if (file.progress().isRecorded()) {
                        removals.add(file.digest());
                    }
                    files.remove(file.digest());
                    lock.notifyAll();
                }
            }
        }
    }

    /** Ends an open file and keeps what has arrived; an idle one stays as it is. */
    void keep(PartialFile file) throws IOException {
        if (file.end()) {
            disk.run(() -> park(file));
        }
    }

    private void park(PartialFile file) throws IOException {
        boolean worthKeeping = false;
        try {
            worthKeeping = file.save();
        } finally {
            if (worthKeeping) {
                file.retire();
                synchronized (lock) {
                    lock.notifyAll();
                }
            } else {
                drop(file);
            }
        }
    }

    /**
     * Runs a step that replaces the blob's data with a linked file.
     *
     * @return false if the blob is being downloaded; the download continues
     */
    boolean replace(Digest digest, DiskThreads.Step step) throws IOException {
        synchronized (admission) {
            PartialFile partial;
            synchronized (lock) {
                if (closed) {
                    throw new IOException("the store is closed");
                }
                partial = files.get(digest);
            }
            if (partial != null && !partial.isIdle()) {
                return false;
            }
            disk.run(() -> {
                if (partial != null) {
                    drop(partial);
                }
                step.run();
            });
        }
        complete.notifyListeners();
        return true;
    }

    /**
     * Turns a complete blob's file into a partial one without these chunks. A linked or unsynced blob is dropped instead. False
     * if the blob is not stored.
     */
    boolean demote(Digest digest, BitSet damaged) throws IOException {
        // No download may start before the file has moved to the partial directory.
        synchronized (admission) {
            if (complete.isLinked(digest) || !complete.isRecorded(digest)) {
                return disk.call(() -> complete.drop(digest));
            }
            Index.PartialRecord record =
                    disk.call(() -> complete.demote(digest, damaged)).orElse(null);
            if (record != null) {
                files.put(digest, file(digest, record, true));
            }
            return record != null;
        }
    }

    /** Opens no more files; false if that was so before. */
    boolean close() {
        synchronized (lock) {
            boolean wasOpen = !closed;
            closed = true;
            return wasOpen;
        }
    }
}
