package ringpull.origin.http;

import ringpull.origin.OriginException;

/**
 * The final response of an endpoint, after redirects.
 *
 * @param path the requested path
 * @param home whether the endpoint's own site responded, not a redirect target
 * @param authentic whether every hop used TLS
 */
public record EndpointAnswer(HttpAnswer answer, HttpEndpoint endpoint, String path, boolean home, boolean authentic)
        implements AutoCloseable {
    /** Converts an error response to an exception. */
    public OriginException failure() {
        return answer.failure(path);
    }

    @Override
    public void close() {
        answer.close();
    }
}
