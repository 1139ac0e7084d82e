package ringpull.cli;

import java.time.Duration;
import java.util.Locale;
import ringpull.core.text.SafeText;

/** Formats sizes, durations and untrusted text for display. */
final class Text {
    private static final String[] UNITS = {"KiB", "MiB", "GiB", "TiB"};

    private static final int COLUMNS = 80;
    private static final String INDENT = "  ";

    private Text() {}

    /** Bytes in binary units: {@code 512 B}, {@code 1.5 MiB}. */
    static String bytes(long bytes) {
        if (bytes < 1024) {
            return bytes + " B";
        }
        double value = bytes;
        int unit = -1;
        while (value >= 1024 && unit < UNITS.length - 1) {
            value /= 1024;
            unit++;
        }
        return String.format(Locale.ROOT, "%.1f %s", value, UNITS[unit]);
    }

    /** A time span in its largest unit: {@code 3 s}, {@code 12 min}, {@code 5 h}, {@code 2 d}. */
    static String age(Duration age) {
        long seconds = Math.max(0, age.toSeconds());
        if (seconds < 120) {
            return seconds + " s";
        }
        if (seconds < 7200) {
            return seconds / 60 + " min";
        }
        return seconds < 48 * 3600 ? seconds / 3600 + " h" : seconds / 86_400 + " d";
    }

    /** Returns the text as {@link Output} will print it, for callers that measure or cut it. */
    static String printable(String text) {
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
    static Wrapped wrapped(String text) {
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
    static String orDash(String text) {
        return text.isEmpty() ? "-" : text;
    }
}
