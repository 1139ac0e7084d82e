package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.config.Config;
import ringpull.host.os.Descriptor;

/**
 * Blobs as plain files, and an {@link Index} that says which of them are proven. The index is kept in memory, too: a
 * look-up costs no disk.
 *
 * <p>A blob becomes complete in this order: file renamed to its digest, bytes and directory synced, record synced.
 * Whatever stops it in between leaves a file without a record or a record without a file; {@link Recovery} has the former
 * proven again, and drops the latter.
 */
public abstract class FileBlobStore implements BlobStore {
    private static final Logger log = LoggerFactory.getLogger(FileBlobStore.class);

    /**
     * How often new bytes are synced and recorded. A complete blob waits for one period at least, and for two at most: by then
     * containerd's file has often taken the place of ours. A power loss costs what is not recorded.
     */
    protected static final Duration RECORD_PERIOD = Duration.ofSeconds(30);

    private static final Duration EVICTION_PERIOD = Duration.ofSeconds(30);

    /** kubelet looks soon after it has removed images whether that was enough. */
    private static final Duration REMOVED_PERIOD = Duration.ofSeconds(1);

    private final StoreLayout layout;
    private final Index index;
    private final DiskThreads disk = new DiskThreads();
    private final CompleteBlobs complete;
    private final BlobPins pins;
    private final PartialFiles partials;
    private final IndexedTags tags;
    private final KeptLadders ladders;
    private final ContainerdFiles containerdFiles;
    private final AddedFiles added;
    private final LibraryBlobs library;
    private volatile @Nullable UnindexedBlobs found;

    /**
     * Opens the store of this directory, with what an earlier life left in it. The index is closed with the store, but
     * not if this fails.
     */
    protected FileBlobStore(Path directory, Index index, Config.Store limits, PrivateNames names, InstantSource clock)
            throws IOException {
        this.layout = new StoreLayout(directory, names);
        this.index = index;
        Quota quota = new Quota(directory, limits);
        PrivateMigration migration = new PrivateMigration(layout, index, names);
        migration.resume();
        Index.Contents contents = migration.run(new Recovery(layout, index).run());
        complete = new CompleteBlobs(layout, index, clock, contents.blobs());
        pins = new BlobPins(complete);
        partials = new PartialFiles(layout, index, quota, complete, pins, disk, clock, contents.partials());
        tags = new IndexedTags(contents.tags(), index, disk);
        ladders = new KeptLadders(complete, disk);
        containerdFiles = new ContainerdFiles(layout, complete, partials);
        added = new AddedFiles(layout, partials, complete);
        library = new LibraryBlobs(layout, partials, complete);
    }

    /**
     * Begins the work in the background; called once by whoever constructs the store.
     *
     * @param recordPeriod of bringing what is new to disk and index
     */
    protected final void start(Duration recordPeriod) {
        disk.repeat(recordPeriod, this::recordDue);
        disk.repeat(EVICTION_PERIOD, this::makeRoom);
        disk.repeat(REMOVED_PERIOD, complete::dropRemoved);
    }

    /** Says a proven blob's media type by its bytes; empty if they do not say. */
    public interface MediaTypes {
        Optional<String> of(BlobFile file) throws IOException;
    }

    /** Begins to prove, by their names, blobs that lie here whole but without a proof; called once at most. */
    public final void verifyUnindexed(MediaTypes types) {
        UnindexedBlobs verification = new UnindexedBlobs(partials, disk, types);
        verification.start();
        found = verification;
    }

    /**
     * From now on containerd's files are read in this folder. What {@link #adoptContainerdFile} took in before the last start is here again.
     *
     * @param folder of containerd's complete blobs, under their digests' hex digits; the store closes it
     */
    public final void openContainerdFolder(Descriptor folder) throws IOException {
        containerdFiles.reach(folder);
    }

    /** Where that folder is found; not there before {@link #openContainerdFolder}. */
    public final Path containerdFolder() {
        return layout.containerdFolder();
    }

    /**
     * Proves containerd's file on the calling thread, and makes it the file of this blob from now on, in place of our own if there
     * is one.
     *
     * @param sources as {@link #noteSource} has them
     * @return false if the blob cannot be taken in now: somebody receives it, or containerd has just removed it
     * @throws DigestMismatch if containerd's bytes are not the blob
     */
    public final boolean adoptContainerdFile(Digest digest, Set<String> sources, MediaTypes types)
            throws IOException, DigestMismatch {
        return !library.has(digest) && containerdFiles.take(digest, sources.isEmpty() ? Set.of(StoredBlob.ADDED) : sources, types);
    }

