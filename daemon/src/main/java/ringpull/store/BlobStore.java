package ringpull.store;

import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.VerifiedBlob;

/**
 * The blobs of this node: complete ones by digest, and partial ones during their download. Only verified data is ever returned
 * as complete, even after a crash, a power loss or a full disk. Thread-safe.
 */
public interface BlobStore extends AutoCloseable {
    /** How many records {@link #find} keeps in memory. */
    int CACHED_RECORDS = 32_768;

    /** Returns a complete blob's metadata, which it may have to read from the index. Does not count as use. */
    Optional<StoredBlob> find(Digest digest);

    /** Opens a complete blob for reading and counts as use; empty if it is not stored. The caller closes the file. */
    Optional<BlobFile> open(Digest digest) throws IOException;

    /** As {@link #open}, but does not count as use. */
    Optional<BlobFile> inspect(Digest digest) throws IOException;

    /** The current version of a complete blob's file; empty if it cannot be read. */
    Optional<FileVersion> version(Digest digest);

    /**
     * Whether this process has written and verified all of the file within the last hour, and it has not changed since.
     *
     * @param now the current version of the file
     */
    boolean isJustVerified(Digest digest, FileVersion now);

    /** Like {@link #find}, but never reads the index. */
    Optional<BlobSummary> summary(Digest digest);

    /** Every complete blob, in no order. There may be millions, so do not collect them. Concurrent changes may be missed. */
    Stream<BlobSummary> blobs();

    /** The number and the size of the complete blobs. */
    Amount total();

    /** Every blob that is partly here, in no order. */
    List<PartialInfo> partials();

    /** One of the {@link #partials}. */
    Optional<PartialInfo> partial(Digest digest);

    /**
     * The ladder of a complete blob; empty if none is stored. It was verified once,
     * but may have been corrupted on disk since.
     */
    Optional<Ladder> ladder(Digest digest) throws IOException;

    /** One page of it. */
    Optional<byte[]> ladderPage(Digest digest, int page) throws IOException;

    /** Like {@link #ladderPage}, but for a partial blob it returns the unverified rungs that the page has so far. */
    Optional<byte[]> growingLadderPage(Digest digest, int page) throws IOException;

    /** Stores the ladder of a complete blob that has none, or a damaged one. Unknown digests are ignored. */
    void keepLadder(VerifiedBlob verified) throws IOException;

    /**
     * Reserves space for a blob and opens its partial file, or resumes the one from an earlier attempt, also after a restart.
     * At most one is open per digest.
     *
     * @throws StoreFull if the quota or the disk lacks space even after eviction
     * @throws AlreadyComplete if the blob is in the store
     * @throws IllegalStateException if a partial file of this digest is open
     */
    PartialBlob receive(Digest digest, long sizeBytes) throws StoreFull, IOException;

    /**
     * Records a repository ({@code registry/path}) through which this blob is served, for later access checks. Unknown digests
     * are ignored.
     */
    void noteSource(Digest digest, String repository);

    /** Turns a complete blob back into a partial one, without these damaged chunks. True if the blob was stored. */
    boolean demote(Digest digest, BitSet damaged) throws IOException;

    /** Why the store cannot take or read this blob at present, with the fix. A lack of space is no fault. Does not block. */
    Optional<String> fault(Digest digest);

    /** Reports a failed call to the store's disk. The store has a {@link #fault} until it finds that the disk works. */
    void reportFault(IOException failure);

    /** Treats a complete blob as not stored until it can be read again. Its file stays. */
    void setAside(Digest digest, BlobFile.Unreadable failure);

    /** Removes a complete blob; open readers finish. True if it was there. */
    boolean remove(Digest digest) throws IOException;

    /** A new owner of a running command's pins, which protect blobs from eviction. The caller closes it. */
    PinOwner pinOwner();

    /** A new share for the commands of one ordinary user. */
    UserShare userShare(LongSupplier limitBytes);

    /** The pins that outlast a command. */
    Pins pins();

    Names names();

    /** Registers a listener for changes to the set of complete blobs. Calls are ordered and never concurrent. */
    void listen(Listener listener);

    /** The directory of complete public blobs, each named by the hex digits of its digest. */
    Path directory();

    /** Used and allowed space in bytes, as {@code status} shows it. */
    Usage usage();

    /** Whether any owner has pinned the blob, which need not be stored yet. Does not block. */
    boolean isPinned(Digest digest);

    /** The space for the pins of commands. */
    Capacity capacity();

    /** The space for mounts and other {@linkplain PinOwner#exempt exempt} pins. */
    Capacity exemptCapacity();

    BlobLimit blobLimit();

    /**
     * Reserves disk space for files that a command is about to write beside the store, and evicts cached blobs for them. This replaces
     * the owner's previous reservation, and ends with the owner. The quota does not apply.
     */
    void reserveOutside(PinOwner owner, long bytes) throws StoreFull, IOException;

    @Override
    void close();

    /** Notified when complete blobs are added or removed. Must return quickly. */
    interface Listener {
        void added(StoredBlob blob);

        void removed(Digest digest);
    }

    /**
     * @param usedBytes complete and partial files
     * @param reservedBytes reserved for partial blobs and not yet used
     * @param quotaBytes the current limit for used plus reserved bytes
     * @param cacheBytes that limit without the space that mounts and pins add to the default quota
     */
    record Usage(long usedBytes, long reservedBytes, long quotaBytes, long cacheBytes) {}

    /** A partial blob as {@code holders} and {@code status} show it. */
    record PartialInfo(Digest digest, long sizeBytes, long presentBytes) {}
}
