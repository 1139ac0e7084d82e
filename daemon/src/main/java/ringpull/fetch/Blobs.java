package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers.Piece;
import ringpull.cluster.ring.BatchReader;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/**
 * The fetcher's interface for the mirror and the control service. It has no default methods, so that a wrapper that checks access
 * cannot forget one.
 */
public interface Blobs extends BlobSupplier {
    /** The limits of {@link #downloadBatch}. */
    int BATCH_BLOBS_MAX = BatchReader.BLOBS_MAX;

    int BATCH_BYTES_MAX = BatchReader.BYTES_MAX;

    /**
     * Starts the download of a whole blob that a client is about to request. Does nothing if the blob would not be stored, and never waits
     * for the origin.
     */
    void startEarly(BlobRequest request) throws InterruptedException;

    /** Returns a manifest for a question. Unlike {@link #deliver}, it stores nothing, and appears in no trace. Blocks. */
    Delivery peek(BlobRequest request) throws InterruptedException;

    /**
     * Downloads as many of these small blobs as one holder sends in one response. The caller gets the others from {@link #deliver}.
     *
     * @param sizes of each blob
     * @return the blobs that were downloaded and stored, with the holder's name
     */
    Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) throws InterruptedException;

    /**
     * Reads a few bytes at this offset from an authenticated origin, for a client that would time out before the blob is
     * verified. Empty if there is no such origin, or only the last chunk is left. Waits for the origin without a timeout.
     */
    Optional<ByteBuffer> originPiece(BlobRequest request, long sizeBytes, long offset)
            throws IOException, InterruptedException;

    /** Reads a range from the origin for other members. Empty if no authenticated origin serves it. */
    Optional<Piece> piece(Digest digest, Source source, ByteRange piece) throws InterruptedException;

    /**
     * Reads a blob that does not fit into the store, from its holders or its origin. The bytes are not verified.
     *
     * @throws IOException if no source delivers all of it
     */
    void stream(BlobRequest request, long sizeBytes, Sink sink) throws IOException, InterruptedException;

    /**
     * Reads a range of a blob that has recently not fit into the store, and passes only verified bytes. Returns false, and does nothing,
     * for any other blob.
     *
     * @throws IOException only if the sink throws it
     */
    boolean streamVerified(BlobRequest request, long sizeBytes, ByteRange bytes, Sink sink)
            throws FetchFailed, IOException, InterruptedException;

    /**
     * Passes on an unverified range from an authenticated origin, unless a member has the blob or it is time to download it.
     *
     * @param fits whether the store could hold the blob
     * @return false if the caller must get the range, or its rest, from {@link #deliver}
     * @throws IOException only if the sink throws it
     */
    boolean relay(BlobRequest request, long sizeBytes, ByteRange bytes, boolean fits, Sink sink)
            throws IOException, InterruptedException;

    /** Receives a blob's bytes in order. */
    interface Sink {
        /**
         * @param bytes valid only during the call
         * @param source the member's name or the origin's endpoint
         */
        void accept(ByteBuffer bytes, String source, boolean isPeer) throws IOException, InterruptedException;
    }

    /** Whether this node or another member has the blob. May ask other members, and block for a second. */
    boolean isHeld(Digest digest);

    /** Whether this node has the whole blob. */
    boolean isStored(Digest digest);

    /** Reports that a client received corrupt data for this blob. */
    void wrongBytesLeft(Digest digest, String why);
}
