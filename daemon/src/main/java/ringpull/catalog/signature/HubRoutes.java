package ringpull.catalog.signature;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.Reason;
import ringpull.origin.hub.HubRepository;

/** Finds the repository that a path of the hub may lead to, however it is spelled. */
public final class HubRoutes {
    private static final Set<String> KINDS = Set.of("models", "datasets", "spaces", "kernels");
    private static final Pattern NAME = Pattern.compile("\\w[\\w.-]*");

    /** A server may normalize such a path into that of another repository. */
    private static final Pattern DOT_SEGMENT = Pattern.compile("(?:^|[/\\\\])\\.{1,2}(?:[/\\\\;?#]|$)");

    private static final Pattern ESCAPE = Pattern.compile("%(\\p{XDigit}{2})");

    private HubRoutes() {}

    /**
     * Returns the names that the path can stand for, the likelier first: a repository has one or two components.
     *
     * @throws HubFailed if the path could stand for any repository
     */
    static List<HubRepository> repositories(String path) throws HubFailed {
        String plain = decoded(path.replaceFirst("[?#].*", "")).toLowerCase(Locale.ROOT);
        if (plain.startsWith("/")
                || plain.contains("//")
                || DOT_SEGMENT.matcher(fullyDecoded(plain)).find()) {
            throw unclear();
        }
        List<HubRepository> found = ofPlain(plain);
        if (!found.stream().flatMap(one -> Stream.of(one.name().split("/", -1))).allMatch(NAME.asMatchPredicate())) {
            throw unclear();
        }
        return found;
    }

    /** The path as the most lenient server reads it: decoded, in lower case, and without its query, parameters, dots or empty segments. */
    public static String normalized(String path) {
        Deque<String> segments = new ArrayDeque<>();
        for (String segment : fullyDecoded(path.replaceFirst("[?#].*", "")).split("[/\\\\]", -1)) {
            String name = segment.replaceFirst("(?s);.*", "");
            switch (name) {
                case "", "." -> {}
                case ".." -> segments.pollLast();
                default -> segments.add(name.toLowerCase(Locale.ROOT));
            }
        }
        return String.join("/", segments);
    }

    /** Like {@link #repositories}, for a decoded path in lower case. The names may be invalid. */
    public static List<HubRepository> ofPlain(String plain) {
        Deque<String> segments = new ArrayDeque<>(List.of(plain.split("/", -1)));
        boolean isApi = skip(segments, "api");
        boolean isPrefixed = skip(segments, isApi ? "resolve-cache" : "v2");
        boolean hasKind = KINDS.contains(Objects.requireNonNullElse(segments.peek(), ""));
        String kind = hasKind ? segments.pop() : "models";
        List<String> name = segments.stream()
                .limit(2)
                .filter(segment -> !segment.isEmpty())
                .map(segment -> segment.replaceFirst("\\.git$", ""))
                .toList();
        if (name.isEmpty()
                || (isApi
                        && !isPrefixed
                        && !hasKind
                        && NAME.matcher(name.getFirst()).matches())) {
            return List.of();
        }
        return Stream.of(String.join("/", name), name.getFirst())
                .distinct()
                .map(text -> new HubRepository(kind, text))
                .toList();
    }

    private static boolean skip(Deque<String> segments, String segment) {
        return segment.equals(segments.peek()) && segments.remove(segment);
    }

    private static String decoded(String path) throws HubFailed {
        try {
            return URLDecoder.decode(path.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            throw unclear();
        }
    }

    /** A file's name may contain percent signs, but a proxy before the hub may decode them again. */
    private static String fullyDecoded(String path) {
        String text = path;
        for (String before = ""; !before.equals(text); ) {
            before = text;
            text = ESCAPE.matcher(text)
                    .replaceAll(escape ->
                            Matcher.quoteReplacement(Character.toString(Integer.parseInt(escape.group(1), 16))));
        }
        return text;
    }

    private static HubFailed unclear() {
        return new HubFailed(
                Reason.UNSIGNED, "the signature policy refuses a path that does not clearly name one repository");
    }
}
