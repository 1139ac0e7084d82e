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

    /** Throws after a timeout, a rate limit or a server error, because such a response says nothing about what was requested. */
    public void requireWorking() throws OriginException, InterruptedException {
        int status = answer.status();
        if (status == 408 || status == 429 || (status >= 500 && status != 501)) {
            answer.discard();
            throw failure();
        }
    }

    @Override
    public void close() {
        answer.close();
    }
}
