package ringpull.origin.http;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * One request.
 *
 * @param maxWait the timeout for the response headers
 */
public record HttpRequestSpec(
        String method, HttpUrl url, Map<String, String> headers, Optional<HttpBody> body, Duration maxWait) {
    public HttpRequestSpec {
        headers = Map.copyOf(headers);
    }

    /** The same request for another URL. */
    public HttpRequestSpec at(HttpUrl elsewhere) {
        return new HttpRequestSpec(method, elsewhere, headers, body, maxWait);
    }

    @Override
    public String toString() {
        return method + " " + url; // the rest may hold credentials
    }
}
