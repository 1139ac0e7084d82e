package ringpull.origin.http;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * One request.
 *
 * @param maxWait the timeout for the response headers
 */
public record HttpRequestSpec(
        String method, HttpUrl url, Map<String, String> headers, Optional<HttpBody> body, Duration maxWait) {
    private static final Pattern SECRET_WORD = Pattern.compile("\\w{12,}");

    public HttpRequestSpec {
        headers = Map.copyOf(headers);
    }

    /** The same request for another URL. */
    public HttpRequestSpec at(HttpUrl elsewhere) {
        return new HttpRequestSpec(method, elsewhere, headers, body, maxWait);
    }

    /** Whether the server may take long to respond, as a cache does for a blob that it lacks. */
    boolean mayStartLate(Timeouts timeouts) {
        return maxWait.compareTo(timeouts.of(Wait.ORIGIN_ANSWER)) > 0;
    }

    /** False for a client's write, which is the only request that has a body and may start late. Other bodies are queries or logins. */
    boolean isRepeatable(Timeouts timeouts) {
        return body.isEmpty() || !mayStartLate(timeouts);
    }

    /** Whether a server's text may repeat a secret of this request. A password or a form could be repeated in any encoding. */
    boolean mayBeQuotedIn(String text) {
        String sent = url.query() + " " + String.join(" ", headers.values());
        return body.isPresent()
                || sent.contains("Basic ")
                || SECRET_WORD.matcher(text).results().anyMatch(word -> sent.contains(word.group()))
                || SECRET_WORD.matcher(sent).results().anyMatch(word -> text.contains(word.group()))
                || headers.entrySet().stream()
                        .anyMatch(header -> header.getKey().equalsIgnoreCase("Authorization")
                                && text.contains(header.getValue().replaceFirst(".* ", "")));
    }

    @Override
    public String toString() {
        return method + " " + url; // the rest may hold credentials
    }
}
