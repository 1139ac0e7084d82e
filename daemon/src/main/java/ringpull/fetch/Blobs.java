package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import ringpull.cluster.ring.BatchReader;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;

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
     * Passes a range of a blob to the sink without storing it. Waits for the sources without a timeout.
     *
     * @return false, before any byte, if such a read is not allowed or not worthwhile. The caller then uses {@link #deliver}
     * @throws FetchFailed if no source delivers all of the range
     * @throws IOException only if the sink throws it
     */
    boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws FetchFailed, IOException, InterruptedException;

    /** What the caller of {@link #read} can accept. */
    enum Need {
        /** Bytes from any source, because the caller verifies them. */
        UNVERIFIED,
        /** Verified bytes of a blob that has recently not fit into the store, or whose store fails. */
        VERIFIED,
        /** Unverified bytes from an authenticated origin, unless a member has the blob or it is time to download it. */
        RANGE,
        /** The same for a blob that is too large to download. */
        EVERY_RANGE,
        /** Unverified bytes from an authenticated origin, for a client that would time out. The last chunk is left out. */
        KEEP_ALIVE
    }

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
