package ringpull.core.files;

import java.util.Arrays;
import java.util.List;

/**
 * Selects paths by shell patterns, with the rules of {@code hf download}: a pattern must match the whole path, {@code *} also matches
 * slashes, and a pattern that ends with a slash selects a folder.
 *
 * @param include empty: all paths
 * @param exclude overrides {@code include}
 */
public record PathFilter(List<String> include, List<String> exclude) {
    public static final PathFilter ALL = new PathFilter(List.of(), List.of());

    public static final int PATTERNS_MAX = 100;
    public static final int PATTERN_CHARS_MAX = 255;

    /** @throws IllegalArgumentException if a pattern is empty, or a limit is exceeded */
    public PathFilter {
        include = checked(include);
        exclude = checked(exclude);
    }

    private static List<String> checked(List<String> patterns) {
        if (patterns.size() > PATTERNS_MAX
                || patterns.stream().anyMatch(pattern -> pattern.isEmpty() || pattern.length() > PATTERN_CHARS_MAX)) {
            throw new IllegalArgumentException("include and exclude each take up to " + PATTERNS_MAX
                    + " patterns of 1 to " + PATTERN_CHARS_MAX + " characters");
        }
        return List.copyOf(patterns);
    }

    public boolean selectsAll() {
        return equals(ALL);
    }

    public boolean selects(String path) {
        return (include.isEmpty() || matchesAny(include, path)) && !matchesAny(exclude, path);
    }

    /** Whether a folder without entries is selected. */
    public boolean selectsEmpty(String folder) {
        return selects(folder + "/") && !matchesAny(exclude, folder);
    }

    /** False if no path below this folder can be selected. */
    public boolean maySelectBelow(String folder) {
        String start = folder + "/";
        List<String> trees = exclude.stream()
                .filter(pattern -> pattern.endsWith("/") || pattern.endsWith("*"))
                .toList();
        return !matchesAny(trees, start)
                && (include.isEmpty() || include.stream().anyMatch(pattern -> mayBegin(pattern, start)));
    }

    private static boolean mayBegin(String text, String start) {
        int[] pattern = (text.endsWith("/") ? text + "*" : text).codePoints().toArray();
        int at = 0;
        for (int character : start.codePoints().toArray()) {
            if (at < 0 || at == pattern.length) {
                return false;
            }
            if (pattern[at] == '*') {
                return true;
            }
            at = consume(pattern, at, character);
        }
        return at >= 0;
    }

    private static boolean matchesAny(List<String> patterns, String path) {
        return patterns.stream()
                .map(pattern -> pattern.endsWith("/") ? pattern + "*" : pattern)
                .anyMatch(pattern -> matches(
                        pattern.codePoints().toArray(), path.codePoints().toArray()));
    }

    /** Backtracks to the last star only. A regular expression would take exponential time for many stars. */
    private static boolean matches(int[] pattern, int[] path) {
        int at = 0;
        int read = 0;
        int afterStar = -1;
        int starEnd = 0;
        while (read < path.length) {
            if (at < pattern.length && pattern[at] == '*') {
                afterStar = ++at;
                starEnd = read;
                continue;
            }
            int next = at < pattern.length ? consume(pattern, at, path[read]) : -1;
            if (next >= 0) {
                at = next;
                read++;
            } else if (afterStar >= 0) {
                at = afterStar;
                read = ++starEnd;
            } else {
                return false;
            }
        }
        return Arrays.stream(pattern, at, pattern.length).allMatch(rest -> rest == '*');
    }

    /** Returns the position after the pattern's next element, or -1 if that element does not match the character. */
    private static int consume(int[] pattern, int at, int character) {
        if (pattern[at] == '[') {
            boolean isNegated = at + 1 < pattern.length && pattern[at + 1] == '!';
            int first = at + (isNegated ? 2 : 1);
            for (int end = first + 1; end < pattern.length; end++) {
                if (pattern[end] == ']') {
                    return isInSet(pattern, first, end, character) != isNegated ? end + 1 : -1;
                }
            }
        }
        return pattern[at] == '?' || pattern[at] == character ? at + 1 : -1;
    }

    private static boolean isInSet(int[] pattern, int first, int end, int character) {
        int at = first;
        while (at < end) {
            int last = at + 2 < end && pattern[at + 1] == '-' ? at + 2 : at;
            if (character >= pattern[at] && character <= pattern[last]) {
                return true;
            }
            at = last + 1;
        }
        return false;
    }
}
