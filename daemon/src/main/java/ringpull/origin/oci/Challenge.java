package ringpull.origin.oci;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One way to authenticate that a WWW-Authenticate header offers.
 *
 * @param scheme in lower case
 * @param parameters by name in lower case
 */
record Challenge(String scheme, Map<String, String> parameters) {
    /** More than any registry offers. */
    private static final int CHALLENGES_MAX = 8;

    private static final int SCOPES_MAX = 16;
    private static final Pattern REPOSITORY_SCOPE = Pattern.compile("repository:([a-z0-9/._-]{1,255}):([a-z,*]{1,64})");

    /** A scheme, or a parameter with a quoted or a bare value. The closing quote may be missing. */
    private static final Pattern ITEM = Pattern.compile(
            "\\G[ \t,]*+(?<name>TOKEN++)(?:[ \t]*+=[ \t]*+(?:\"(?<quoted>(?:\\\\.|[^\"])*+)\"?|(?<bare>TOKEN*+)))?"
                    .replace("TOKEN", "[\\w!#$%&'*+.^`|~-]"),
            Pattern.DOTALL);

    private static final Pattern ESCAPE = Pattern.compile("\\\\(.)", Pattern.DOTALL);

    /**
     * The scope to request: pull access to the repository that the challenge names, and nothing else that it offers. Behind a
     * path or a cache that name may differ from ours, and the token server knows only that one. Returns our scope if the
     * challenge names no repository to pull, or several.
     *
     * @param ours {@code repository:<path>:pull}
     */
    String pullScope(String ours) {
        List<String> named = new ArrayList<>();
        for (String scope : parameters.getOrDefault("scope", "").split(" ", SCOPES_MAX)) {
            Matcher repository = REPOSITORY_SCOPE.matcher(scope);
            if (repository.matches() && List.of(repository.group(2).split(",")).contains("pull")) {
                named.add("repository:" + repository.group(1) + ":pull");
            }
        }
        return named.size() == 1 ? named.getFirst() : ours;
    }

    /**
     * Parses all challenges of a header, up to the first syntax error. HttpClient's parser is not used: it rejects a header in which a
     * scheme without parameters comes first, as in {@code Negotiate, Bearer realm="…"}, and merges parameters that only spaces separate.
     */
    static List<Challenge> parse(String header) {
        List<Challenge> found = new ArrayList<>();
        Matcher item = ITEM.matcher(header);
        while (item.find()) {
            String name = item.group("name").toLowerCase(Locale.ROOT);
            String quoted = item.group("quoted");
            String value =
                    quoted == null ? item.group("bare") : ESCAPE.matcher(quoted).replaceAll("$1");
            if (value == null && found.size() < CHALLENGES_MAX) {
                found.add(new Challenge(name, new HashMap<>()));
            } else if (value != null && !found.isEmpty()) {
                found.getLast().parameters.putIfAbsent(name, value);
            } else {
                break;
            }
        }
        return found;
    }
}