    /**
     * Takes in the bytes that a file elsewhere on this host has at this moment, on the calling thread, a platform thread. Where
     * the file system can, they are not copied.
     *
     * @param owner pins the blob
     * @param progress hears how many bytes are hashed, and may end it all by an exception
     */
    public final StoredBlob add(Descriptor file, PinOwner owner, AddProgress progress, MediaTypes types)
            throws IOException, StoreFull {
        StoredBlob blob = added.add(file, owner, progress, types);
        complete.noteSource(blob.digest(), StoredBlob.ADDED);
        return blob;
    }

    /** The same for so many bytes of a stream. */
    public final StoredBlob add(long sizeBytes, PinOwner owner, Bytes source) throws IOException, StoreFull {
        return added.add(sizeBytes, owner, source);
    }

    /** Gives bytes in order, and -1 at their end. */
    public interface Bytes {
        int read(ByteBuffer into) throws IOException;
    }

    /** Hears how far {@link #add} is. */
    public interface AddProgress {
        void hashed(long bytes) throws IOException;
    }

    /** Those whose files share their blocks with others on this host. */
    public final LibraryBlobs library() {
        return library;
    }

    /** Complete blobs whose files are containerd's. */
    public final List<Digest> held() {
        return containerdFiles.list();
    }

    /** Takes none of containerd's files for a blob any more. */
    public final void forgetContainerdFiles() throws IOException {
        containerdFiles.forget();
    }

    /** What origins answered for tags, as remembered beside the blobs. */
    public final TagRecords tags() {
        return tags;
    }

    private void recordDue() {
        partials.list().forEach(PartialFile::tick);
        complete.recordDue();
        saveUses();
    }

    /** Brings new blobs to the disk, with their records, so that a power loss does not cost them. */
    public final void recordAll() {
        complete.recordAll();
        saveUses();
    }

    private void saveUses() {
        try {
            complete.saveUses();
        } catch (IOException | RuntimeException e) {
            log.warn("cannot save the last-use times of blobs: {}", e.toString());
        }
    }

    /** Evicts blobs whose room others need now; done regularly, as others fill the disk while nobody pulls. */
    public final void makeRoom() {
        try {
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
    public final List<StoredBlob> list() {
        return complete.list();
    }

    @Override
    public final List<PartialInfo> partials() {
        return partials.list().stream()
                .map(file -> new PartialInfo(
                        file.digest(), file.sizeBytes(), file.chunks().presentBytes()))
                .toList();
    }

    @Override
    public final Optional<BlobFile> open(Digest digest) throws IOException {
        return complete.open(digest);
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
    public final void keepLadder(VerifiedBlob proof) throws IOException {
        ladders.keep(proof);
    }

    @Override
    public final Optional<BlobFile> inspect(Digest digest) throws IOException {
        return complete.inspect(digest);
    }

    @Override
    public final long stamp(Digest digest) throws IOException {
        return complete.stamp(digest);
    }

    /** Where a complete blob's file lies, whether it is there or not. */
    public final Path fileOf(Digest digest) {
        return layout.blob(digest);
    }

    @Override
    public final void noteSource(Digest digest, String repository) {
        complete.noteSource(digest, repository);
    }

    @Override
    public final PartialBlob receive(Digest digest, long sizeBytes) throws StoreFull, IOException {
        if (sizeBytes < 0 || sizeBytes > Chunk.BLOB_BYTES_MAX) {
            throw new IllegalArgumentException("invalid blob size: " + sizeBytes + " bytes");
        }
        return new ArrivingBlob(partials.open(digest, sizeBytes), partials, disk);
    }

    @Override
    public final boolean remove(Digest digest) throws IOException {
        if (complete.find(digest).isEmpty()) {
            return false;
        }
        boolean removed = disk.call(() -> complete.drop(digest));
        complete.notifyListeners();
        return removed;
    }

    @Override
    public final boolean demote(Digest digest, BitSet damaged) throws IOException {
        boolean demoted = partials.demote(digest, damaged);
        complete.notifyListeners();
        return demoted;
    }

    @Override
    public final PinOwner pinOwner() {
        return new PinOwner(pins, () -> usage().quotaBytes());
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

    /** Keeps what has arrived of partial blobs; whoever still writes to one gets an {@link IOException}. */
    @Override
    public void close() {
        if (!partials.close()) {
            return;
        }
        UnindexedBlobs verification = found;
        if (verification != null) {
            verification.close();
        }
        for (PartialFile file : partials.list()) {
            closing(() -> partials.keep(file));
        }
        recordAll();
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
