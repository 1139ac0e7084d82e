package ringpull.origin.hub;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;

/**
 * The part of a repository that the hub allows or refuses as a whole.
 *
 * @param repository kind and name in lower case, because the hub ignores case: {@code models/org/model}
 */
public record HubScope(String repository, Part part) {
    private static final String KIND = "(" + HubRepository.KINDS + ")";
    private static final Pattern FILE =
            Pattern.compile("(?:" + KIND + "/)?([^/]+(?:/[^/]+)?)/resolve/[^/]+/(?:.*/)?([^/]+)");

    /**
     * The API calls that are open to every user who can see the repository. Other calls can be refused for other
     * reasons.
     */
    private static final Pattern LISTING = Pattern.compile(
            "api/" + KIND + "/([^/]+(?:/[^/]+)??)(?:/(?:revision|tree|paths-info|refs|commits)(?:/.*)?)?/?");

    private static final Pattern OTHER_API = Pattern.compile("api/" + KIND + "/([^/]+/[^/]+)/.*");
    private static final Pattern WHOLE_REPOSITORY = Pattern.compile("api/" + KIND + "/[^/]+(?:/[^/]+)?");
    private static final Pattern CARD_FILE = Pattern.compile(
            "(?:readme|licen[cs]e|notice|copying|\\.git).*|.*\\.(?:md|pdf|png|jpe?g|gif|svg|webp|mp4|ya?ml)");

    /** A server may resolve such a path to another repository. */
    private static final Pattern TRAVERSAL = Pattern.compile("(?:\\.|%2e){2}(?:[/\\\\;]|%2f|%5c|$)");

    /** Each check of a stored file asks for its guard several times, and the patterns take most of that check's time. */
    private static final Map<Source, Optional<Source>> GUARDS = Caches.map(256);

    /** A gated repository has a public API, and may have a public model card. A private one has neither. */
    public enum Part {
        API,
        CARD,
        FILES
    }

    /** Empty if the path belongs to no repository. */
    public static Optional<HubScope> of(HubPath path) {
        String text = normalized(path);
        for (Pattern form : path.isApi() ? List.of(LISTING, OTHER_API) : List.of(FILE)) {
            Matcher match = form.matcher(text);
            if (match.matches()) {
                String kind = match.group(1) == null ? "models" : match.group(1);
                Part part = path.isApi()
                        ? Part.API
                        : CARD_FILE.matcher(match.group(3)).matches() ? Part.CARD : Part.FILES;
                return Optional.of(new HubScope(kind + "/" + match.group(2), part));
            }
        }
        return Optional.empty();
    }

    /** Whether a file may belong to the model card, which is public in a gated repository. */
    public static boolean isCard(String file) {
        return CARD_FILE
                .matcher(file.substring(file.lastIndexOf('/') + 1).toLowerCase(Locale.ROOT))
                .matches();
    }

    private static String normalized(HubPath path) {
        int query = path.text().indexOf('?');
        return (query < 0 ? path.text() : path.text().substring(0, query)).toLowerCase(Locale.ROOT);
    }

    /** The scopes that a response refuses; empty if it is no refusal, or concerns only this path. */
    public static List<HubScope> refusedBy(HubPath path, int status, Map<String, String> headers) {
        String code = headers.getOrDefault("x-error-code", "");
        boolean deleted = status == 404
                && code.isEmpty()
                && WHOLE_REPOSITORY.matcher(normalized(path)).matches();
        Optional<HubScope> scope = deleted || HubAnswer.isRefusal(status, headers) ? of(path) : Optional.empty();
        if (scope.isEmpty()) {
            return List.of();
        }
        HubScope files = scope.get().with(Part.FILES);
        boolean isListing = LISTING.matcher(normalized(path)).matches();
        if (code.equals("GatedRepo") && !isListing) {
            return scope.get().part == Part.CARD ? List.of(files, scope.get()) : List.of(files);
        }
        return isListing || !path.isApi() || code.equals("RepoNotFound")
                ? List.of(files, files.with(Part.CARD), files.with(Part.API))
                : List.of();
    }

    /** The scope that a response shows to be readable, if any. */
    public static Optional<HubScope> allowedBy(HubPath path, int status) {
        String text = normalized(path);
        boolean shows = (status == 200 || status == 206)
                && (!path.isApi() || LISTING.matcher(text).matches())
                && !TRAVERSAL.matcher(text).find();
        return shows ? of(path) : Optional.empty();
    }

    /** The name of the record that guards a file's content. */
    public static Optional<Source> ofFile(Source file) {
        return GUARDS.computeIfAbsent(
                file,
                _ -> HubPath.of(file).flatMap(path -> allowedBy(path, 200)).map(HubScope::name));
    }

    public HubScope with(Part other) {
        return new HubScope(repository, other);
    }

    /** The name under which members record the access to this scope. */
    public Source name() {
        String prefix = "access/" + part.name().toLowerCase(Locale.ROOT) + "/";
        // A stored key has the limit of a repository's name, so a longer name is replaced with its hash.
        return Optional.of(prefix + repository)
                .filter(path -> path.length() <= Repository.CHARS_MAX)
                .map(Source.Hub::new)
                .filter(name -> name.wirePath().length() <= Repository.CHARS_MAX)
                .orElseGet(() -> new Source.Hub(prefix
                        + Digest.of(repository.getBytes(StandardCharsets.US_ASCII))
                                .hex()));
    }
}
