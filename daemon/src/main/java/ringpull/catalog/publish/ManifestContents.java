package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.LayerAnnotations;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.store.BlobStore;

/**
 * What a stored manifest lists.
 *
 * @param parts all blobs, including the manifest
 * @param files the parts that have a path
 */
record ManifestContents(List<ContentPart> parts, Map<String, ContentPart> files) {
    private static final String TITLE = "org.opencontainers.image.title";

    /** Those of all parts; empty like {@link #of}. */
    static List<Digest> digests(BlobStore store, Digest root) throws IOException {
        return of(store, root, false).stream()
                .flatMap(listing -> listing.parts.stream())
                .map(ContentPart::digest)
                .toList();
    }

    /** Empty if the blob or one of its pages is not stored, or is no manifest. */
    static Optional<ManifestContents> of(BlobStore store, Digest root) throws IOException {
        return of(store, root, true);
    }

    private static Optional<ManifestContents> of(BlobStore store, Digest root, boolean withPaths) throws IOException {
        ManifestContents contents = new ManifestContents(new ArrayList<>(), new LinkedHashMap<>());
        try {
            return contents.add(store, root, withPaths) ? Optional.of(contents) : Optional.empty();
        } catch (MalformedManifest e) {
            return Optional.empty();
        }
    }

    private boolean add(BlobStore store, Digest digest, boolean withPaths) throws IOException, MalformedManifest {
        byte[] json;
        try (BlobFile file = store.inspect(digest).orElse(null)) {
            if (file == null || file.sizeBytes() > ManifestJson.BYTES_MAX) {
                return false;
            }
            json = file.read();
        }
        boolean isRoot = parts.isEmpty();
        parts.add(ContentPart.file(digest, json.length));
        List<ContentPart> layers;
        switch (ManifestJson.parse(digest, ByteBuffer.wrap(json), "")) {
            case ManifestJson.Parsed.Index index -> {
                boolean isWhole = isRoot && index.isPaged();
                for (ManifestJson.Child page : index.manifests()) {
                    isWhole = isWhole && add(store, page.digest(), withPaths);
                }
                return isWhole;
            }
            case ManifestJson.Parsed.Manifest manifest -> {
                parts.add(manifest.config());
                layers = manifest.layers();
            }
            case ManifestJson.Parsed.Artifact page -> layers = page.blobs();
        }
        parts.addAll(layers);
        List<Map<String, String>> annotations = withPaths ? LayerAnnotations.of(digest, json) : List.of();
        for (int i = 0; i < Math.min(layers.size(), annotations.size()); i++) {
            String path = annotations.get(i).get(TITLE);
            if (path != null) {
                files.put(path, layers.get(i));
            }
        }
        return true;
    }
}
