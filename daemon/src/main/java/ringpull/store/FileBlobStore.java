package ringpull.store;

import com.google.common.base.Preconditions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Rungs;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.config.Config;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.Descriptor;

/**
 * Blobs as plain files, with an {@link Index} of the verified ones. {@link BlobSummaries} keeps a small part of each
 * record in memory.
 *
 * <p>A blob is completed in this order: rename the file to its digest, sync the file and the directory, sync the record. A
 * crash in between leaves a file without a record or a record without a file; {@link Recovery} has the former verified again
 * and drops the latter. {@link Removals} keeps an old record from describing a new file.
 */
public abstract class FileBlobStore implements BlobStore {
    private static final Logger log = LoggerFactory.getLogger(FileBlobStore.class);

    /**
     * How often new data is synced and recorded. A complete blob waits one to two periods, by which time containerd's file has
     * often replaced ours. A power loss loses what is not recorded.
     */
    protected static final Duration RECORD_PERIOD = Duration.ofSeconds(30);

    private static final Duration EVICTION_PERIOD = Duration.ofSeconds(30);

    /** Short, because kubelet checks the free space soon after it has removed images. */
    private static final Duration REMOVED_PERIOD = Duration.ofSeconds(1);

    private final StoreLayout layout;
    private final Index index;
    private final DiskThreads disk = new DiskThreads();
    private final CompleteBlobs complete;
    private final Removals removals;
    private final BlobSync sync;
    private final BlobPins pins;
    private final PartialFiles partials;
    private final IndexedTags tags;
    private final KeptLadders ladders;
    private final ContainerdFiles containerdFiles;
    private final AddedFiles added;
    private final LibraryBlobs library;
    private final Evictions evictions;
    private final Names namedContent;
    private final Pins lastingPins;
    private final StoreWatch watch;
    private volatile @Nullable UnindexedBlobs found;

    /**
     * Opens the store in this directory and recovers its contents. Closing the store closes the index, but a failure of this
     * constructor does not.
     */
    protected FileBlobStore(
            Path directory, Index index, Supplier<Config.Store> limits, PrivateNames names, InstantSource clock)
            throws IOException {
        this.layout = new StoreLayout(directory, names);
        this.index = index;

        removals = new Removals(layout, index);
        Index.Contents contents = Migrations.open(layout, index, removals, names);
        complete = new CompleteBlobs(layout, index, removals, clock, contents.blobs());
        sync = new BlobSync(layout, complete, removals);
        pins = new BlobPins(complete, clock);
        evictions = new Evictions(contents.blobs(), pins, clock);
        complete.listen(evictions.new Arrivals());
        Quota quota = new Quota(directory, limits, evictions, pins);
        partials = new PartialFiles(layout, index, removals, quota, complete, pins, disk, clock, contents.partials());
        pins.limitBy(partials::blobLimit);
        tags = new IndexedTags(contents.tags(), index, disk, layout.fault, complete::has);
        ladders = new KeptLadders(complete, disk);
        containerdFiles = new ContainerdFiles(layout, complete, partials, pins);
        added = new AddedFiles(layout, partials, complete);
        library = new LibraryBlobs(layout, partials, complete, pins);
        namedContent = new Names(new NameFolder(layout.names(), layout.disk, names), names, complete, sync);
        NameFolder pinRecords = new NameFolder(layout.pins(), layout.disk, names);
        lastingPins = new Pins(pinRecords, namedContent, pins, sync, partials::capacity);
        lastingPins.listen((_, _) -> tags.pinsChanged());
        DiskThreads.Step restoreKey = NodeKey.restorer(directory);
        watch = new StoreWatch(layout, index, complete, pins, evictions, clock, () -> {
            restoreKey.run();
            containerdFiles.relink();
            lastingPins.rewrite();
            tags.rewrite();
            complete.rewrite();
        });
        Usage usage = partials.usage();
        long totalBytes = usage.usedBytes() + usage.reservedBytes();
        if (totalBytes > partials.capacity().quotaBytes()) {
            pins.keepExempt(totalBytes); // the stop has released the pins of running mounts and rollouts
        }
    }

