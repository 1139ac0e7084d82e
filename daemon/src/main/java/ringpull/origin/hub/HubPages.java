package ringpull.origin.hub;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import java.io.IOException;
import java.util.Collection;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.text.SafeText;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpUrl;

/** The headers of the hub's responses, and the links between the pages of a list. */
final class HubPages {
    private static final String LINK = "link";
    private static final int MESSAGE_CHARS_MAX = 1_000;

    private static final Pattern NEXT = Pattern.compile(
            "<([^<>]*)>[^<]*;\\s*rel\\s*=\\s*(?:\"(?:[^\"<]*\\s)?)?next(?![^\\s\",;])", Pattern.CASE_INSENSITIVE);

    private static final JsonFactory JSON = new JsonFactory();

    private HubPages() {}

    /**
     * Returns the headers with these names. Only the link to the next page is kept, as a {@link HubPath}.
     *
     * @throws OriginException.Malformed if there is a next page that cannot be requested
     */
    static SortedMap<String, String> headers(EndpointAnswer reached, Collection<String> names) throws OriginException {
        SortedMap<String, String> headers = new TreeMap<>();
        names.forEach(name -> reached.answer().header(name).ifPresent(value -> headers.put(name, value)));
        headers.computeIfPresent("x-error-message", (_, text) -> printable(text));
        headers.remove(LINK);
        next(reached).ifPresent(page -> headers.put(LINK, "<" + page + ">; rel=\"next\""));
        return headers;
    }

    static String printable(String text) {
        return SafeText.shorten(text, MESSAGE_CHARS_MAX, "").replaceAll("[^ -~]", "?");
    }

    private static Optional<HubPath> next(EndpointAnswer reached) throws OriginException {
        HttpAnswer answer = reached.answer();
        Matcher link = NEXT.matcher(String.join(", ", answer.headers(LINK).toList()));
        if (!link.find()) {
            return Optional.empty();
        }
        try {
            HttpUrl url = answer.resolve(link.group(1));
            HubPath next = new HubPath(reached.endpoint().below(url).orElseGet(() -> onThisHub(url, reached.path())));
            if (next.text().equals(reached.path())) {
                throw new IllegalArgumentException("it leads to the same page");
            }
            return Optional.of(next);
        } catch (IllegalArgumentException e) {
            throw answer.malformed("a link to the next page that cannot be followed: " + e.getMessage());
        }
    }

    /**
     * A mirror's links often name the hub behind it. The page is requested from the configured endpoints instead, so that no token
     * goes to another host.
     */
    private static String onThisHub(HttpUrl foreign, String current) {
        String list = current.replaceFirst("\\?.*", "");
        if (foreign.path().endsWith("/" + list)) {
            return list + foreign.query();
        }
        int api = foreign.path().indexOf("/api/");
        if (api < 0) {
            throw new IllegalArgumentException("it names " + foreign + ", which is not in [hub] endpoints");
        }
        return foreign.path().substring(api + 1) + foreign.query();
    }

    /** A body without a length may end with its connection. Only its syntax then shows that it was cut short. */
    static void checkComplete(HttpAnswer answer, byte[] body) throws OriginException {
        if (answer.status() != 200 || answer.length().isPresent() || !isJson(answer)) {
            return;
        }
        try (JsonParser json = JSON.createParser(body)) {
            if (json.nextToken() == null) {
                throw new IOException("empty");
            }
            json.skipChildren();
        } catch (IOException e) {
            throw new OriginException.Unreachable("the hub sent incomplete JSON", e);
        }
    }

    private static boolean isJson(HttpAnswer answer) {
        return answer.mediaType().filter("application/json"::equalsIgnoreCase).isPresent();
    }
}
