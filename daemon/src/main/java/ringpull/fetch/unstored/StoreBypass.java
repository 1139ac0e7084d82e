package ringpull.fetch.unstored;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Caches;
import ringpull.store.BlobStore;

/**
 * Decides which blobs are streamed without another attempt to store them: all while the store fails, and the newest
 * {@value #DIGESTS_MAX} that recently did not fit.
 */
public final class StoreBypass {
    private static final Duration LASTS = Duration.ofSeconds(30);
    private static final int DIGESTS_MAX = 1024;

    /** Whether each blob was pinned when it did not fit. */
    private final Map<Digest, Boolean> recent;

    private final BlobStore store;

    /** Why a blob is not stored. */
    public record Cause(Reason reason, String detail) {
        static final Cause FULL = new Cause(Reason.STORE_FULL, "the store is full");

        OriginReason forOrigin() {
            return reason == Reason.STORE_FULL ? OriginReason.STORE_FULL : OriginReason.STORE_FAILED;
        }
    }

    public StoreBypass(BlobStore store, LongSupplier nanoTime) {
        this.store = store;
        recent = Caches.map(DIGESTS_MAX, LASTS, nanoTime);
    }

    public void noteFull(Digest digest) {
        recent.put(digest, store.isPinned(digest));
    }

    /** False if a pin has reserved the blob's space since. */
    public boolean didNotFit(Digest digest) {
        Boolean wasPinned = recent.get(digest);
        return wasPinned != null && (wasPinned || !store.isPinned(digest));
    }

    public Optional<Cause> cause(Digest digest) {
        return store.fault(digest)
                .map(text -> new Cause(Reason.STORE_FAILED, text))
                .or(() -> Optional.of(Cause.FULL).filter(_ -> didNotFit(digest)));
    }

    public boolean applies(Digest digest) {
        return cause(digest).isPresent();
    }
}
