package ringpull.origin.hub;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Source;
import ringpull.core.limits.Wait;

/**
 * The path and query of a request to a model hub, such as {@code org/model/resolve/main/config.json} or {@code
 * api/models/org/model/revision/main}.
 */
public record HubPath(String text) {
    /** A link to a path of this length still fits into a header of a {@link HubAnswer}. */
    public static final int CHARS_MAX = 3_900;

    private static final String PREFIX = "(?:(?:" + HubRepository.PREFIXED_KINDS + ")/)?";
    private static final Pattern SENDABLE = Pattern.compile("[!-~]+");
    private static final Pattern PUBLIC_API = Pattern.compile("api/(?:" + HubRepository.KINDS + ")/[^?]+(?:\\?.*)?");
    private static final Pattern FILE =
            Pattern.compile("((?!api/)" + PREFIX + "[^/?]+(?:/[^/?]+)?/resolve/)([^/?]+)(/[^?]+)");
    private static final Pattern API_REVISION = Pattern.compile("api/[^?]+/(?:revision|tree|paths-info)/([^/?]+).*");
    private static final Pattern FOLDER = Pattern.compile("(?:api/models/|api/)?" + PREFIX + "[^/?]+/[^/?]+");
    private static final Pattern BY_FORM =
            Pattern.compile("api/(?:" + HubRepository.KINDS + ")/[^/?]+(?:/[^/?]+)?/paths-info/[^/?]+(?:\\?.*)?");
    private static final Pattern PERSONAL = Pattern.compile("api/[^?]+/(?:xet-(?:read|write)-token/.*|jwt(?:\\?.*)?)");
    private static final Pattern XET_READ_TOKEN = Pattern.compile("api/(?:[^/?]+/){2,3}xet-read-token(?:[/?].*)?");
    private static final Pattern COMMIT = Pattern.compile("[0-9a-f]{40}|[0-9a-f]{64}");

    /** @throws IllegalArgumentException if the text is not a valid path */
    public HubPath {
        if (text.length() > CHARS_MAX) {
            throw new IllegalArgumentException("the path is longer than the limit of " + CHARS_MAX + " characters");
        }
        if (!SENDABLE.matcher(text).matches() || ("/" + text + "/").contains("/../")) {
            throw new IllegalArgumentException("not a valid model hub path");
        }
    }

    /** Whether it is a file of a repository, and no answer of the API. */
    public boolean isFile() {
        return FILE.matcher(text).matches();
    }

    public boolean isDatasetFile() {
        return isFile() && text.startsWith("datasets/");
    }

    /** Whether the response is a document of the API, and never the content of a file. */
    public boolean isApi() {
        return text.startsWith("api/") && !text.startsWith("api/resolve-cache/");
    }

    /** Whether the path belongs to a storage bucket, whose files have only Xet hashes. */
    public boolean isBucket() {
        return text.startsWith("api/buckets/") || text.startsWith("buckets/");
    }

    /** Whether the response lets the client read from the hub's storage with Xet. */
    public boolean isXetReadToken() {
        return XET_READ_TOKEN.matcher(text).matches();
    }

    /** Whether the hub returns the same response to every user who may read the repository. */
    public boolean isSharable() {
        return isFile()
                || (PUBLIC_API.matcher(text).matches()
                        && !PERSONAL.matcher(text).matches());
    }

    /** Whether this is a read that is sent as a POST. The query holds the form. */
    public boolean isAskedByForm() {
        return BY_FORM.matcher(text).matches();
    }

    /** The prefix for a repository's files, or for its API. The hub grants access to such a prefix as a whole. */
    public String folder() {
        Matcher folder = FOLDER.matcher(text);
        return folder.lookingAt() ? folder.group() : text;
    }

    /** Whether it names a commit: then its answer never changes. */
    public boolean isFixed() {
        Matcher file = FILE.matcher(text);
        Matcher api = API_REVISION.matcher(text);
        return file.matches()
                ? COMMIT.matcher(file.group(2)).matches()
                : api.matches() && COMMIT.matcher(api.group(1)).matches();
    }

    /** Whether a revision is the full name of a commit, in a git repository with SHA-1 or SHA-256 names. */
    public static boolean isCommit(String revision) {
        return COMMIT.matcher(revision).matches();
    }

    /** The same file in this commit. */
    public HubPath at(String commit) {
        Matcher file = FILE.matcher(text);
        return file.matches() && COMMIT.matcher(commit).matches()
                ? new HubPath(file.group(1) + commit + file.group(3))
                : this;
    }

    /** Changes the revision in the text of a {@link HubQuestion} about this repository. */
    public static String withRevision(String text, HubRepository repository, String commit) {
        String name = "(?:api/\\w+/|" + PREFIX + ")" + Pattern.quote(repository.name());
        return text.replaceFirst("^(" + name + "/(?:resolve|revision|tree|paths-info)/)[^/?]+", "$1" + commit)
                .replaceFirst("^" + name + "(?=\\?|$)", "$0/revision/" + commit);
    }

    /** Empty if the path is too long for the ring to keep. */
    public Optional<Source> source() {
        return text.length() > Source.Hub.CHARS_MAX ? Optional.empty() : Optional.of(new Source.Hub(text));
    }

    /** Empty if the source is not a valid path of the hub. */
    public static Optional<HubPath> of(Source source) {
        try {
            return source instanceof Source.Hub(String path) ? Optional.of(new HubPath(path)) : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** The silence after which a record may answer. Loaders have a short timeout only for files. */
    public Wait silenceLimit() {
        return isFile() || isFixed() ? Wait.HUB_SILENCE : Wait.REGISTRY_SILENCE;
    }

    @Override
    public String toString() {
        return text;
    }
}
