package ringpull.fetch;

import java.time.Duration;
import java.util.Set;
import java.util.function.LongSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/**
 * Remembers the blobs that recently did not fit in the store, so that they are streamed without another attempt to
 * reserve space. Keeps the newest {@value #DIGESTS_MAX} digests.
 */
final class StoreFullCache {
    private static final Duration LASTS = Duration.ofSeconds(30);
    private static final int DIGESTS_MAX = 1024;

    private final Set<Digest> recent;

    StoreFullCache(LongSupplier nanoTime) {
        recent = Caches.set(DIGESTS_MAX, LASTS, nanoTime);
    }

    void add(Digest digest) {
        recent.add(digest);
    }

    boolean contains(Digest digest) {
        return recent.contains(digest);
    }
}
