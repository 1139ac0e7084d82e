package ringpull.api.mirror;

import java.time.Duration;
import java.util.Map;
import java.util.function.LongSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/**
 * Blobs whose responses were aborted recently. Their clients resume at once, and must get a 404 instead of a second wait:
 * containerd then downloads the rest from the registry, whereas a few responses without data fail the pull. Thread-safe.
 */
final class BrokenOffBlobs {
    static final int DIGESTS_MAX = 1024;

    /** Clients resume within milliseconds; after this time a request is a new one. */
    static final Duration KEPT = Duration.ofSeconds(30);

    /** For each blob, whether a client received no bytes, so that it resumes without a Range header. */
    private final Map<Digest, Boolean> entries;

    BrokenOffBlobs(LongSupplier nanoTime) {
        entries = Caches.map(DIGESTS_MAX, KEPT, nanoTime);
    }

    synchronized void note(Digest digest, boolean emptyHanded) {
        entries.put(digest, emptyHanded || entries.getOrDefault(digest, false));
    }

    /** Whether a request may be the resume of an answer that was broken off. */
    boolean mayResume(Digest digest, boolean hasRange) {
        Boolean emptyHanded = entries.get(digest);
        return emptyHanded != null && (hasRange || emptyHanded);
    }
}
