package ringpull.cluster.home;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;

/**
 * The name by which this node has recently reached each manifest and small blob: a tag, or the digest of the first manifest. Members
 * that pull an image by the same name therefore choose the same home for all its small parts. Thread-safe.
 */
final class ImageNames {
    private static final int PARTS_MAX = 8_192;

    /** The further parts of a very long list are left to their own homes. */
    private static final int PARTS_PER_MANIFEST_MAX = 256;

    private final Map<Part, ImageName> names = Caches.map(PARTS_MAX);

    private record Part(Source source, Digest digest) {}

    void noteRoot(ImageName tag, Digest root) {
        names.put(new Part(tag.source(), root), tag);
    }

    void noteParts(Source source, Digest manifest, List<Digest> parts) {
        ImageName name = of(source, manifest).orElseGet(() -> new ImageName(source, manifest.toString()));
        parts.stream().limit(PARTS_PER_MANIFEST_MAX).forEach(part -> names.put(new Part(source, part), name));
    }

    Optional<ImageName> of(Source source, Digest digest) {
        return Optional.ofNullable(names.get(new Part(source, digest)));
    }
}
