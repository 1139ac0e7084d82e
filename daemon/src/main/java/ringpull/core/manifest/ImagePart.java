package ringpull.core.manifest;

import java.util.Locale;
import ringpull.core.blob.Digest;

/**
 * One blob of an image.
 *
 * @param sizeBytes as the descriptor says; 0 for the root of a digest reference until it is read
 * @param mediaType as the descriptor says; may be empty
 * @param platform for manifests below an index, and what hangs below them; else empty
 * @param foreign whether it is to be had only under URLs of its own: we do not go there
 * @param hasTocDigest whether the manifest has the digest of a table of contents, as of eStargz, zstd:chunked and SOCI: who reads
 *     such a layer piece by piece checks the pieces himself
 */
public record ImagePart(
        Digest digest,
        long sizeBytes,
        String mediaType,
        Role role,
        String platform,
        boolean foreign,
        boolean hasTocDigest) {
    /** Stands for the digest of a file that has not been read yet. */
    public static final Digest UNKNOWN_DIGEST = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);

    /** Without a table of contents. */
    public ImagePart(Digest digest, long sizeBytes, String mediaType, Role role, String platform, boolean foreign) {
        this(digest, sizeBytes, mediaType, role, platform, foreign, false);
    }

    ImagePart withTocDigest() {
        return new ImagePart(digest, sizeBytes, mediaType, role, platform, foreign, true);
    }

    /** What the blob is to the image. */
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

    /** A file that no manifest names. */
    public static ImagePart file(Digest digest, long sizeBytes) {
        return new ImagePart(digest, sizeBytes, "", Role.LAYER, "", false);
    }
}
