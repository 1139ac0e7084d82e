package ringpull.fetch;

import java.time.Duration;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/**
 * Remembers the blobs that recently did not fit in the store, so that they are streamed without another attempt to
 * reserve space. Keeps the newest {@value #DIGESTS_MAX} digests.
 */
final class StoreFullCache {
    private static final Duration LASTS = Duration.ofSeconds(30);
    private static final int DIGESTS_MAX = 1024;

    /** Whether each blob was pinned when it did not fit. */
    private final Map<Digest, Boolean> recent;

    private final Predicate<Digest> isPinned;

    StoreFullCache(Predicate<Digest> isPinned, LongSupplier nanoTime) {
        this.isPinned = isPinned;
        recent = Caches.map(DIGESTS_MAX, LASTS, nanoTime);
    }

    void add(Digest digest) {
        recent.put(digest, isPinned.test(digest));
    }

    /** False if a pin has reserved the blob's space since. */
    boolean contains(Digest digest) {
        Boolean wasPinned = recent.get(digest);
        return wasPinned != null && (wasPinned || !isPinned.test(digest));
    }
}
