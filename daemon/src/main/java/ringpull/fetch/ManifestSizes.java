package ringpull.fetch;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ImagePart;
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

    private final Origin origin;
    private final Map<Digest, ImagePart> named = Caches.map(BLOBS_MAX);
    private final Set<Digest> read = Caches.set(MANIFESTS_MAX);

    ManifestSizes(Origin origin) {
        this.origin = origin;
    }

    /** The blob's size; empty if no cached manifest lists it. */
    OptionalLong of(Digest digest) {
        ImagePart part = named.get(digest);
        return part == null ? OptionalLong.empty() : OptionalLong.of(part.sizeBytes());
    }

    /**
     * Whether a manifest has the digest of the blob's table of contents, which means that clients verify what they
     * read.
     */
    boolean hasTocDigest(Digest digest) {
        ImagePart part = named.get(digest);
        return part != null && part.hasTocDigest();
    }

    /** Whether the blob is small enough for its home to return it in one message. */
    boolean isSmall(Digest digest) {
        return of(digest).orElse(Long.MAX_VALUE) <= HomeAnswers.SMALL_BYTES;
    }

    /**
     * Records the config and layers of a verified manifest, once per digest. Indexes and malformed content are ignored.
     */
    void learn(BlobFile manifest) throws IOException {
        if (manifest.sizeBytes() > ManifestJson.BYTES_MAX || !read.add(manifest.digest())) {
            return;
        }
        try {
            if (ManifestJson.parse(manifest.digest(), ByteBuffer.wrap(manifest.read()), "")
                    instanceof ManifestJson.Parsed.Manifest(ImagePart config, var layers)) {
                learn(Stream.concat(Stream.of(config), layers.stream()));
            }
        } catch (MalformedManifest | EOFException e) {
            return; // rejecting a malformed manifest is left to the client
        }
    }

    private void learn(Stream<ImagePart> parts) {
        parts.forEach(part -> {
            named.put(part.digest(), part);
            origin.expect(part.digest(), part.sizeBytes());
        });
    }
}
