package ringpull.api.mirror.hub;

import java.time.Duration;
import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/** Counts how often in a row the responses with a file were cut. Responses that run at the same time count once. Thread-safe. */
final class CutResponses {
    private final Map<Digest, Integer> cuts = Caches.map(4096, Duration.ofHours(1), System::nanoTime);

    int count(Digest file) {
        return cuts.getOrDefault(file, 0);
    }

    /** @param earlier the count when the response began */
    synchronized void cut(Digest file, int earlier) {
        if (count(file) <= earlier) {
            cuts.put(file, count(file) + 1);
        }
    }

    /** Ends the series. Its last cut still counts, because that client may not have resumed yet. */
    synchronized void completed(Digest file) {
        cuts.replace(file, 1);
    }
}