    /**
     * Starts the background tasks. Called once, after construction.
     *
     * @param recordPeriod how often new data is synced and recorded
     */
    protected final void start(Duration recordPeriod) {
        disk.repeat("store-sync", recordPeriod, this::recordDue);
        disk.repeat("eviction", EVICTION_PERIOD, this::makeRoom);
        disk.repeat("removed-blobs", REMOVED_PERIOD, complete::dropRemoved);
        disk.repeat("store-watch", StoreWatch.PERIOD, this::checkDisk);
    }

    /** Detects a verified blob's media type from its content; empty if unknown. */
    public interface MediaTypes {
        Optional<String> of(BlobFile file) throws IOException;
    }

    /** Starts to verify the files that are whole but not in the index. Called at most once. */
    public final void verifyUnindexed(MediaTypes types) {
        complete.types = types;
        UnindexedBlobs verification = new UnindexedBlobs(partials, disk, types, lastingPins::tellAll);
        verification.start();
        found = verification;
    }

    /** Returns whether {@link #verifyUnindexed} has ended within this time. Until then, the store does not list all of its blobs. */
    public final boolean awaitUnindexed(Duration limit) throws InterruptedException {
        UnindexedBlobs verification = found;
        return verification == null || verification.await(limit);
    }

    /**
     * Reads containerd's files through this folder from now on. Blobs that {@link #adoptContainerdFile} adopted before the last
     * restart become available again.
     *
     * @param folder containerd's complete blobs, named by the hex digits of their digests; the store closes it
     */
    public final void openContainerdFolder(Descriptor folder) throws IOException {
        containerdFiles.reach(folder);
    }

    /** The path of that folder. It does not exist before {@link #openContainerdFolder}. */
    public final Path containerdFolder() {
        return layout.containerdFolder();
    }

    /**
     * Verifies containerd's file on the calling thread and links the blob to it, replacing the store's own copy.
     *
     * @param sources as for {@link #noteSource}
     * @return false if the blob is being downloaded or its copy is pinned, or containerd has just removed it
     * @throws DigestMismatch if containerd's file does not match the digest
     */
    public final boolean adoptContainerdFile(Digest digest, Set<String> sources, MediaTypes types)
            throws IOException, DigestMismatch {
        return !library.has(digest)
                && containerdFiles.take(digest, sources.isEmpty() ? Set.of(StoredBlob.ADDED) : sources, types);
    }

    /**
     * Adds the current content of a local file, as a reflink where the file system supports it. Runs on the calling thread,
     * which must be a platform thread.
     *
     * @param owner pins the blob
     * @param progress receives the number of hashed bytes, and may cancel by throwing
     */
    public final StoredBlob add(Descriptor file, PinOwner owner, AddProgress progress, MediaTypes types)
            throws IOException, StoreFull {
        StoredBlob blob = add(file, file.sizeBytes(), owner, progress, types);
        complete.noteSource(blob.digest(), StoredBlob.ADDED);
        return blob;
    }

    /** The same for a file whose size the caller has approved. It fails if that has changed. A blob that was stored keeps its sources. */
    public final StoredBlob add(Descriptor file, long sizeBytes, PinOwner owner, AddProgress progress, MediaTypes types)
            throws IOException, StoreFull {
        StoredBlob blob = added.add(file, sizeBytes, owner, progress, types);
        if (owner.hasAdded(blob.digest())) {
            complete.noteSource(blob.digest(), StoredBlob.ADDED);
        }
        return blob;
    }

    /** Closes the owner, and removes the blobs that it has added, unless they were stored before or have been used since. */
    public final void undoAdds(PinOwner owner) throws IOException {
        owner.close();
        for (BlobSummary blob : owner.added.values()) {
            if (summary(blob.digest()).equals(Optional.of(blob))) {
                var _ = discard(blob.digest());
            }
        }
    }

