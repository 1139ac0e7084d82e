package ringpull.catalog.name;

import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.catalog.hub.ModelName;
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
    private static final Pattern REPOSITORY =
            Pattern.compile("hf://(?:(?:datasets|spaces|kernels)/)?+[^/@]+(?:/[^/@]+)?");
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
            return model(text);
        }
        if (!URL.matcher(text).matches()) {
            return image(text, anyTag);
        }
        // Depending on its options, pull takes a URL as a file, as the page of a model, or as an image.
        String name = withLowerCaseHost(ofUrl(text));
        boolean isFolder = name.endsWith("/") && !text.contains("?");
        Predicate<NamedContent> file = content -> isFolder
                ? withLowerCaseHost(content.name()).startsWith(name)
                : withLowerCaseHost(content.name()).equals(name);
        try {
            return file.or(ModelName.isOne(text) ? model(text) : image(text, anyTag));
        } catch (IllegalArgumentException e) {
            return file;
        }
    }

    private static String withLowerCaseHost(String url) {
        return lowerCase(url, url.indexOf('/', url.indexOf("://") + "://".length()));
    }

    /** @param end -1 for the whole text */
    private static String lowerCase(String text, int end) {
        int length = end < 0 ? text.length() : end;
        return text.substring(0, length).toLowerCase(Locale.ROOT) + text.substring(length);
    }

    private static Predicate<NamedContent> model(String text) {
        ModelName model = ModelName.parse(text);
        String name = withLowerCaseRepository(ofModel(model.toString()));
        boolean isWhole = !text.contains("@")
                && model.revision().equals("main")
                && model.file().isEmpty();
        boolean isCommit = model.revision().matches("[0-9a-f]{40}");
        // Without an organization, what follows a slash is another repository.
        boolean hasFiles = model.repository().contains("/");
        return content -> {
            if (!content.name().startsWith(HUB)
                    || (isCommit && !content.version().equals(model.revision()))) {
                return false;
            }
            String recorded = withLowerCaseRepository(content.name());
            return recorded.equals(name)
                    || (isWhole && (recorded.startsWith(name + "@") || (hasFiles && recorded.startsWith(name + "/"))));
        };
    }

    /** The hub ignores the case of a repository, but not that of a revision or a file. */
    private static String withLowerCaseRepository(String model) {
        Matcher repository = REPOSITORY.matcher(model);
        return repository.lookingAt() ? lowerCase(model, repository.end()) : model;
    }

    private static Predicate<NamedContent> image(String text, boolean anyTag) {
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

    /** Whether the text is a URL with a query. It selects the files of every query, because queries are not recorded. */
    public boolean hasQuery() {
        return URL.matcher(text).matches() && !text.startsWith("s3://") && text.contains("?") && !ModelName.isOne(text);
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
