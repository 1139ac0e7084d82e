package ringpull.volume.csi;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import ringpull.core.blob.Digest;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.pull.PullTarget;

/** Reserves a download's blobs in its {@link NamespaceLimits} as soon as their sizes are known. Used by one thread. */
final class VolumeSize implements Consumer<ImagePullEvent>, AutoCloseable {
    private final NamespaceLimits limits;
    private final String namespace;
    private final Map<String, Long> blobs = new HashMap<>();

    /** The name of a URL's file, whose size only the download tells; otherwise empty. */
    private String url = "";

    VolumeSize(NamespaceLimits limits, String namespace) {
        this.limits = limits;
        this.namespace = namespace;
    }

    /** Files on servers count by their names, because their digests are not known in advance. */
    void expect(List<PullTarget> targets) {
        Map<String, Long> listed = new HashMap<>();
        for (PullTarget target : targets) {
            if (target.listed().isPresent()) {
                listed.put(key(target), target.listed().get().sizeBytes());
            } else if (target.isFile()) {
                url = key(target);
            }
        }
        add(listed);
    }

    private static String key(PullTarget target) {
        return Digest.of(target.reference().text().getBytes(StandardCharsets.UTF_8))
                .hex();
    }

    @Override
    public void accept(ImagePullEvent event) {
        add(
                event.hasBlob() && !url.isEmpty()
                        ? Map.of(url, event.getBlob().getSizeBytes())
                        : event.getContents().getBlobBytesMap());
    }

    private void add(Map<String, Long> more) {
        if (!blobs.entrySet().containsAll(more.entrySet())) {
            blobs.putAll(more);
            limits.reserve(this, namespace, blobs);
        }
    }

    Map<String, Long> blobs() {
        return Map.copyOf(blobs);
    }

    @Override
    public void close() {
        limits.release(this);
    }
}
