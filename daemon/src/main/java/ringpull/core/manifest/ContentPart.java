package ringpull.core.manifest;

import java.util.Locale;
import ringpull.core.blob.Digest;

/**
 * One blob of an image.
 *
 * @param sizeBytes from the descriptor; 0 for the root of a digest reference until it is read
 * @param mediaType from the descriptor; may be empty
 * @param platform set for the manifests of an index and for their blobs; otherwise empty
 * @param foreign whether this is a foreign layer with its own URLs, which Ringpull does not download
 * @param hasTocDigest whether the manifest has the digest of a table of contents (eStargz, zstd:chunked, SOCI). Clients
 *     that read ranges of such a layer verify them themselves
 */
public record ContentPart(
        Digest digest,
        long sizeBytes,
        String mediaType,
        Role role,
        String platform,
        boolean foreign,
        boolean hasTocDigest) {
    /** Placeholder for the digest of a file that has not been read yet. */
    public static final Digest UNKNOWN_DIGEST = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);

    /** Creates a part without a table of contents. */
    public ContentPart(Digest digest, long sizeBytes, String mediaType, Role role, String platform, boolean foreign) {
        this(digest, sizeBytes, mediaType, role, platform, foreign, false);
    }

    ContentPart withTocDigest() {
        return new ContentPart(digest, sizeBytes, mediaType, role, platform, foreign, true);
    }

    /** The blob's role in the image. */
    public enum Role {
        INDEX,
        MANIFEST,
        CONFIG,
        LAYER;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Returns a part for a file that belongs to no manifest. */
    public static ContentPart file(Digest digest, long sizeBytes) {
        return new ContentPart(digest, sizeBytes, "", Role.LAYER, "", false);
    }

    /** Whether this is the config of a container image, and not that of an artifact. */
    public boolean isImageConfig() {
        return role == Role.CONFIG
                && (mediaType.equals("application/vnd.oci.image.config.v1+json")
                        || mediaType.equals("application/vnd.docker.container.image.v1+json"));
    }
}
