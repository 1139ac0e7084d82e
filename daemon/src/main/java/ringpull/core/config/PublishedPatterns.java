package ringpull.core.config;

import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The value of {@code [hub] published}. A {@code *} stands for any characters. */
public record PublishedPatterns(List<String> patterns) {
    static final int MAX = 256;

    private static final Pattern FORM = Pattern.compile("[\\w*][\\w.*-]{0,95}(?:/[\\w*][\\w.*-]{0,95})?");

    static String read(Object value) {
        return Values.text(FORM, "a model's name without a scheme, or a pattern such as \"acme/*\"")
                .apply(value);
    }

    /** Whether the hub must not be asked about a model. The hub ignores the case of a name, and the suffix {@code .git}. */
    public boolean covers(String model) {
        String name = model.toLowerCase(Locale.ROOT);
        String plain = name.replaceFirst("\\.git$", "");
        return patterns.stream()
                .map(pattern -> pattern.toLowerCase(Locale.ROOT))
                .anyMatch(pattern -> PolicyPattern.matches(pattern, name) || PolicyPattern.matches(pattern, plain));
    }

    /**
     * The published names that a model may stand for: its own spelling, and then lower case. Published names are case-sensitive, so a
     * pattern opens only those that it matches exactly.
     */
    public List<String> names(String model) {
        return Stream.of(model, model.toLowerCase(Locale.ROOT))
                .distinct()
                .filter(name -> patterns.stream().anyMatch(pattern -> PolicyPattern.matches(pattern, name)))
                .toList();
    }
}
