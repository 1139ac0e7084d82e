package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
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
 * @param archives the paths of the files that are extracted as folders. An empty one is an empty folder
 * @param links the targets of symbolic links, by their paths. Those are not in {@code files}
 */
public record ManifestContents(
        List<ContentPart> parts, Map<String, ContentPart> files, Set<String> archives, Map<String, String> links) {
    private static final String TITLE = "org.opencontainers.image.title";
    private static final String UNPACK = "io.deis.oras.content.unpack";
    private static final String LINK = "ringpull.link";

    /** Reads a manifest; empty if it is not available. */
    public interface Manifests {
        Optional<byte[]> read(Digest digest) throws IOException;
    }

    /** The blobs with the small files of a packed tree. Those files are not in {@link #files}. */
    public List<ContentPart> packs() {
        return parts.stream()
                .filter(part -> part.mediaType().equals(ManifestJson.PACK_TYPE))
                .toList();
    }

    /** The files and the packs. */
    List<ContentPart> payload() {
        return Stream.concat(files.values().stream(), packs().stream()).toList();
    }

    /** Those of all parts; empty like {@link #of}. */
    static List<Digest> digests(BlobStore store, Digest root) throws IOException {
        return of(stored(store), root, false).stream()
                .flatMap(listing -> listing.parts.stream())
                .map(ContentPart::digest)
                .toList();
    }

    /** Empty if the blob or one of its pages is not stored, or is no manifest. */
    static Optional<ManifestContents> of(BlobStore store, Digest root) throws IOException {
        return of(stored(store), root);
    }

    /** The same for manifests from elsewhere. */
    public static Optional<ManifestContents> of(Manifests manifests, Digest root) throws IOException {
        return of(manifests, root, true);
    }

    private static Manifests stored(BlobStore store) {
        return digest -> {
            try (BlobFile file = store.inspect(digest).orElse(null)) {
                return file == null || file.sizeBytes() > ManifestJson.BYTES_MAX
                        ? Optional.empty()
                        : Optional.of(file.read());
            }
        };
    }

    private static Optional<ManifestContents> of(Manifests manifests, Digest root, boolean withPaths)
            throws IOException {
        ManifestContents contents =
                new ManifestContents(new ArrayList<>(), new LinkedHashMap<>(), new HashSet<>(), new LinkedHashMap<>());
        try {
            return contents.add(manifests, root, withPaths) ? Optional.of(contents) : Optional.empty();
        } catch (MalformedManifest e) {
            return Optional.empty();
        }
    }

    private boolean add(Manifests manifests, Digest digest, boolean withPaths) throws IOException, MalformedManifest {
        byte[] json = manifests.read(digest).orElse(null);
        if (json == null) {
            return false;
        }
        boolean isRoot = parts.isEmpty();
        parts.add(ContentPart.file(digest, json.length));
        List<ContentPart> layers;
        switch (ManifestJson.parse(digest, ByteBuffer.wrap(json), "")) {
            case ManifestJson.Parsed.Index index -> {
                boolean isWhole = isRoot && index.isPaged();
                for (ManifestJson.Child page : index.manifests()) {
                    isWhole = isWhole && add(manifests, page.digest(), withPaths);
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
            String target = annotations.get(i).get(LINK);
            if (path != null && target != null) {
                links.put(path, target);
            } else if (path != null) {
                files.put(path, layers.get(i));
                if ("true".equals(annotations.get(i).get(UNPACK))) {
                    archives.add(path);
                }
            }
        }
        return true;
    }
}
