package ringpull.catalog.image;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.Platform;
import ringpull.core.trace.Journal;

/** One traversal from an image's root to its layers. Used by one thread. */
final class ImageWalk {
    /** Limit of blobs in one image, over all platforms. */
    private static final int PARTS_MAX = 16_384;

    /** Limit for the nesting of indexes. */
    private static final int INDEX_DEPTH_MAX = 3;

    private static final int PLATFORMS_NAMED_MAX = 20;

    private final ImageName name;
    private final Optional<Platform> wanted;
    private final Consumer<PartProgress> progress;
    private final ManifestReader reader;
    private final Journal journal;
    private final Map<Digest, ContentPart> parts = new LinkedHashMap<>();
    private final List<PartProgress> manifests = new ArrayList<>();
    private @Nullable Image image;
    private int partsMax = PARTS_MAX;

    ImageWalk(
            ImageName name,
            Optional<Platform> wanted,
            ManifestReader reader,
            Journal journal,
            Consumer<PartProgress> progress) {
        this.reader = reader;
        this.journal = journal;
        this.name = name;
        this.wanted = wanted;
        this.progress = progress;
    }

    /** How each manifest and index arrived. */
    List<PartProgress> manifests() {
        return manifests;
    }

    Image image() {
        return Objects.requireNonNull(image, "the walk has not begun");
    }

    void begin(Digest root, Optional<Tags.Earlier> earlier) throws PullFailed, InterruptedException {
        visit(root, OptionalLong.empty(), "", 0);
        image = new Image(name, root, earlier, List.copyOf(parts.values()));
    }

    private void visit(Digest digest, OptionalLong promisedBytes, String platform, int depth)
            throws PullFailed, InterruptedException {
        List<Journal.Entry> before = journal.of(digest);
        ManifestReader.Manifest manifest = reader.read(digest, name.source());
        long sizeBytes = manifest.sizeBytes();
        FetchWait.checkSize(digest, promisedBytes.orElse(sizeBytes), OptionalLong.of(sizeBytes));
        switch (parse(digest, manifest.bytes(), platform)) {
            case ManifestJson.Parsed.Index index -> {
                read(digest, ContentPart.Role.INDEX, platform, manifest, before);
                if (depth == INDEX_DEPTH_MAX) {
                    throw PullFailed.of(digest.toString(), Reason.MALFORMED, "too many indexes inside indexes");
                }
                if (index.isPaged() && name.source().known().isEmpty()) {
                    partsMax = PARTS_MAX + ManifestJson.FILES_MAX;
                }
                for (ManifestJson.Child child : index.isPaged() ? index.manifests() : choose(index.manifests())) {
                    if (!parts.containsKey(child.digest())) {
                        String made = index.isPaged() || child.platform() == null
                                ? platform
                                : child.platform().toString();
                        visit(child.digest(), OptionalLong.of(child.sizeBytes()), made, depth + 1);
                    }
                }
            }
            case ManifestJson.Parsed.Manifest(ContentPart config, List<ContentPart> layers) -> {
                read(digest, ContentPart.Role.MANIFEST, platform, manifest, before);
                add(config);
                add(layers);
            }
            case ManifestJson.Parsed.Artifact(List<ContentPart> blobs) -> {
                read(digest, ContentPart.Role.MANIFEST, platform, manifest, before);
                add(blobs);
            }
        }
    }

    private static ManifestJson.Parsed parse(Digest digest, ByteBuffer bytes, String platform) throws PullFailed {
        try {
            return ManifestJson.parse(digest, bytes, platform);
        } catch (MalformedManifest e) {
            throw new PullFailed(Reason.MALFORMED, String.valueOf(e.getMessage()));
        }
    }

    private void read(
            Digest digest,
            ContentPart.Role role,
            String platform,
            ManifestReader.Manifest manifest,
            List<Journal.Entry> before)
            throws PullFailed {
        ContentPart part = new ContentPart(digest, manifest.sizeBytes(), "", role, platform, false);
        add(part);
        PartProgress end;
        if (manifest.here()) {
            end = PartProgress.of(part, part.sizeBytes(), PartProgress.State.HERE, "");
        } else if (manifest.passedFrom().isEmpty()) {
            end = PartProgress.done(part, before, journal.of(digest), "");
        } else {
            end = PartProgress.passed(part, manifest.passedFrom());
        }
        manifests.add(end);
        progress.accept(end);
    }

    private void add(List<ContentPart> layers) throws PullFailed {
        for (ContentPart layer : layers) {
            add(layer);
        }
    }

    private void add(ContentPart part) throws PullFailed {
        ContentPart known = parts.putIfAbsent(part.digest(), part);
        if (known != null && known.sizeBytes() != part.sizeBytes()) {
            throw PullFailed.of(
                    part.digest().toString(),
                    Reason.MALFORMED,
                    "the image lists two sizes: " + known.sizeBytes() + " and " + part.sizeBytes() + " bytes");
        }
        if (parts.size() > partsMax) {
            throw PullFailed.of(name.toString(), Reason.MALFORMED, "more than " + partsMax + " blobs");
        }
    }

    private List<ManifestJson.Child> choose(List<ManifestJson.Child> children) throws PullFailed {
        if (wanted.isEmpty()) {
            return children;
        }
        Optional<ManifestJson.Child> fit = children.stream()
                .filter(child -> rank(child).isPresent())
                .min(Comparator.comparingInt(child -> rank(child).orElseThrow()))
                .or(() -> children.stream()
                        .filter(child -> child.platform() == null)
                        .findFirst());
        if (fit.isEmpty()) {
            String offered = children.stream()
                    .map(child -> String.valueOf(child.platform()))
                    .distinct()
                    .limit(PLATFORMS_NAMED_MAX)
                    .collect(Collectors.joining(", "));
            String what = children.isEmpty() ? "nothing" : offered;
            throw PullFailed.of(
                    name.toString(), Reason.NO_PLATFORM, "it is not made for " + wanted.get() + "; it has: " + what);
        }
        return List.of(fit.get());
    }

    private OptionalInt rank(ManifestJson.Child child) {
        return child.platform() == null
                ? OptionalInt.empty()
                : wanted.orElseThrow().rank(child.platform());
    }
}
