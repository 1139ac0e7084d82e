package ringpull.catalog.name;

import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.TypedDigest;
import ringpull.store.NamedContent;

/**
 * A name as the user types it, and the records that it selects.
 *
 * <ul>
 *   <li>A name selects all of its versions, and {@code NAME@VERSION} one of them.
 *   <li>A model without a revision also selects its other revisions and its single files.
 *   <li>A URL that ends with a slash selects everything below it.
 *   <li>A digest selects the names of which it is the version.
 * </ul>
 */
public final class NamePattern {
    private static final int CHARS_MAX = 4_096;

    /** With fewer digits, a prefix could select different content on different nodes. */
    private static final int DIGITS_MIN = 12;

    private static final String HUB = "hf://";
    private static final Pattern URL = Pattern.compile("(?i:https?|s3)://.*");
    private static final Pattern DEFAULT_REVISION = Pattern.compile("^([^@]*)@(?:main|[0-9a-f]{40})(?=/|$)");
    private static final Pattern VERSIONED =
            Pattern.compile("(.+)@((?:sha256:)?[0-9a-f]{" + DIGITS_MIN + ",64})(/.*)?");

    private final String text;
    private final Predicate<NamedContent> selects;
    private final Optional<TypedDigest> digest;

    private NamePattern(String text, Predicate<NamedContent> selects, Optional<TypedDigest> digest) {
        this.text = text;
        this.selects = selects;
        this.digest = digest;
    }

    /** @throws IllegalArgumentException with the reason, if the text cannot be a name */
    public static NamePattern parse(String text) {
        if (text.isBlank() || text.length() > CHARS_MAX) {
            throw new IllegalArgumentException("a name has from 1 to " + CHARS_MAX + " characters");
        }
        Optional<TypedDigest> digest = TypedDigest.parse(text);
        if (digest.isPresent()) {
            if (digest.get().digits().length() < DIGITS_MIN) {
                throw new IllegalArgumentException("give at least " + DIGITS_MIN + " digits of the digest " + text);
            }
            return new NamePattern(
                    text, content -> hasVersion(content, digest.get().digits()), digest);
        }
        Matcher versioned = VERSIONED.matcher(text);
        Predicate<NamedContent> selects = versioned.matches()
                ? named(versioned.group(1) + Objects.requireNonNullElse(versioned.group(3), ""), true)
                        .and(content -> hasVersion(content, versioned.group(2)))
                : named(text, false);
        // A path or a URL may contain what looks like a version.
        return new NamePattern(
                text, versioned.matches() ? selects.or(content -> content.name().equals(text)) : selects, digest);
    }

    /** @param anyTag whether an image's name without a tag selects every tag, and not {@code latest} */
    private static Predicate<NamedContent> named(String text, boolean anyTag) {
        if (text.startsWith("/")) {
            return content -> content.name().equals(text);
        }
        if (text.startsWith(ImageName.RING)) {
            String name = ImageName.checkPublished(text);
            return content -> content.name().equals(name);
        }
        if (text.startsWith(HUB)) {
            String name = ofModel(text);
            boolean isWhole = !text.contains("@") && name.matches("hf://((?:datasets|spaces|kernels)/)?+[^/]+/[^/]+");
            return content -> content.name().equals(name)
                    || (isWhole
                            && (content.name().startsWith(name + "@")
                                    || content.name().startsWith(name + "/")));
        }
        if (URL.matcher(text).matches()) {
            String name = ofUrl(text);
            return content -> name.endsWith("/")
                    ? content.name().startsWith(name)
                    : content.name().equals(name);
        }
        ImageName image = ImageName.parse(text);
        String repository = image.source().toString();
        return anyTag && text.lastIndexOf(':') <= text.lastIndexOf('/')
                ? content -> content.name().startsWith(repository + ":")
                        || content.name().startsWith(repository + "@")
                : content -> content.name().equals(image.toString());
    }

    private static boolean hasVersion(NamedContent content, String beginning) {
        return content.version().startsWith(beginning) || content.version().startsWith("sha256:" + beginning);
    }

    /** The name under which a model is recorded. It omits a commit, which is the version, and the default revision. */
    public static String ofModel(String typed) {
        return DEFAULT_REVISION.matcher(typed).replaceFirst("$1").replaceFirst("/+$", "");
    }

    /** The name under which a URL is recorded. It omits the user and the query, which may be credentials. */
    public static String ofUrl(String typed) {
        return typed.startsWith("s3://")
                ? typed
                : typed.replaceFirst("(?s)[?#].*", "").replaceFirst("://[^/]*@", "://");
    }

    public boolean selects(NamedContent content) {
        return selects.test(content);
    }

    /** Whether the text is a digest. It may then also name a single blob. */
    public boolean isDigest() {
        return digest.isPresent();
    }

    /** Whether the text is this blob's digest. */
    public boolean selects(Digest blob) {
        return digest.isPresent() && blob.hasContent() && digest.get().begins(blob);
    }

    @Override
    public String toString() {
        return URL.matcher(text).matches() ? ofUrl(text) : text;
    }
}
