package ringpull.api.page;

import com.google.common.html.HtmlEscapers;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.core.text.SafeText;

/** A piece of markup. Every value that is inserted into it is escaped, unless it is markup itself. */
final class Html {
    static final Html NONE = new Html("");

    private static final int TEXT_CHARS_MAX = 600;

    /** A commit or a digest, and the digits that are shown of it. */
    private static final Pattern HASH = Pattern.compile("\\b([0-9a-f]{12})(?:[0-9a-f]{28}|[0-9a-f]{52})\\b");

    private final String markup;

    private Html(String markup) {
        this.markup = markup;
    }

    /** @param template a constant, with {@code %s} for each value. Attribute values must be in quotes */
    @SuppressWarnings("AnnotateFormatMethod") // the page's frame is a resource
    static Html of(String template, Object... values) {
        return new Html(template.formatted(Stream.of(values).map(Html::markup).toArray()));
    }

    /** For the page's own style sheet and script. */
    static Html trusted(String markup) {
        return new Html(markup);
    }

    static Html join(Stream<Html> pieces) {
        return new Html(pieces.map(Html::toString).collect(Collectors.joining("\n")));
    }

    /** A table whose rows become blocks on a narrow screen. The first cell is the block's title, and the others get labels. */
    static Html table(List<String> columns, List<List<Object>> rows) {
        return of(
                "<table><thead><tr>%s</tr></thead><tbody>%s</tbody></table>",
                join(columns.stream().map(column -> of("<th scope=\"col\">%s</th>", column))),
                join(rows.stream()
                        .map(row -> of(
                                "<tr>%s</tr>",
                                join(IntStream.range(0, columns.size())
                                        .mapToObj(i -> of(
                                                "<td data-label=\"%s\"><div>%s</div></td>",
                                                columns.get(i), row.get(i))))))));
    }

    static String withShortHashes(String name) {
        return HASH.matcher(name).replaceAll("$1");
    }

    static Html note(String text) {
        return of("<p class=\"note\">%s</p>", text);
    }

    /** Says how many rows a table omits, if any. */
    static Html more(int omitted, String advice) {
        return omitted <= 0 ? NONE : note(omitted + " more are not shown. " + advice);
    }

    private static String markup(Object value) {
        if (value instanceof Html html) {
            return html.markup;
        }
        String text = SafeText.line(value.toString());
        return HtmlEscapers.htmlEscaper()
                .escape(text.length() <= TEXT_CHARS_MAX ? text : text.substring(0, TEXT_CHARS_MAX) + "…");
    }

    @Override
    public String toString() {
        return markup;
    }
}
