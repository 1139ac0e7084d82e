package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.LadderVerification;
import ringpull.core.blob.Rungs;
import ringpull.core.blob.VerifiedBlob;

/** A blob that is being downloaded: a preallocated file, and a record of its chunks. */
public interface PartialBlob extends AutoCloseable {
    Digest digest();

    long sizeBytes();

    /**
     * Writes at an offset and consumes the buffer. Disjoint ranges may be written at the same time. */
    void write(long offset, ByteBuffer bytes) throws IOException;

    /**
     * Marks this range as written. Fully covered chunks become present. They are recorded in the index at the next barrier,
     * after they are synced.
     */
    void received(ByteRange range) throws IOException;

    /**
     * Says whether chunks that are written from now on will stay unread for a while, so that they are better kept out of the page
     * cache. Only a hint: it may change at any time, and applies only to whole chunks in {@link #buffers}, on a disk that is not
     * slow, and not to a blob that the {@link PageBudget} allows. Initially false.
     */
    void bypassPageCache(boolean bypass);

    /** The store's pool of buffers for writing whole chunks. */
    ChunkBuffers buffers();

    /** Whether this chunk is present. */
    boolean has(int chunk);

    /** The offset of the first absent chunk, or the size if none is absent. Earlier bytes are present, not verified. */
    long presentPrefixBytes();

    /** How many bytes are present. */
    long presentBytes();

    /**
     * The SHA-256 states of the leading chunks that were hashed, also before a restart. Further hashing appends to them, and
     * the next barrier records them. {@link #reset} starts a new list.
     */
    Rungs rungs();

    /**
     * The ladder verification that an earlier attempt began, also before a restart. Its matched chunks need not be hashed
     * again. Empty after {@link #reset}.
     */
    Optional<SavedVerification> savedVerification();

    /** Replaces the kept verification. Every barrier records its progress. */
    void keep(SavedVerification verification);

    /** @param own whether this node verified the ladder when the blob was complete; otherwise a peer supplied it */
    record SavedVerification(LadderVerification verification, boolean own) {}

    /** Opens the file as it is now, for reading what is present; stays readable after {@link #complete}. */
    BlobFile open() throws IOException;

    /**
     * Renames the file to its digest, notifies listeners, and closes this. The file is synced and indexed later.
     *
     * @throws IllegalArgumentException if {@code verification} belongs to another blob
     */
    StoredBlob complete(VerifiedBlob verification, String mediaType, String source) throws IOException;

    /** Forgets all chunks after a failed verification. The space stays reserved. */
    void reset() throws IOException;

    /** Deletes the file and releases the reservation. Closes this. */
    void discard() throws IOException;

    /** Keeps what is present for a later {@link BlobStore#receive}. Does nothing when completed or discarded. */
    @Override
    void close() throws IOException;
}
