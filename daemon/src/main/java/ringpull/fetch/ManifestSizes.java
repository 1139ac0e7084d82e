package ringpull.fetch;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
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
import ringpull.origin.Origin;

/**
 * Caches what recently seen manifests state about configs and layers: their sizes, and whether they have a table of
 * contents. The sizes are also passed to the origin. Unlike the announcements of members, manifests are verified, but
 * an image's author may have written false values, so callers must check what they rely on. Thread-safe.
 */
final class ManifestSizes {
    private static final int BLOBS_MAX = 8_192;
    private static final int MANIFESTS_MAX = 1_024;

    /** An image with more layers cannot be mounted, so it gets no record that would keep their digests. */
    private static final int LAYERS_MAX = 256;

    private final Origin origin;
    private final Map<Digest, ContentPart> named = Caches.map(BLOBS_MAX);
    private final Map<Named, ChunkedLayer> chunked = Caches.map(BLOBS_MAX);
    private final Set<Named> read = Caches.set(MANIFESTS_MAX);

    /** What a manifest says about rebuilding a layer counts only in its own repository. */
    private record Named(Optional<Repository> repository, Digest digest) {}

    ManifestSizes(Origin origin) {
        this.origin = origin;
    }

    /** The blob's size; empty if no cached manifest lists it. */
    OptionalLong of(Digest digest) {
        ContentPart part = named.get(digest);
        return part == null ? OptionalLong.empty() : OptionalLong.of(part.sizeBytes());
    }

    /**
     * Whether a manifest has the digest of the blob's table of contents, which means that clients verify what they
     * read.
     */
    boolean hasTocDigest(Digest digest) {
        ContentPart part = named.get(digest);
        return part != null && part.hasTocDigest();
    }

    /** Empty unless a cached manifest, public or private, describes the blob as a zstd:chunked layer. */
    Optional<ChunkedLayer> chunked(Repository repository, Digest digest) {
        return Optional.ofNullable(chunked.get(new Named(Optional.of(repository), digest.content())));
    }

    /** Whether the request is for a manifest. A private one is requested as a blob. */
    static boolean isManifest(BlobRequest request) {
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
     * layers are recorded. Indexes and malformed content are ignored.
     */
    void learn(BlobFile manifest, Optional<Repository> repository) throws IOException {
        if (manifest.sizeBytes() > ManifestJson.BYTES_MAX || !read.add(new Named(repository, manifest.digest()))) {
            return;
        }
        try {
            byte[] json = manifest.read();
            if (ManifestJson.parse(manifest.digest(), ByteBuffer.wrap(json), "")
                    instanceof ManifestJson.Parsed.Manifest(ContentPart config, var layers)) {
                if (!manifest.digest().isPrivate()) {
                    learn(Stream.concat(Stream.of(config), layers.stream()));
                }
                if (layers.size() <= LAYERS_MAX && layers.stream().anyMatch(ContentPart::hasTocDigest)) {
                    learnChunked(repository, layers, LayerAnnotations.of(manifest.digest(), json));
                }
            }
        } catch (MalformedManifest | EOFException e) {
            return; // rejecting a malformed manifest is left to the client
        } catch (IOException e) {
            read.remove(new Named(repository, manifest.digest())); // the next request tries again
            throw e;
        }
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
