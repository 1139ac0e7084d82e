package ringpull.core.config;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.tomlj.TomlParseError;

/** Adds a hint about the likely cause to the TOML parser's errors. */
final class TomlMistake {
    private static final Pattern TWICE = Pattern.compile("(.+) previously defined at line (\\d+), column \\d+");
    private static final Pattern TYPESET = Pattern.compile("[\\p{Z}\\u2018-\\u201F\\u00AB\\u00BB&&[^ ]]");
    private static final Pattern UNQUOTED = Pattern.compile("\\s*([A-Za-z_]+)\\s*=\\s*[^\"'\\[{#\\s][^\"']*");

    private TomlMistake() {}

    /** Returns a one-line explanation of the error. */
    static String explain(String text, TomlParseError error) {
        String message = String.valueOf(error.getMessage());
        String line = text.lines().skip(error.position().line() - 1).findFirst().orElse("");
        Matcher twice = TWICE.matcher(message);
        if (twice.matches()) {
            boolean table = line.strip().startsWith("[");
            return (table ? "[" + twice.group(1) + "]" : twice.group(1)) + " previously defined at line "
                    + twice.group(2)
                    + (table ? ": TOML allows a table once; move these keys there" : ": keep one of the two");
        }
        if (TYPESET.matcher(line).find()) {
            return message + "; the line contains typographic quotes or spaces: replace them with ASCII ones";
        }
        Matcher unquoted = UNQUOTED.matcher(line);
        if (unquoted.matches()) {
            return message + "; text and values with a unit need quotes: " + unquoted.group(1) + " = \"…\"";
        }
        return message;
    }
}