    /** Adds this many bytes from a stream. */
    public final StoredBlob add(long sizeBytes, PinOwner owner, Bytes source) throws IOException, StoreFull {
        return added.add(sizeBytes, owner, source);
    }

    /** Stores the whole file that was received under a provisional name, and pins it. {@link #open} still accepts that name. */
    public final StoredBlob adopt(Digest name, VerifiedBlob verified, PinOwner owner) throws IOException, StoreFull {
        return added.adopt(name, verified, owner);
    }

    /** A sequential source of bytes. Returns -1 at the end. */
    public interface Bytes {
        int read(ByteBuffer into) throws IOException;
    }

    /** Receives the progress of {@link #add}. */
    public interface AddProgress {
        void hashed(long bytes) throws IOException;
    }

    /** The blobs that are reflinks of library files. */
    public final LibraryBlobs library() {
        return library;
    }

    /** Complete blobs whose files are containerd's. */
    public final List<Digest> held() {
        return containerdFiles.list();
    }

    /** Removes all links to containerd's files. */
    public final void forgetContainerdFiles() throws IOException {
        containerdFiles.forget();
    }

    /** Returns when the tag records are on disk. */
    public final void syncTags() throws IOException {
        tags.sync();
    }

    /** Returns the stored responses of origins to tag requests. */
    public final TagRecords tags() {
        return tags;
    }

    public final void followTags(TagRecords.OfPins listener) {
        tags.follow(listener);
    }

    private void recordDue() {
        added.resumable().forEach(PartialFile::tick);
        sync.syncDue();
        saveTags();
    }

    private void saveTags() {
        try {
            tags.saveAll();
        } catch (IOException e) {
            layout.fault.report(e);
            log.warn("cannot save the answers of origins yet: {}", e.toString());
        }
    }

    /** Looks for faults of the disk, and recovers from those that have passed. Runs periodically. */
    public final void checkDisk() {
        synchronized (watch) {
            watch.check();
        }
    }

    /** The store's failure, and the blobs that cannot be read. */
    public final List<Problem> problems() {
        return Stream.concat(
                        layout.fault.text().map(text -> new Problem(ProblemType.STORE_FAILED, text)).stream(),
                        complete.unreadable.problems().stream())
                .toList();
    }

    @Override
    public final Optional<String> fault(Digest digest) {
        return layout.fault.text().or(() -> complete.unreadable.text(digest));
    }

    @Override
    public final void reportFault(IOException failure) {
        layout.fault.report(failure);
    }

    @Override
    public final void setAside(Digest digest, BlobFile.Unreadable failure) {
        complete.setAside(digest, failure);
        complete.isSuspect.set(true);
        complete.notifyListeners();
    }

    /** Syncs and records all new blobs, so that they survive a power loss. Returns false if some are still not recorded. */
    public final boolean recordAll() {
        return sync.syncAll();
    }

    /**
     * Returns when these blobs survive a power cut. The caller pins them, or they may be evicted at any time.
     *
     * @throws IOException if one is not stored, or cannot be written. A blob whose file cannot be synced is removed
     */
    public final void sync(Collection<Digest> digests) throws IOException {
        sync.sync(digests);
    }

    /** Whether the blob is new, and its file has not been synced yet. */
    public final boolean awaitsSync(Digest digest) {
        return complete.unrecorded().has(digest);
    }

    /** Sets the listener that receives each blob that is stored, opened or unmounted. It must return quickly, and not call the store. */
    public final void onUse(Consumer<Digest> listener) {
        complete.onUse = listener;
    }

    /** Returns when no power cut can bring back the blobs and names that have been removed. */
    public final void syncRemovals() throws IOException {
        disk.run(removals::sync);
        disk.run(namedContent::sync);
    }

    /** Evicts blobs to keep the minimum free space. Runs periodically, because other programs also fill the disk. */
    public final void makeRoom() {
        try {
            layout.disk.require(); // another disk's figures must evict nothing
            partials.makeRoom();
        } catch (IOException e) {
            log.warn("cannot evict blobs to free disk space: {}", e.toString());
        }
    }

