package ringpull.origin;

import java.util.Optional;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;

/**
 * The tags under which an image's signatures are found. A registry lists bundles as referrers, which have no tags. A registry
 * origin gives each a numbered tag, so that the ring shares and records the answer as it does for any tag.
 */
public final class SignatureTags {
    /** The limit for the signatures of one digest, in each format. */
    public static final int SIGNATURES_MAX = 32;

    /** The limit for the bundles of one digest. Not every registry lists which of them are attestations. */
    public static final int BUNDLES_MAX = 256;

    /** The annotation that says what a bundle is about. */
    public static final String PREDICATE = "dev.sigstore.bundle.predicateType";

    private static final String SIGNATURE = "https://sigstore.dev/cosign/sign/v1";

    /** The groups are the signed digest's hex digits and the bundle's number. */
    public static final Pattern BUNDLE = Pattern.compile("sha256-([0-9a-f]{64})\\.ringpull-bundle-([0-9]{1,3})");

    private static final String PREFIX = "sha256-";

    private SignatureTags() {}

    /** The tag of cosign 2. */
    public static String layers(Digest signed) {
        return PREFIX + signed.hex() + ".sig";
    }

    /** @param number counts from 0, without gaps */
    public static String bundle(Digest signed, int number) {
        return PREFIX + signed.hex() + ".ringpull-bundle-" + number;
    }

    /** @param predicate the value of {@link #PREDICATE}; empty if it is missing */
    public static boolean mayBeSignature(String predicate) {
        return predicate.isEmpty() || predicate.equals(SIGNATURE);
    }

    /** Whether this is a tag of {@link #layers} or {@link #bundle}. */
    public static boolean isSignature(String tag) {
        return isAttachment(tag) && (tag.endsWith(".sig") || BUNDLE.matcher(tag).matches());
    }

    /** The digest that a signature's tag belongs to; empty for other tags. */
    public static Optional<Digest> subject(String tag) {
        return isSignature(tag)
                ? Digest.tryParse(tag.substring(0, tag.indexOf('.')).replace('-', ':'))
                : Optional.empty();
    }

    /** Whether a tag names something that is attached to an image. */
    public static boolean isAttachment(String tag) {
        return tag.matches(PREFIX + "[0-9a-f]{64}(?:\\..*)?");
    }
}
