package ringpull.catalog.name;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;

/** Lists the parts of an image from the manifests on this node. It downloads nothing, so other platforms are left out. */
final class StoredParts {
    private static final int INDEX_DEPTH_MAX = 3;
    private static final int PARTS_MAX = 16_384;

    private final FileBlobStore store;
    private final Source source;
    private final Map<Digest, NamedContent.Part> parts = new LinkedHashMap<>();
    private final Set<Digest> manifests = new HashSet<>();
    private boolean hasLayers;
    private int partsMax = PARTS_MAX;

    StoredParts(FileBlobStore store, Source source, Digest root) throws IOException {
        this.store = store;
        this.source = source;
        visit(root, 0);
    }

    /** Empty if the root is missing, or is an index of which no manifest is here. */
    List<NamedContent.Part> parts() {
        return hasLayers ? List.copyOf(parts.values()) : List.of();
    }

    /** The root and the manifests below it, whether they are here or not. */
    Set<Digest> manifests() {
        return manifests;
    }

    private void visit(Digest digest, int depth) throws IOException {
        if (depth > INDEX_DEPTH_MAX || parts.size() + manifests.size() > partsMax || !manifests.add(digest)) {
            return;
        }
        Optional<BlobSummary> blob = store.names()
                .stored(new NamedContent.Part(digest, 0, "", source))
                .filter(found -> found.sizeBytes() <= ManifestJson.BYTES_MAX);
        Optional<BlobFile> opened =
                blob.isEmpty() ? Optional.empty() : store.inspect(blob.get().digest());
        if (opened.isEmpty()) {
            return;
        }
        ManifestJson.Parsed parsed;
        try (BlobFile file = opened.get()) {
            parsed = ManifestJson.parse(digest, ByteBuffer.wrap(file.read()), "");
            parts.put(digest, new NamedContent.Part(digest, file.sizeBytes(), "", source));
        } catch (MalformedManifest e) {
            return;
        }
        switch (parsed) {
            case ManifestJson.Parsed.Index index -> {
                if (index.isPaged() && source.known().isEmpty()) {
                    partsMax = PARTS_MAX + ManifestJson.FILES_MAX;
                }
                for (ManifestJson.Child child : index.manifests()) {
                    visit(child.digest(), depth + 1);
                    if (index.isPaged()) { // without one of its pages, the list is incomplete
                        parts.putIfAbsent(
                                child.digest(), new NamedContent.Part(child.digest(), child.sizeBytes(), "", source));
                    }
                }
            }
            case ManifestJson.Parsed.Manifest(ContentPart config, var layers) -> {
                add(List.of(config));
                add(layers);
            }
            case ManifestJson.Parsed.Artifact(var blobs) -> add(blobs);
        }
    }

    private void add(List<ContentPart> blobs) {
        hasLayers = true;
        blobs.stream()
                .filter(part -> !part.foreign())
                .forEach(part -> parts.putIfAbsent(
                        part.digest(), new NamedContent.Part(part.digest(), part.sizeBytes(), "", source)));
    }
}
