package ringpull.origin.http;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * One request.
 *
 * @param patience the timeout for the response headers
 */
public record HttpQuestion(
        String method, HttpUrl url, Map<String, String> headers, Optional<HttpBody> body, Duration patience) {
    public HttpQuestion {
        headers = Map.copyOf(headers);
    }

    /** The same request for another URL. */
    public HttpQuestion at(HttpUrl elsewhere) {
        return new HttpQuestion(method, elsewhere, headers, body, patience);
    }

    @Override
    public String toString() {
        return method + " " + url; // the rest may hold credentials
    }
}
