package ringpull.origin.hub;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A request that the file list of a commit can answer. All parts are decoded.
 *
 * @param file a file or a folder; empty for the whole repository
 * @param parameters those of the query, or of the form
 */
public record HubQuestion(
        HubRepository repository, Route route, String revision, String file, Map<String, List<String>> parameters) {
    public static final String DEFAULT_BRANCH = "main";

    private static final String NAME = "(?<name>[^/]+(?:/[^/]+)?)";
    private static final String API = "api/(?<kind>" + HubRepository.KINDS + ")/" + NAME;
    private static final Pattern FILE = Pattern.compile("(?!api/)(?:(?<kind>" + HubRepository.PREFIXED_KINDS + ")/)?"
            + NAME + "/resolve/(?<revision>[^/]+)/(?<file>.+)");
    private static final Pattern AT_REVISION =
            Pattern.compile(API + "/(?<route>revision|tree|paths-info)/(?<revision>[^/]+)(?:/(?<file>.*))?");
    private static final Pattern REFS = Pattern.compile(API + "/refs");
    private static final Pattern INFO = Pattern.compile(API);

    /** A server may normalize such a path, and find a file that the list does not have under that name. */
    private static final Pattern UNUSUAL = Pattern.compile("(?:^|/)\\.{0,2}(?:/|$)");

    public enum Route {
        FILE,
        INFO,
        TREE,
        PATHS,
        REFS
    }

    /** Empty if the path has another form. */
    public static Optional<HubQuestion> of(HubPath path) {
        String[] parts = path.text().split("\\?", 2);
        try {
            return parse(parts[0], parts.length < 2 ? Map.of() : parameters(parts[1]))
                    .filter(HubQuestion::isUsual);
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // an invalid percent encoding
        }
    }

    private boolean isUsual() {
        return file.isEmpty()
                || ((route == Route.FILE || route == Route.TREE)
                        && !UNUSUAL.matcher(file).find());
    }

    private static Optional<HubQuestion> parse(String path, Map<String, List<String>> parameters) {
        Matcher file = FILE.matcher(path);
        if (file.matches()) {
            return Optional.of(new HubQuestion(
                    repository(file), Route.FILE, decoded(file, "revision"), decoded(file, "file"), parameters));
        }
        Matcher api = AT_REVISION.matcher(path);
        if (api.matches()) {
            Route route = switch (api.group("route")) {
                case "revision" -> Route.INFO;
                case "tree" -> Route.TREE;
                default -> Route.PATHS;
            };
            String folder = decoded(api, "file").replaceFirst("/$", "");
            return Optional.of(new HubQuestion(repository(api), route, decoded(api, "revision"), folder, parameters));
        }
        Route route = REFS.matcher(path).matches() ? Route.REFS : Route.INFO;
        Matcher whole = (route == Route.REFS ? REFS : INFO).matcher(path);
        return whole.matches()
                ? Optional.of(new HubQuestion(repository(whole), route, DEFAULT_BRANCH, "", parameters))
                : Optional.empty();
    }

    private static HubRepository repository(Matcher match) {
        return new HubRepository(Objects.requireNonNullElse(match.group("kind"), "models"), match.group("name"));
    }

    private static String decoded(Matcher match, String group) {
        String text = Objects.requireNonNullElse(match.group(group), "");
        return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
    }

    private static Map<String, List<String>> parameters(String query) {
        Map<String, List<String>> parameters = new HashMap<>();
        for (String parameter : query.split("&", -1)) {
            String[] parts = parameter.split("=", 2);
            if (!parameter.isEmpty()) {
                parameters
                        .computeIfAbsent(URLDecoder.decode(parts[0], StandardCharsets.UTF_8), _ -> new ArrayList<>())
                        .add(parts.length < 2 ? "" : URLDecoder.decode(parts[1], StandardCharsets.UTF_8));
            }
        }
        return parameters;
    }

    List<String> values(String parameter) {
        return parameters.getOrDefault(parameter, List.of());
    }

    boolean isSet(String parameter) {
        return values(parameter).stream().anyMatch(value -> value.equalsIgnoreCase("true") || value.equals("1"));
    }

    /** Whether the answer from a list equals the hub's. Other answers lack details, and are only for outages. */
    public boolean needsOnlyTheList() {
        return route != Route.INFO
                && route != Route.REFS
                && !isSet("expand")
                && Set.of("recursive", "expand", "paths", "cursor").containsAll(parameters.keySet());
    }

    /** Whether this is a page of the list of all files. */
    public boolean listsAllFiles() {
        return route == Route.TREE && file.isEmpty() && isSet("recursive") && !isSet("expand");
    }

    public boolean isFirstPage() {
        return values("cursor").isEmpty();
    }
}
