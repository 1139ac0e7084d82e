package ringpull.cluster.swarm.wire;

import java.util.LinkedHashMap;
import java.util.Map;
import ringpull.core.blob.Digest;

/** Manifests that this node lately said a tag to mean: whoever was told so may ask for them here. For any thread. */
final class RecentMeanings {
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
