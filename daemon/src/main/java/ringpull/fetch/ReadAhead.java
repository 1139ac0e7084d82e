package ringpull.fetch;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ImagePart;

/**
 * Chooses the small layers to download before containerd requests them. It requests three at a time, and three small ones leave the
 * links of a swarm mostly idle. It skips the first layers if it has unpacked them, and requests the others in any order. So only layers
 * above the lowest requested one are chosen. Thread-safe.
 */
public final class ReadAhead {
    private static final int LAYERS_MAX = 16;
    private static final long BYTES_MAX = 12 << 20;
    private static final int IMAGES_MAX = 64;

    /** A layer is chosen once in this time, so that later requests do not repeat a download that has failed. */
    private static final Duration CHOSEN_FOR = Duration.ofMinutes(5);

    /** The most recently requested image comes first. */
    private final SequencedMap<Image, Pull> pulls = new LinkedHashMap<>();

    private final Set<Digest> chosen;

    private record Image(Repository repository, Digest manifest) {}

    /** @param isEligible false for a layer that has its own URLs, or that a snapshotter may read in ranges */
    private record Layer(Digest digest, long sizeBytes, boolean isEligible) {}

    private record Pull(List<Layer> layers, Set<Digest> requested) {
        boolean contains(Digest digest) {
            return layers.stream().anyMatch(layer -> layer.digest.equals(digest));
        }

        List<Layer> pending() {
            return layers.stream()
                    .dropWhile(layer -> !requested.contains(layer.digest))
                    .filter(layer -> layer.isEligible && !requested.contains(layer.digest))
                    .toList();
        }
    }

    ReadAhead(LongSupplier nanoTime) {
        chosen = Caches.set(IMAGES_MAX * LAYERS_MAX, CHOSEN_FOR, nanoTime);
    }

    /** Returns the layers to read ahead, of those that the client is yet to request. */
    public static <T> List<T> window(List<T> pending, ToLongFunction<T> sizeBytes) {
        List<T> window = new ArrayList<>();
        long totalBytes = 0;
        for (T layer : pending.subList(0, Math.min(pending.size(), LAYERS_MAX))) {
            long bytes = sizeBytes.applyAsLong(layer);
            if (bytes > 0 && bytes <= BYTES_MAX) {
                totalBytes += bytes;
                if (totalBytes > BYTES_MAX) {
                    break;
                }
                window.add(layer);
            }
        }
        return window;
    }

    synchronized void learn(Repository repository, Digest manifest, List<ImagePart> parts) {
        // A layer that occurs twice, such as an empty one, counts at its last position: containerd may have all before
        // that.
        List<Layer> layers = parts.reversed().stream()
                .map(part -> new Layer(part.digest(), part.sizeBytes(), !part.foreign() && !part.hasTocDigest()))
                .distinct()
                .toList()
                .reversed();
        pulls.putFirst(new Image(repository, manifest), new Pull(layers, new HashSet<>()));
        if (pulls.size() > IMAGES_MAX) {
            pulls.pollLastEntry();
        }
    }

    /** Begins another pull of a known image, and prefers it to others that have the same layers. */
    synchronized void requestedAgain(Repository repository, Digest manifest) {
        Image image = new Image(repository, manifest);
        Pull pull = pulls.get(image);
        if (pull != null) {
            pull.requested.clear();
            pulls.putFirst(image, pull);
        }
    }

    /** Records a request, and returns at most so many layers to start with it. None of them was returned before. */
    synchronized List<Digest> requested(Repository repository, Digest digest, int layersMax) {
        List<Digest> next = new ArrayList<>();
        for (Map.Entry<Image, Pull> entry : pulls.entrySet()) {
            Pull pull = entry.getValue();
            if (entry.getKey().repository.equals(repository) && pull.contains(digest)) {
                pull.requested.add(digest);
                for (Layer layer : window(pull.pending(), Layer::sizeBytes)) {
                    if (next.size() < layersMax && chosen.add(layer.digest)) {
                        next.add(layer.digest);
                    }
                }
                break;
            }
        }
        return next;
    }
}
