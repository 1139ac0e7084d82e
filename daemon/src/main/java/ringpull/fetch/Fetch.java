package ringpull.fetch;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.trace.SourceCounts;

/**
 * A download of one blob to this node. Bytes are <em>released</em> when they may be sent to clients. Methods never
 * block and may be called from any thread.
 */
public interface Fetch {
    Digest digest();

    /** The blob's size, once a holder or the origin has reported it. */
    OptionalLong sizeBytes();

    /** The size in a manifest that lists the blob. It may be false. */
    default OptionalLong listedSizeBytes() {
        return OptionalLong.empty();
    }

    /**
     * Whether the size is confirmed rather than just announced: by an origin, by two members that confirm chunks, or by
     * verification.
     */
    boolean isSizeSure();

    /** Whether the whole blob is verified, including its size. */
    boolean isVerified();

    /**
     * The end of the contiguous released bytes that start at this offset; the offset itself if that byte is not
     * released. Once the blob is verified, all bytes are released. The value only grows, unless verification or the
     * download fails.
     */
    long releasedEnd(long offset);

    /**
     * The end of the contiguous downloaded bytes that start at this offset, verified or not; the offset itself if that
     * byte has not arrived.
     */
    default long arrivedEnd(long offset) {
        return releasedEnd(offset);
    }

    /**
     * Records that released bytes are about to be sent to a client.
     *
     * @return false if they must not be sent because verification has just failed; the download then ends, or continues
     *     with other sources
     */
    boolean handOff();

    /**
     * Signals that a client is waiting for the bytes from this offset on, so that they are downloaded first if
     * possible.
     */
    void want(long offset);

    /** Signals that a client is about to read the blob, so that it stays in the page cache. */
    default void willRead() {}

    /** The number of bytes downloaded so far, released or not. */
    long receivedBytes();

    /** The members and origins that the bytes have come from. */
    default List<SourceCounts.Count> sources() {
        return List.of();
    }

    State state();

    /** Present while the download has no source, because its origin is paused. A caller with a short deadline can give up at once. */
    default Optional<Pause> pause() {
        return Optional.empty();
    }

    /** @param untilNanos when the origin may be asked again, in {@link System#nanoTime} */
    record Pause(Reason reason, String detail, long untilNanos) {}

    /** The version of the file that this download has verified and stored; empty if it has stored none. */
    default Optional<FileVersion> storedVersion() {
        return Optional.empty();
    }

    /** Why the download has failed. Like {@link #failureDetail}, it is meaningful only in that state. */
    Reason failureReason();

    String failureDetail();

    /** The value for the response's Content-Type; known as soon as the size is. */
    String mediaType();

    /**
     * Opens the file that is being downloaded. Throws unless {@link #sizeBytes} is known. Reads are valid up to
     * {@link #releasedEnd}. The caller must close the file.
     */
    BlobFile open() throws IOException;

    /**
     * Runs the callback after every change of this download's state or progress, on any of its threads, until the
     * returned subscription is closed. The callback must return quickly. Several changes may be coalesced into one
     * call.
     */
    Subscription onChange(Runnable callback);

    /** Stops the callbacks when closed. */
    interface Subscription extends AutoCloseable {
        @Override
        void close();
    }

    /** The state of a download. */
    enum State {
        RUNNING,
        VERIFIED,
        FAILED
    }
}
