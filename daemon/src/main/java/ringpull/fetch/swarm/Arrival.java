package ringpull.fetch.swarm;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.origin.OriginException;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * The destination of a swarm download. {@link #openWithAnnouncedSize} is called on the download thread, the other methods on any
 * thread.
 */
public interface Arrival {
    /**
     * Opens the partial file with the size that members announce.
     *
     * @throws SizeDiffers if the origin was asked and reports a different size
     */
    PartialBlob openWithAnnouncedSize(long sizeBytes) throws StoreFull, IOException, InterruptedException;

    /** Records that an origin reports the size with which the file was opened. */
    void confirmSize();

    /** Records a failure of the origin that may pass. */
    default void originFailed(OriginException failure) {}

    /** Returns that failure if the download should end with it. Polled. */
    default Optional<OriginException> givenUp() {
        return Optional.empty();
    }

    /** Signals that more chunks are present. */
    void received();

    /** Records another puller that this node reads from. */
    default void noteNeighbour(Member puller) {}

    /** Records the media type that an origin reports. */
    void mediaType(String type);

    /** Releases present bytes that came from an authenticated origin, so that they may be sent to clients. */
    void release(ByteRange range);

    /** Returns the ladder that chunks are checked against; empty if there is none, or it is no longer trusted. */
    Optional<LadderVerifier> ladder();

    /** Requests a ladder for the open file from these holders, unless it has one. Blocks. */
    void findLadder(PartialBlob partial, List<Member> holders, boolean signedOnly)
            throws IOException, InterruptedException;

    /** Returns the offset that a client is waiting for; empty if no client reads the blob while it arrives. */
    OptionalLong wanted();
}
