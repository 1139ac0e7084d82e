package ringpull.fetch.source;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.LayerAnnotations;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.fetch.BlobRequest;
import ringpull.origin.Origin;

/**
 * Caches what recently seen manifests state about configs and layers: their sizes, and whether they have a table of
 * contents. The sizes are also passed to the origin. Unlike the announcements of members, manifests are verified, but
 * an image's author may have written false values, so callers must check what they rely on. Thread-safe.
 */
public final class ManifestSizes {
    private static final int BLOBS_MAX = 8_192;
    private static final int MANIFESTS_MAX = 1_024;

    /** An image with more layers cannot be mounted, so it gets no record that would keep their digests. */
    private static final int LAYERS_MAX = 256;

    /** The limits of {@link #smallLayers}. Larger layers gain nothing from an early start, and may not be needed. */
    private static final long SMALL_LAYER_BYTES_MAX = 4 << 20;

    private static final long SMALL_LAYERS_BYTES_MAX = 16 << 20;
    private static final int SMALL_LAYERS_MAX = 16;

    private final Origin origin;
    private final HomeAnswers homes;
    private final Map<Digest, ContentPart> named = Caches.map(BLOBS_MAX);
    private final Map<Named, ChunkedLayer> chunked = Caches.map(BLOBS_MAX);
    private final Map<Named, List<ContentPart>> smallLayers = Caches.map(MANIFESTS_MAX);
    private final Map<Digest, Set<Digest>> indexes = Caches.map(MANIFESTS_MAX);
    private final Set<Named> read = Caches.set(MANIFESTS_MAX);

    /** What a manifest says about its layers counts only in its own repository. */
    private record Named(Optional<Repository> repository, Digest digest) {}

    public ManifestSizes(Origin origin, HomeAnswers homes) {
        this.homes = homes;
        this.origin = origin;
    }

    /** The blob's size; empty if no cached manifest lists it. */
    public OptionalLong of(Digest digest) {
        ContentPart part = named.get(digest);
        return part == null ? OptionalLong.empty() : OptionalLong.of(part.sizeBytes());
    }

    /**
     * Whether a manifest has the digest of the blob's table of contents, which means that clients verify what they
     * read.
     */
    public boolean hasTocDigest(Digest digest) {
        ContentPart part = named.get(digest);
        return part != null && part.hasTocDigest();
    }

    /** Empty unless a cached manifest, public or private, describes the blob as a zstd:chunked layer. */
    public Optional<ChunkedLayer> chunked(Repository repository, Digest digest) {
        return Optional.ofNullable(chunked.get(new Named(Optional.of(repository), digest.content())));
    }

    /** The small layers of the public image that has this config; empty if no cached manifest of the repository lists the config. */
    public List<ContentPart> smallLayers(Repository repository, Digest config) {
        return smallLayers.getOrDefault(new Named(Optional.of(repository), config), List.of());
    }

    /** Whether a cached index, public or private, lists a manifest. */
    public boolean lists(Digest index, Digest manifest) {
        return indexes.getOrDefault(index, Set.of()).contains(manifest);
    }

    /** Whether the request is for a manifest. A private one is requested as a blob. */
    public static boolean isManifest(BlobRequest request) {
        return request.kind() == ContentKind.MANIFEST
                || (request.source().orElse(null) instanceof PrivateSource granted
                        && granted.grants().stream().anyMatch(grant -> grant.kind() == ContentKind.MANIFEST));
    }

    /** Whether the blob is small enough for its home to return it in one message. */
    boolean isSmall(Digest digest) {
        return of(digest).orElse(Long.MAX_VALUE) <= HomeAnswers.SMALL_BYTES;
    }

    /**
     * Records the config and layers of a verified manifest, once per repository. Of a private manifest, only the zstd:chunked
     * layers are recorded. Malformed content is ignored.
     */
    public void learn(BlobFile manifest, Optional<Repository> repository) throws IOException {
        Named name = new Named(repository, manifest.digest());
        if (manifest.sizeBytes() > ManifestJson.BYTES_MAX || read.contains(name)) {
            return;
        }
        try {
            byte[] json = manifest.read();
            ManifestJson.Parsed parsed = ManifestJson.parse(manifest.digest(), ByteBuffer.wrap(json), "");
            if (!manifest.digest().isPrivate()) {
                repository.ifPresent(source -> homes.noteParts(source, manifest.digest(), smallParts(parsed)));
            }
            if (parsed instanceof ManifestJson.Parsed.Index(var children) && children.size() <= LAYERS_MAX) {
                indexes.put(manifest.digest().content(), Set.copyOf(smallParts(parsed)));
            }
            if (parsed instanceof ManifestJson.Parsed.Manifest(ContentPart config, var layers)) {
                if (!manifest.digest().isPrivate()) {
                    learn(Stream.concat(Stream.of(config), layers.stream()));
                    if (config.isImageConfig()) {
                        smallLayers.put(new Named(repository, config.digest()), firstSmall(layers));
                    }
                }
                if (layers.size() <= LAYERS_MAX && layers.stream().anyMatch(ContentPart::hasTocDigest)) {
                    learnChunked(repository, layers, LayerAnnotations.of(manifest.digest(), json));
                }
            }
        } catch (MalformedManifest | EOFException e) {
            // Rejecting a malformed manifest is left to the client.
        }
        read.add(name); // last, because a concurrent caller must not pass the manifest on before its parts are known
    }

    /** The blobs that a home can return in one message. */
    private static List<Digest> smallParts(ManifestJson.Parsed parsed) {
        return switch (parsed) {
            case ManifestJson.Parsed.Index(var children) ->
                children.stream().map(ManifestJson.Child::digest).toList();
            case ManifestJson.Parsed.Manifest(ContentPart config, var layers) ->
                Stream.concat(Stream.of(config), layers.stream())
                        .filter(part -> part.sizeBytes() <= HomeAnswers.SMALL_BYTES)
                        .map(ContentPart::digest)
                        .toList();
            case ManifestJson.Parsed.Artifact _ -> List.of();
        };
    }

    /** Leaves out the layers with a table of contents, of which a lazy snapshotter reads only parts. */
    private static List<ContentPart> firstSmall(List<ContentPart> layers) {
        List<ContentPart> chosen = new ArrayList<>();
        long leftBytes = SMALL_LAYERS_BYTES_MAX;
        for (ContentPart layer : layers) {
            if (layer.sizeBytes() <= Math.min(SMALL_LAYER_BYTES_MAX, leftBytes)
                    && !layer.hasTocDigest()
                    && !layer.foreign()
                    && chosen.size() < SMALL_LAYERS_MAX) {
                chosen.add(layer);
                leftBytes -= layer.sizeBytes();
            }
        }
        return List.copyOf(chosen);
    }

    private void learnChunked(
            Optional<Repository> repository, List<ContentPart> layers, List<Map<String, String>> annotations) {
        Set<Digest> all = layers.stream().map(ContentPart::digest).collect(Collectors.toUnmodifiableSet());
        for (int i = 0; i < layers.size(); i++) {
            if (annotations.get(i).keySet().stream()
                    .anyMatch(name -> name.endsWith(".zstd-chunked.manifest-position"))) {
                chunked.put(
                        new Named(repository, layers.get(i).digest()),
                        new ChunkedLayer(layers.get(i).sizeBytes(), all));
            }
        }
    }

    private void learn(Stream<ContentPart> parts) {
        parts.forEach(part -> {
            named.put(part.digest(), part);
            origin.expect(part.digest(), part.sizeBytes());
        });
    }
}
