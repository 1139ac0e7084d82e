package ringpull.api.mirror.exchange;

import java.time.Duration;
import java.util.Map;
import java.util.function.LongSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/**
 * Blobs whose responses were aborted recently. Their clients resume at once, and must get an error instead of a second wait:
 * containerd then downloads the rest from the registry, whereas a few responses without data fail the pull. Thread-safe.
 */
final class AbortedBlobs {
    static final int DIGESTS_MAX = 1024;

    /** Clients resume within milliseconds; after this time a request is a new one. */
    static final Duration LIFETIME = Duration.ofSeconds(30);

    /** For each blob, whether a client received no bytes, so that it resumes without a Range header. */
    private final Map<Digest, Boolean> entries;

    AbortedBlobs(LongSupplier nanoTime) {
        entries = Caches.map(DIGESTS_MAX, LIFETIME, nanoTime);
    }

    synchronized void add(Digest digest, boolean sentNothing) {
        entries.put(digest, sentNothing || entries.getOrDefault(digest, false));
    }

    /** Whether a request may be the resume of an aborted response. */
    boolean mayResume(Digest digest, boolean hasRange) {
        Boolean sentNothing = entries.get(digest);
        return sentNothing != null && (hasRange || sentNothing);
    }
}
