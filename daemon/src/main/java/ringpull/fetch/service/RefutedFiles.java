package ringpull.fetch.service;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.fetch.BlobRequest;

/**
 * Pauses the downloads of a file that repeatedly fails verification. Loaders and volumes retry for a long time, and each attempt would
 * cost a copy. A registry's blobs are not paused, because their clients turn to the registry. Thread-safe.
 */
final class RefutedFiles {
    private static final int FAILURES_WITHOUT_PAUSE = 3;
    private static final Duration FIRST_PAUSE = Duration.ofMinutes(1);
    private static final int DOUBLINGS_MAX = 6;

    /** The source is part of the key, so that a wrong URL does not delay the right one. */
    private record File(Digest digest, Optional<String> source) {
        static File of(BlobRequest request) {
            return new File(request.digest(), request.source().map(Source::wireName));
        }
    }

    private record Failures(int count, long lastNanos) {}

    private final Map<File, Failures> files;
    private final LongSupplier nanoTime;

    RefutedFiles(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
        files = Caches.map(4096, Duration.ofDays(1), nanoTime);
    }

    synchronized void add(BlobRequest request) {
        if (request.source().isPresent() && request.repository().isEmpty()) {
            Failures earlier = files.get(File.of(request));
            files.put(File.of(request), new Failures(earlier == null ? 1 : earlier.count + 1, nanoTime.getAsLong()));
        }
    }

    /** Says why the file is not downloaded now; empty if it may be. */
    Optional<String> pause(BlobRequest request) {
        Failures failures = files.get(File.of(request));
        if (failures == null || failures.count <= FAILURES_WITHOUT_PAUSE) {
            return Optional.empty();
        }
        int doublings = Math.min(failures.count - FAILURES_WITHOUT_PAUSE - 1, DOUBLINGS_MAX);
        Duration left = FIRST_PAUSE.multipliedBy(1L << doublings).minusNanos(nanoTime.getAsLong() - failures.lastNanos);
        return left.isPositive()
                ? Optional.of(
                        failures.count + " downloads of this file did not match its SHA-256: check the file at its"
                                + " origin. The next download can start in " + (left.toSeconds() + 1) + " s")
                : Optional.empty();
    }
}
