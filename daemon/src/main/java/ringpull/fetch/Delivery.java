package ringpull.fetch;

import ringpull.core.blob.BlobFile;
import ringpull.origin.OriginStream;

/** The fetcher's result for a request. The mirror turns it into a response with an exhaustive switch. */
public sealed interface Delivery {
    /** The blob is complete and verified on this node. The receiver must close the file. */
    record Complete(BlobFile file, String mediaType) implements Delivery {}

    /** The blob is being downloaded. All waiting clients share one download. */
    record Arriving(Fetch fetch) implements Delivery {}

    /**
     * A stream that bypasses the store. If the store is full, it is a stream from an authenticated origin, from offset
     * 0, for this client alone: the receiver must verify it while sending, and withhold the last chunk until the digest
     * matches. A {@link ringpull.fetch.part.PartStream} contains only the requested part, and may be sent as it is. The
     * receiver must close either kind.
     */
    record PassThrough(OriginStream stream) implements Delivery {}

    /**
     * The blob is not available from any source. The mirror responds with 404, so that the client falls back to the
     * registry.
     */
    record Nowhere(String reason, String detail) implements Delivery {}
}
