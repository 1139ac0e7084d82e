package ringpull.cli.common;

import java.time.Duration;
import ringpull.core.text.Quantities;
import ringpull.core.text.SafeText;

/** Formats sizes, durations and untrusted text for display. */
public final class Text {

    private static final int COLUMNS = 80;
    private static final String INDENT = "  ";

    private Text() {}

    public static String bytes(long bytes) {
        return Quantities.bytes(bytes);
    }

    public static String age(Duration age) {
        return Quantities.age(age);
    }

    /** Returns the text as {@link Output} will print it, for callers that measure or cut it. */
    public static String printable(String text) {
        return SafeText.line(text);
    }

    /** Escaped and redacted text whose only line breaks were added by {@link #wrapped}. */
    record Wrapped(String lines) {
        @Override
        public String toString() {
            return lines;
        }
    }

    /** Lines of 80 columns at most, broken between words, and indented after the first. Longer words stay whole. */
    public static Wrapped wrapped(String text) {
        StringBuilder lines = new StringBuilder();
        String rest = printable(text);
        String indent = "";
        while (indent.length() + rest.length() > COLUMNS) {
            int end = rest.lastIndexOf(' ', COLUMNS - indent.length());
            end = end > 0 ? end : rest.indexOf(' ');
            if (end < 0) {
                break;
            }
            lines.append(indent).append(rest.substring(0, end).stripTrailing()).append(System.lineSeparator());
            rest = rest.substring(end).strip();
            indent = INDENT;
        }
        return new Wrapped(lines.append(indent).append(rest).toString());
    }

    /** Returns a dash for empty text. */
    public static String orDash(String text) {
        return text.isEmpty() ? "-" : text;
    }
}
