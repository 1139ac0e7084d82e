package ringpull.core.text;

import com.google.common.base.Ascii;
import java.util.HexFormat;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The rules for escaping and redacting. The sinks apply them: the log, the command line's output and the mirror's error
 * bodies. Other code passes text on unchanged. Applying a rule twice gives the same result as applying it once.
 */
public final class SafeText {
    private static final String HIDDEN = "***";

    /** Query parameters that are known to hold no secret. The values of all others are redacted. */
    private static final Set<String> PUBLIC_PARAMETERS =
            Set.of("ns", "n", "last", "limit", "recursive", "expand", "revision", "download", "artifactType");

    /** Punctuation that belongs to the surrounding sentence if it ends a word. */
    private static final String PUNCTUATION = ".,:;)'\"";

    private static final int SEARCHED_CHARS_MAX = 8_192;

    private static final Pattern WORD = Pattern.compile("[^ \\n]+");

    private static final String AT_DIGEST = "@sha\\d++:[0-9a-f]{12}";

    /** Names that have an {@code @} behind their scheme: before a digest, a published version, or an account at Azure. */
    private static final String NAME = "[\\w.:/-]{1,256}+" + AT_DIGEST
            + "|(?<=ring://)[\\w.:/-]{1,256}+@[0-9a-f]{12,64}(?![\\w-]|[.:]\\w)"
            + "|(?<=(?:az|azure|abfs|abfss)://)[a-z0-9$-]{1,63}+@[a-z0-9]++\\.(?:blob|dfs)\\.";

    /** An unescaped password may contain any character, so the user information ends at the last {@code @}. */
    private static final Pattern USER_INFO = Pattern.compile("(?<=://)(?!(?:" + NAME + ")(?![^ \\n/@]{0,4096}+@))(?:"
            // user:password, unless the colon begins a port or ends a clause. The password may contain spaces.
            + "[^ \\n/:\\[]{0,256}+:(?!\\d*+[.,:;)'\"]*+(?:[/?# \\n]|$))(?:(?!: )[^@\\n]){0,4096}+(?<! )"
            + "(?:@[^ \\n?]{0,4096}(?=@(?!sha\\d)))?"
            // A password that looks like a port and a path, behind a user that does not look like a host.
            + "|(?!localhost:)[^ \\n/:.\\[]{1,256}+:\\d*+[/?#][^ \\n@]{0,4096}+(?=@(?!sha\\d))"
            // A token, or anything else in the authority, except a model's name as in hf://gpt2@main.
            + "|(?!(?<=hf://)(?!hf_)[\\w.-]++@)[^ \\n/]{1,4096}"
            + ")(?=@)(?!" + AT_DIGEST + ")");

    /** The same in a URL whose scheme is missing or mistyped. An image reference has a digest or a version behind its {@code @}. */
    private static final Pattern BARE_USER_INFO =
            Pattern.compile("^([\"'(]?)(?:[^:@]*+:.*[^\\[](?=@(?!sha\\d|digest|[0-9a-f]{12,64}$)[\\w\\[])"
                    // A host may look like a version, as a container's does. Without a slash, the text before it is
                    // taken as a password.
                    + "|[^:@/]*+:[^@/]++(?=@[0-9a-f]{12,64}$))");

    /** User information with an unescaped {@code ?} or {@code #}. No valid URL matches, because its port would not be a number. */
    private static final Pattern CUT_PASSWORD =
            Pattern.compile("^(\\s*+\\w++://)(?:[^/?#]*@)?+[^/?#:\\[]*+:(?!\\d*+[/?#])[^@?#]*+[?#][^@]*+(?=@)");

    private static final Pattern PARAMETER =
            Pattern.compile("(?<=.)([?&#])([\\w.%;\\[\\]-]{1,100}+)=(?!=*+(?:&|$))[^&]++");

    /** A query that is one opaque token. */
    private static final Pattern OPAQUE_QUERY = Pattern.compile("(?i)^((?>.*?https?://)[^?]*+\\?)[^=&]++=*+(?=&|$)");

    private SafeText() {}

    /** Returns the text as one line without control characters and without credentials in URLs. */
    public static String line(String text) {
        return redact(escape(text));
    }

    /** Redacts before it cuts, because a password is recognized by the {@code @} behind it. The limit includes the ellipsis. */
    public static String shorten(String text, int charsMax, String ellipsis) {
        return text.length() <= charsMax
                ? text
                : Ascii.truncate(redact(Ascii.truncate(text, SEARCHED_CHARS_MAX, ellipsis)), charsMax, ellipsis);
    }

    /** Returns a URL or a path without its query and its fragment. A password that this would cut is masked first. */
    public static String withoutQuery(String url) {
        return CUT_PASSWORD.matcher(url).replaceFirst("$1" + HIDDEN).replaceFirst("(?s)[?#].*", "");
    }

    /** Whether a character can control a terminal, start a line, or hide or reorder other characters. */
    private static boolean isUnsafe(int codePoint) {
        return switch (Character.getType(codePoint)) {
            case Character.CONTROL,
                    Character.FORMAT,
                    Character.SURROGATE,
                    Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR -> true;
            default -> false;
        };
    }

    /** Replaces unsafe characters with their JSON escapes. Serialized JSON therefore keeps its meaning. */
    public static String escape(String text) {
        StringBuilder escaped = new StringBuilder(text.length());
        for (int i = 0; i < text.length(); ) {
            int codePoint = text.codePointAt(i);
            i += Character.charCount(codePoint);
            switch (codePoint) {
                case '\n' -> escaped.append("\\n");
                case '\r' -> escaped.append("\\r");
                case '\t' -> escaped.append("\\t");
                default -> append(codePoint, escaped);
            }
        }
        return escaped.toString();
    }

    private static void append(int codePoint, StringBuilder escaped) {
        if (!isUnsafe(codePoint)) {
            escaped.appendCodePoint(codePoint);
            return;
        }
        for (char unit : Character.toChars(codePoint)) {
            escaped.append("\\u").append(HexFormat.of().toHexDigits(unit));
        }
    }

    /** Replaces the user information and the query values of URLs with asterisks, also in URLs that do not parse. */
    public static String redact(String text) {
        if (text.indexOf('@') < 0 && text.indexOf('?') < 0 && text.indexOf('=') < 0) {
            return text;
        }
        return WORD.matcher(USER_INFO.matcher(text).replaceAll(HIDDEN))
                .replaceAll(word -> Matcher.quoteReplacement(redactWord(word.group())));
    }

    private static String redactWord(String word) {
        int end = word.length();
        while (end > 0 && PUNCTUATION.indexOf(word.charAt(end - 1)) >= 0) {
            end--;
        }
        String text = word.substring(0, end);
        text = PARAMETER
                .matcher(text)
                .replaceAll(pair -> PUBLIC_PARAMETERS.contains(pair.group(2)) ? "$0" : "$1$2=" + HIDDEN);
        text = text.contains("://")
                ? OPAQUE_QUERY.matcher(text).replaceFirst("$1" + HIDDEN)
                : BARE_USER_INFO.matcher(text).replaceFirst("$1" + HIDDEN);
        return text + word.substring(end);
    }
}
