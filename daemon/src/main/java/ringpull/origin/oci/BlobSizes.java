package ringpull.origin.oci;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalLong;
import ringpull.core.blob.Digest;

/** The sizes of blobs according to manifests, for registries that do not send them. Thread-safe. */
final class BlobSizes {
    private static final int BLOBS_MAX = 16_384;

    private final Map<Digest, Long> sizes = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Digest, Long> eldest) {
            return size() > BLOBS_MAX;
        }
    };

    synchronized void learn(Digest digest, long sizeBytes) {
        sizes.put(digest, sizeBytes);
    }

    synchronized OptionalLong of(Digest digest) {
        Long size = sizes.get(digest);
        return size == null ? OptionalLong.empty() : OptionalLong.of(size);
    }
}
