package ringpull.catalog.name;

import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.TypedDigest;
import ringpull.store.NamedContent;

/**
 * A name as the user types it, and the records that it selects.
 *
 * <ul>
 *   <li>A name selects all of its versions, and {@code NAME@VERSION} one of them.
 *   <li>{@code NAME:TAG@DIGEST} also selects {@code NAME@DIGEST}, because clients request it without the tag.
 *   <li>{@code PATH@DIGEST} selects those added files under any path, or under their digest.
 *   <li>A model without a revision also selects its other revisions and its single files.
 *   <li>A URL that ends with a slash, or a folder of a bucket or a share, selects everything below it.
 *   <li>A digest selects the names of which it is the version.
 * </ul>
 */
public final class NamePattern {
    private static final int CHARS_MAX = 4_096;

    private static final Pattern HOST = Pattern.compile("[^/]*");
    private static final Pattern REPOSITORY = Pattern.compile("(?:(?:datasets|spaces|kernels)/)?+[^/@]+(?:/[^/@]+)?");

    private static final Pattern DEFAULT_REVISION = Pattern.compile("^([^@]*)@(?:main|[0-9a-f]{40})(?=/|$)");

    private final Reference reference;
    private final Predicate<NamedContent> selects;
    private final Optional<TypedDigest> digest;

    private NamePattern(Reference reference, Predicate<NamedContent> selects, Optional<TypedDigest> digest) {
        this.reference = reference;
        this.selects = selects;
        this.digest = digest;
    }

    /** @throws IllegalArgumentException with the reason, if the text cannot be a name */
    public static NamePattern parse(String text) {
        if (text.isBlank() || text.length() > CHARS_MAX) {
            throw new IllegalArgumentException("a name has from 1 to " + CHARS_MAX + " characters");
        }
        Reference reference = Reference.parse(text);
        if (reference instanceof Reference.Blob blob) {
            if (blob.digest().digits().length() < Reference.Versioned.DIGITS_MIN) {
                throw new IllegalArgumentException(
                        "give at least " + Reference.Versioned.DIGITS_MIN + " digits of the digest " + text);
            }
            return new NamePattern(reference, named(blob, false), Optional.of(blob.digest()));
        }
        Predicate<NamedContent> selects = reference
                .versioned()
                .map(versioned -> withVersion(Reference.parse(versioned.name().text() + versioned.path()))
                        .and(content -> versioned.selects(content.version()))
                        .or(exactly(reference.text())))
                .orElseGet(() -> named(reference, false));
        return new NamePattern(reference, selects, Optional.empty());
    }

    private static Predicate<NamedContent> withVersion(Reference name) {
        return name instanceof Reference.Added ? NamedContent::isAdded : named(name, true);
    }

    /** The text that selects added files on any node, and no other name of them. */
    public static String ofAdded(NamedContent added) {
        return (added.name().startsWith("/") ? added.name() : "/") + "@" + added.version();
    }

    /** @param anyTag whether an image's name without a tag selects every tag, and not {@code latest} */
    private static Predicate<NamedContent> named(Reference reference, boolean anyTag) {
        return switch (reference) {
            case Reference.Added _, Reference.Other _ -> exactly(reference.text());
            case Reference.Shared(String path) ->
                exactly(path).or(content -> content.name().startsWith(path.endsWith("/") ? path : path + "/"));
            case Reference.Published published -> exactly(ImageName.checkPublished(published.text()));
            case Reference.Image image -> image(image, anyTag);
            case Reference.Model model -> model.isPage() ? model(model).or(file(model)) : model(model);
            case Reference.Bucket objects -> {
                String folder = withSlash(objects);
                yield content -> Reference.parse(content.name()) instanceof Reference.Bucket recorded
                        && withSlash(recorded).startsWith(folder);
            }
            case Reference.Url url -> {
                // Depending on its options, pull takes a URL as a file, as a model, or as an image.
                try {
                    yield file(url).or(named(url.asName(), anyTag));
                } catch (IllegalArgumentException e) {
                    yield file(url);
                }
            }
            case Reference.Blob blob -> {
                String digits = blob.digest().digits();
                yield content -> content.version().startsWith(digits)
                        || content.version().startsWith("sha256:" + digits);
            }
        };
    }

    private static String withSlash(Reference.Bucket objects) {
        String name = withLowerCaseHost(objects.canonical().text());
        return name.endsWith("/") ? name : name + "/";
    }

    private static Predicate<NamedContent> exactly(String name) {
        return content -> content.name().equals(name);
    }

