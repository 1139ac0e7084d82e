package ringpull.origin;

import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.StreamLimit;

/** The source of a blob that no member has. Blocks; called on virtual threads. */
public interface Origin extends AutoCloseable {
    /** A file up to this size is read with one request. It is not worth a swarm or any further request. */
    long SMALL_FILE_BYTES = 8 << 20;

    /** Resolves a tag to its current digest. */
    TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException;

    /**
     * Opens a blob's bytes from an offset to the end.
     *
     * @param offsetBytes first byte wanted; at an offset other than 0 only a blob whose size was learnt before
     */
    OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException;

    /**
     * Opens a range of a blob that several members download together. Unlike {@link #open} it does not retry, because the
     * members coordinate retries. The stream ends at the end of the range or of the blob.
     */
    OriginStream openRun(Source source, Digest digest, ByteRange run) throws OriginException, InterruptedException;

    /**
     * Verifies that the origin gives this content to this node, with as small a request as it allows.
     *
     * @throws OriginException.Denied if the origin refuses this node
     */
    default void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        (kind == ContentKind.MANIFEST ? open(source, kind, digest, 0) : openRun(source, digest, new ByteRange(0, 1)))
                .close();
    }

    /** Connects and obtains a token for a repository, because downloads will follow. The content is only named, and not downloaded. */
    default void logInAhead(Source source, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {}

    /** Whether this node has a route to the origin, so that it gets any response, even an error. May send a small request. */
    default boolean isReachable(Source source) throws InterruptedException {
        return true;
    }

    /** Passes on a blob's size from a manifest, for origins that do not send one. It may be wrong. */
    default void expect(Digest digest, long sizeBytes) {}

    /**
     * Reports that a download was wrong or empty. If the origin has several endpoints, the others are tried first from now on.
     *
     * @return whether another attempt may succeed
     */
    default boolean markSuspect(Source source, Digest digest) {
        return false;
    }

    /** Returns a new download's share of this node's streams. It gets one stream, unless the origin has a {@link StreamLimit}. */
    default StreamLimit.Share streams() {
        return new StreamLimit(1, System::nanoTime).share();
    }

    @Override
    void close();

    /** @param mediaType without parameters */
    record TagAnswer(Digest digest, String mediaType, long sizeBytes) {}
}
