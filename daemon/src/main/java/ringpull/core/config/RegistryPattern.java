package ringpull.core.config;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/** A registry's name in the configuration, in which {@code *} stands for any characters within one label of the host name. */
public final class RegistryPattern {
    private static final Pattern LITERAL_DOMAIN = Pattern.compile(".*\\.[a-z0-9_-]+\\.[a-z][a-z0-9-]*(?::\\d+)?");

    private RegistryPattern() {}

    public static boolean hasWildcard(String pattern) {
        return pattern.contains("*");
    }

    /** Whether the last two labels are literal, so that a name which anyone can register does not match. */
    static boolean isBounded(String pattern) {
        return !hasWildcard(pattern) || LITERAL_DOMAIN.matcher(pattern).matches();
    }

    /** Both arguments are in lower case. Ports must be equal. */
    public static boolean matches(String pattern, String registry) {
        return hasWildcard(pattern)
                ? Pattern.matches(Pattern.quote(pattern).replace("*", "\\E[^.:]*\\Q"), registry)
                : pattern.equals(registry);
    }

    /** The table with exactly this name, or else the first whose pattern matches. */
    public static Optional<Config.Registry> table(List<Config.Registry> tables, String registry) {
        return tables.stream()
                .filter(table -> matches(table.name().toLowerCase(Locale.ROOT), registry))
                .min(Comparator.comparing(table -> hasWildcard(table.name())));
    }
}
