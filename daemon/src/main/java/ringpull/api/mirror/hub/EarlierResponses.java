package ringpull.api.mirror.hub;

import java.time.Duration;
import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;

/** What has happened to this daemon's responses with each file, for the loaders that can start over. Thread-safe. */
final class EarlierResponses {
    private static final int FILES_MAX = 4096;
    private static final Duration REMEMBERED = Duration.ofHours(1);

    /** A forwarder may cut a response that it has received whole. Only the restarts show that, and one cut may cause many. */
    private static final int RESTARTS_PER_CUT = 128;

    private final Map<Digest, Integer> cuts = Caches.map(FILES_MAX, REMEMBERED, System::nanoTime);
    private final Map<Digest, Integer> restarts = Caches.map(FILES_MAX, REMEMBERED, System::nanoTime);

    /** How often in a row the downloads of a file were cut. */
    int cuts(Digest file) {
        return cuts.getOrDefault(file, 0) + restarts.getOrDefault(file, 0) / RESTARTS_PER_CUT;
    }

    /** @param earlier the count when the download began, so that downloads which run at the same time count once */
    synchronized void cut(Digest file, int earlier) {
        if (cuts(file) <= earlier) {
            cuts.merge(file, 1, Integer::sum);
        }
    }

    synchronized void completed(Digest file) {
        cuts.remove(file);
    }

    synchronized void restarted(Digest file) {
        restarts.merge(file, 1, Integer::sum);
    }
}