    @Override
    public final Optional<StoredBlob> find(Digest digest) {
        return complete.find(digest);
    }

    @Override
    public final Optional<BlobSummary> summary(Digest digest) {
        return complete.summary(digest);
    }

    @Override
    public final Stream<BlobSummary> blobs() {
        return complete.blobs.stream(_ -> true).map(BlobSummaries.Row::summary);
    }

    /** Like {@link #summary}, and also finds a blob that is set aside. */
    public final Optional<BlobSummary> summaryOnDisk(Digest digest) {
        return complete.onDisk(digest).map(BlobSummaries.Row::summary);
    }

    /** Like {@link #find}, and also finds a blob that is set aside, if its record can be read. */
    public final Optional<StoredBlob> findOnDisk(Digest digest) {
        return complete.findOnDisk(digest);
    }

    /** The blobs that are set aside. */
    public final Stream<BlobSummary> unreadable() {
        return complete.unreadable.all().stream().map(entry -> entry.blob().summary());
    }

    /** Whether a blob is stored or set aside, has no origin, and has not been replaced by a newer one. */
    public final boolean isOriginal(Digest digest) {
        return complete.onDisk(digest).filter(blob -> !blob.isReplaceable()).isPresent();
    }

    /** The most recently used of the blobs that are pinned, or of the others, with the latest at the end. */
    public final List<Digest> latest(boolean arePinned, int max) {
        return complete.blobs
                .latest(flags -> arePinned == ((flags & BlobSummaries.PINNED) != 0), max)
                .map(BlobSummaries.Row::digest)
                .toList();
    }

    @Override
    public final Amount total() {
        return complete.blobs.total(_ -> true);
    }

    @Override
    public final BlobLimit blobLimit() {
        return partials.blobLimit();
    }

    /** Whether the blob has a pin that outlasts the running commands. */
    public final boolean hasLastingPin(Digest digest) {
        return pins.hasLastingPin(digest);
    }

    @Override
    public final boolean isPinned(Digest digest) {
        return pins.isPinned(digest);
    }

    @Override
    public final List<PartialInfo> partials() {
        return added.resumable().map(FileBlobStore::info).toList();
    }

    @Override
    public final Optional<PartialInfo> partial(Digest digest) {
        return partials.find(digest)
                .filter(file -> !file.digest().isProvisional())
                .map(FileBlobStore::info);
    }

    private static PartialInfo info(PartialFile file) {
        return new PartialInfo(file.digest(), file.sizeBytes(), file.chunks().presentBytes());
    }

    @Override
    public final Optional<BlobFile> open(Digest digest) throws IOException {
        return complete.open(added.resolve(digest));
    }

    @Override
    public final Optional<Ladder> ladder(Digest digest) throws IOException {
        return ladders.of(digest);
    }

    @Override
    public final Optional<byte[]> ladderPage(Digest digest, int page) throws IOException {
        return ladders.page(digest, page);
    }

    @Override
    public final Optional<byte[]> growingLadderPage(Digest digest, int page) throws IOException {
        PartialFile file = partials.find(digest).orElse(null);
        if (file == null || file.digest().isProvisional()) {
            return ladders.page(digest, page);
        }
        Rungs rungs = file.progress().rungs();
        int count = Math.min(rungs.count(), Ladder.rungCount(file.sizeBytes()));
        return page >= 0 && page < Math.ceilDiv(count, Ladder.PAGE_RUNGS)
                ? Optional.of(rungs.page(page, count))
                : Optional.empty();
    }

    @Override
    public final void keepLadder(VerifiedBlob verified) throws IOException {
        ladders.keep(verified);
    }

    @Override
    public final Optional<BlobFile> inspect(Digest digest) throws IOException {
        return complete.inspect(digest);
    }

    @Override
    public final Optional<FileVersion> version(Digest digest) {
        return complete.version(digest);
    }

    @Override
    public final boolean isJustVerified(Digest digest, FileVersion now) {
        return complete.isJustVerified(digest, now);
    }