    private static Predicate<NamedContent> file(Reference url) {
        String name = withLowerCaseHost(url.withoutCredentials());
        boolean isFolder = name.endsWith("/") && !url.text().contains("?");
        return content -> isFolder
                ? withLowerCaseHost(content.name()).startsWith(name)
                : withLowerCaseHost(content.name()).equals(name);
    }

    private static String withLowerCaseHost(String url) {
        return lowerCase(Reference.parse(url), HOST);
    }

    /** Converts the match at the start of what follows the scheme. */
    private static String lowerCase(Reference name, Pattern start) {
        String text = name.text();
        Matcher part =
                start.matcher(text).region(text.length() - name.withoutScheme().length(), text.length());
        return part.lookingAt()
                ? text.substring(0, part.end()).toLowerCase(Locale.ROOT) + text.substring(part.end())
                : text;
    }

    private static Predicate<NamedContent> model(Reference.Model reference) {
        ModelName model = ModelName.of(reference);
        String name = withLowerCaseRepository(ofModel(model.toString()));
        boolean isWhole = !reference.text().contains("@")
                && model.revision().equals("main")
                && model.file().isEmpty();
        boolean isCommit = model.revision().matches("[0-9a-f]{40}");
        // Without an organization, what follows a slash is another repository.
        boolean hasFiles = model.repository().contains("/");
        return content -> {
            if (isCommit && !content.version().equals(model.revision())) {
                return false;
            }
            String recorded = withLowerCaseRepository(content.name());
            return recorded.equals(name)
                    || (isWhole && (recorded.startsWith(name + "@") || (hasFiles && recorded.startsWith(name + "/"))));
        };
    }

    /** The hub ignores the case of a repository, but not that of a revision or a file. */
    private static String withLowerCaseRepository(String name) {
        return Reference.parse(name) instanceof Reference.Model model ? lowerCase(model, REPOSITORY) : name;
    }

    private static Predicate<NamedContent> image(Reference.Image reference, boolean anyTag) {
        ImageName image = reference.name();
        String repository = image.source().toString();
        return anyTag && !hasTag(reference.text())
                ? content -> content.name().startsWith(repository + ":")
                        || content.name().startsWith(repository + "@")
                : content -> content.name().equals(image.toString())
                        || (anyTag && content.name().startsWith(repository + "@"));
    }

    private static boolean hasTag(String image) {
        return image.lastIndexOf(':') > image.lastIndexOf('/');
    }

    /** The name under which a model is recorded. It omits a commit, which is the version, and the default revision. */
    private static String ofModel(String typed) {
        return DEFAULT_REVISION.matcher(typed).replaceFirst("$1").replaceFirst("/+$", "");
    }

    /** The name under which content is recorded. That of a URL omits the user and the query, which may be credentials. */
    public static String recorded(String typed) {
        Reference reference = Reference.parse(typed);
        return reference instanceof Reference.Model model && !model.isPage()
                ? ofModel(model.text())
                : reference.withoutCredentials();
    }

    /** Whether a pull of this text is recorded as that content. The text may select further names of the same version. */
    public boolean isRecordedAs(NamedContent content) {
        return selects(content)
                && switch (reference) {
                    case Reference.Blob _ -> content.isAdded();
                    case Reference.Image image ->
                        hasTag(image.text().replaceFirst("@.*", ""))
                                        != content.name().contains("@")
                                || image.versioned().isEmpty();
                    case Reference.Model model ->
                        content.name().equals(ofModel(ModelName.of(model).toString()));
                    default -> true;
                };
    }

    /** The same text, selecting more. */
    public NamePattern or(Predicate<NamedContent> more) {
        return new NamePattern(reference, selects.or(more), digest);
    }

    public boolean selects(NamedContent content) {
        return selects.test(content)
                || (ServerNames.isOne(content) && reference.text().equals(ServerNames.typed(content)));
    }

    /** Whether the text names files of a web server, a bucket or a share. */
    private boolean isOfFiles() {
        return reference instanceof Reference.Url
                || reference instanceof Reference.Bucket
                || reference instanceof Reference.Shared;
    }

    boolean isBelow(String folder) {
        return isOfFiles() && withLowerCaseHost(reference.withoutCredentials()).startsWith(withLowerCaseHost(folder));
    }

    /** Whether the text is a URL with a query. It selects the files of every query, because queries are not recorded. */
    public boolean hasQuery() {
        return reference instanceof Reference.Url url
                && url.text().contains("?")
                && !(url.asName() instanceof Reference.Model);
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
        return reference.withoutCredentials();
    }
}
