package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.cluster.swarm.HomeAnswers.Piece;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;

/** What the mirror and the control service ask of the fetcher. */
public interface Blobs {
    /**
     * The blob from this node, or the one fetch of it, which this call starts if none runs. Blocks only on local
     * disk, never on the network, save for {@link Delivery.PassThrough}: call it on a virtual thread.
     */
    Delivery deliver(BlobRequest request) throws InterruptedException;

    /**
     * Some bytes from this offset, read just now from an authentic origin, for a client that would not wait for the proof.
     * Empty if there is no such origin, or only the last chunk is left. Waits for the origin, as long as it takes.
     */
    default Optional<ByteBuffer> originPiece(BlobRequest request, long sizeBytes, long offset)
            throws IOException, InterruptedException {
        return Optional.empty();
    }

    /** A piece of a blob for other members, as the origin gives it to this node; empty if none does that shows who it is. */
    default Optional<Piece> piece(Digest digest, Repository repository, ByteRange piece) throws InterruptedException {
        return Optional.empty();
    }

    /**
     * Reads a blob that does not fit into the store, from its holders or its origin. The bytes are not verified.
     *
     * @throws IOException if no source delivers all of it
     */
    default void stream(BlobRequest request, long sizeBytes, Sink sink) throws IOException, InterruptedException {
        throw new IOException("not enough space in the store for " + request.digest());
    }

    /** Receives a blob's bytes in order. */
    interface Sink {
        /**
         * @param bytes valid only during the call
         * @param source the member's name or the origin's endpoint
         */
        void accept(ByteBuffer bytes, String source, boolean isPeer) throws InterruptedException;
    }

    /** Whether this node or another member has the blob, for whoever asks. */
    default boolean isHeld(Digest digest) {
        return false;
    }

    /** Whether something that was said to be this blob proved lately to be something else. */
    default boolean isRefuted(Digest digest) {
        return false;
    }

    /** Says that a client has bytes which are not this blob's. */
    default void wrongBytesLeft(Digest digest, String why) {}
}