    /** The path of a complete blob's file, whether it exists or not. */
    public final Path fileOf(Digest digest) {
        return layout.blob(digest);
    }

    @Override
    public final void noteSource(Digest digest, String repository) {
        complete.noteSource(digest, repository);
    }

    @Override
    public final PartialBlob receive(Digest digest, long sizeBytes) throws StoreFull, IOException {
        Preconditions.checkArgument(sizeBytes >= 0 && sizeBytes <= Chunk.BLOB_BYTES_MAX, "invalid size: %s", sizeBytes);
        return new ArrivingBlob(partials.open(digest, sizeBytes), partials, disk);
    }

    @Override
    public final boolean remove(Digest digest) throws IOException {
        if (complete.onDisk(digest).isEmpty()) {
            return false;
        }
        boolean removed = disk.call(() -> complete.drop(digest));
        complete.notifyListeners();
        return removed;
    }

    @Override
    public final boolean demote(Digest digest, BitSet damaged) throws IOException {
        sync.trySync(digest); // a partial record may list only synced chunks
        boolean demoted = partials.demote(digest, damaged);
        complete.notifyListeners();
        return demoted;
    }

    @Override
    public final PinOwner pinOwner() {
        return new PinOwner(PinOwner.Kind.COMMAND, pins, this::capacity);
    }

    @Override
    public final UserShare userShare(LongSupplier limitBytes) {
        return new UserShare(this, pins, limitBytes);
    }

    @Override
    public final Pins pins() {
        return lastingPins;
    }

    @Override
    public final Names names() {
        return namedContent;
    }

    public final StateDisk disk() {
        return layout.disk;
    }

    public final PageBudget pages() {
        return pins.pages;
    }

    public final Evictions evictions() {
        return evictions;
    }

    /** Whether the blob's file belongs to containerd or a library. */
    public final boolean isLinked(Digest digest) {
        return complete.isLinked(digest);
    }

    /** Whether the blob may be evicted to make space for another. */
    public final boolean isEvictable(Digest digest) {
        return !pins.isPinned(digest) && !isLinked(digest);
    }

    /** Removes a complete or partial blob, unless it is pinned, linked or being downloaded. True if it is gone. */
    public final boolean discard(Digest digest) throws IOException {
        return !pins.isPinned(digest)
                && partials.replace(digest, () -> pins.dropUnlessPinned(digest))
                && complete.onDisk(digest).isEmpty();
    }

    @Override
    public final void listen(Listener listener) {
        complete.listen(listener);
    }

    @Override
    public final Path directory() {
        return layout.blobs();
    }

    @Override
    public final Usage usage() {
        return partials.usage();
    }

    /**
     * The space that would be used or reserved if the store also had these blobs. Each counts once, even if its download starts or ends
     * during the call.
     *
     * @param blobs their sizes by digest
     */
    public final long bytesWith(Map<Digest, Long> blobs) {
        return partials.bytesWith(blobs);
    }

    @Override
    public final Capacity capacity() {
        return partials.capacity();
    }

    @Override
    public final Capacity exemptCapacity() {
        return capacity().forExempt(pins.irreplaceableBytes());
    }

    @Override
    public final void reserveOutside(PinOwner owner, long bytes) throws StoreFull, IOException {
        owner.reserveOutside(bytes);
        if (bytes > 0) {
            partials.evictExcess();
        }
    }

    /** Keeps the received chunks of partial blobs. Remaining writers get an {@link IOException}. */
    @Override
    public void close() {
        if (!partials.close()) {
            return;
        }
        Optional.ofNullable(found).ifPresent(UnindexedBlobs::close);
        for (PartialFile file : partials.list()) {
            closing(() -> partials.keep(file));
        }
        recordAll();
        saveTags();
        sync.close();
        disk.close();
        closing(containerdFiles::close);
        index.close();
    }

    private static void closing(DiskThreads.Step step) {
        try {
            step.run();
        } catch (IOException e) {
            log.warn("closing the store: {}", e.toString());
        }
    }
}
