package ringpull.origin;

import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;

/** Where a blob comes from when the ring has none. Blocks; called on virtual threads. */
public interface Origin extends AutoCloseable {
    /** Whether a registry's repositories come from here; what does not say otherwise serves every name. */
    default boolean serves(String registry) {
        return true;
    }

    /** Asks what a tag means now. */
    TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException;

    /**
     * Opens a blob's bytes from an offset to the end.
     *
     * @param offsetBytes first byte wanted; at an offset other than 0 only a blob whose size was learnt before
     */
    OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException;

    /**
     * Opens a part of a blob, for one of many members that each read a part. Asked once, without the patience of {@link
     * #open}: the members agree on who asks again and when. The stream ends where the run or the blob does.
     */
    OriginStream openRun(Repository repository, Digest digest, ByteRange run)
            throws OriginException, InterruptedException;

    /**
     * Verifies that the origin gives this content to this node, with as small a request as it allows.
     *
     * @throws OriginException.Denied if the origin refuses this node
     */
    default void probe(Repository repository, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        (kind == ContentKind.MANIFEST
                        ? open(repository, kind, digest, 0)
                        : openRun(repository, digest, new ByteRange(0, 1)))
                .close();
    }

    /** A manifest says how large a blob is: for origins that do not. It may be wrong. */
    default void expect(Digest digest, long sizeBytes) {}

    /**
     * What came of a blob was of no use: something else, or nothing. Where the origin has several sources, the others are asked
     * first from now on.
     *
     * @return whether that makes another attempt worth while
     */
    default boolean doubt(Repository repository, Digest digest) {
        return false;
    }

    @Override
    void close();

    /** @param mediaType without parameters */
    record TagAnswer(Digest digest, String mediaType, long sizeBytes) {}
}
