package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.fetch.range.CachedPart;
import ringpull.origin.OriginStream;

/** The fetcher's result for a request. The mirror turns it into a response with an exhaustive switch. */
public sealed interface Delivery {
    /** The blob is complete and verified on this node. The receiver must close the file. */
    record Complete(BlobFile file, String mediaType) implements Delivery {}

    /** The blob is being downloaded. All waiting clients share one download. */
    record Arriving(Fetch fetch) implements Delivery {}

    /** Only the requested part, which may be sent as it is. The receiver must close it. */
    record Part(CachedPart part) implements Delivery {}

    /** A manifest that a holder has sent. It is verified, and not stored. */
    record Manifest(ByteBuffer bytes) implements Delivery {}

    /**
     * The whole blob from its origin, for this client alone. The receiver must verify it while sending, withhold the last chunk until the
     * digest matches, and close the stream. Only {@link Blobs#peek} may return a stream without TLS.
     *
     * @param reason why the blob is not stored
     */
    record PassThrough(OriginStream stream, Reason reason, String detail) implements Delivery {
        public PassThrough(OriginStream stream) {
            this(stream, Reason.STORE_FULL, "the store is full");
        }
    }

    /**
     * The blob is not available from any source. The mirror responds with 404, so that the client falls back to the
     * registry.
     */
    record Nowhere(Reason reason, String detail) implements Delivery {
        public static final Nowhere NO_SOURCE =
                new Nowhere(Reason.NOT_HELD, "no node in the ring has it, and no registry was named");
    }

    /** Closes the file, the part or the stream of a delivery that is not used. */
    default void release() {
        try {
            switch (this) {
                case Complete complete -> complete.file().close();
                case Part(CachedPart part) -> part.close();
                case PassThrough pass -> pass.stream().close();
                case Arriving _, Manifest _, Nowhere _ -> {}
            }
        } catch (IOException e) {
            FoldedLog.of(Delivery.class).warn("cannot close a stored blob: {}", e.toString());
        }
    }
}
