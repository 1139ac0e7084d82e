package ringpull.fetch;

import ringpull.core.blob.BlobFile;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Reason;
import ringpull.origin.OriginStream;

/** The fetcher's result for a request. The mirror turns it into a response with an exhaustive switch. */
public sealed interface Delivery {
    /** The blob is complete and verified on this node. The receiver must close the file. */
    record Complete(BlobFile file, String mediaType) implements Delivery {}

    /** The blob is being downloaded. All waiting clients share one download. */
    record Arriving(Fetch fetch) implements Delivery {}

    /**
     * A stream that bypasses the store, and that the caller must close. There are two kinds. If the store is full or fails, the
     * whole blob is streamed from an authenticated origin for this client alone: the caller must verify it while
     * sending, and withhold the last chunk until the digest matches. A {@link ringpull.fetch.range.PartStream} contains
     * only the requested part, and may be sent as it is.
     */
    record PassThrough(OriginStream stream) implements Delivery {
        /** Why a whole blob is not stored. */
        public Reason reason() {
            return cause().reason();
        }

        public String detail() {
            return cause().detail();
        }

        public OriginReason originReason() {
            return cause().forOrigin();
        }

        private StoreBypass.Cause cause() {
            return stream instanceof UnstoredStream whole ? whole.cause() : StoreBypass.Cause.FULL;
        }
    }

    /**
     * The blob is not available from any source. The mirror responds with 404, so that the client falls back to the
     * registry.
     */
    record Nowhere(Reason reason, String detail) implements Delivery {}
}
