package ringpull.cluster.home;

import java.util.LinkedHashMap;
import java.util.Map;
import ringpull.core.blob.Digest;

/** The manifests that this node has recently resolved tags to. Members may request them here. Thread-safe. */
final class RecentTagDigests {
    private static final int MANIFESTS_MAX = 8_192;

    private final Map<Digest, Boolean> manifests = new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Digest, Boolean> eldest) {
            return size() > MANIFESTS_MAX;
        }
    };

    synchronized void add(Digest manifest) {
        manifests.remove(manifest);
        manifests.put(manifest, Boolean.TRUE);
    }

    synchronized boolean contains(Digest manifest) {
        return manifests.containsKey(manifest);
    }
}
