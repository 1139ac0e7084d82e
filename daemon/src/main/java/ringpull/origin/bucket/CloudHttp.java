package ringpull.origin.bucket;

import com.google.common.base.Suppliers;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpRequestSpec;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.Proxies;
import ringpull.origin.http.RetryAfter;
import ringpull.origin.http.Trust;

/** Sends small requests to buckets and token servers with the daemon's HTTP client. It follows no redirect. Thread-safe. */
public final class CloudHttp implements AutoCloseable {
    /** A page of a listing has 1,000 keys of up to 1,024 bytes, each percent-encoded. */
    private static final int BODY_BYTES_MAX = 8 << 20;

    /** A failure that is no overload. */
    public static final Retry.Temporary FAULT = new Retry.Temporary(Wait.ORIGIN_FAULT_BRIEF, Duration.ZERO);

    private final HttpEnvironment httpEnvironment;
    private final HttpPools pools;
    private final HttpPool pool;

    /** @param headers by their names in lower case */
    @SuppressWarnings("ArrayRecordComponent") // never compared or changed
    public record Reply(int status, Map<String, List<String>> headers, byte[] body) {
        /** Empty if it is missing. */
        public String header(String name) {
            return String.join(",", headers.getOrDefault(name, List.of()));
        }

        public String text() {
            return new String(body, StandardCharsets.UTF_8);
        }
    }

    /** A 429 or a server error. */
    private static final class TemporaryFailure extends IOException {
        private final transient Reply reply;

        TemporaryFailure(String url, Reply reply) {
            super(HttpUrl.parse(url).hostAndPort() + " answered " + reply.status + ": try again later");
            this.reply = reply;
        }
    }

    public CloudHttp(HttpEnvironment httpEnvironment) {
        this(httpEnvironment, httpEnvironment.proxies());
    }

    private CloudHttp(HttpEnvironment httpEnvironment, Proxies proxies) {
        this.httpEnvironment = httpEnvironment;
        pools = new HttpPools("[[registry]]", httpEnvironment);
        pool = pools.named(new Trust(Map.of(), Suppliers.memoize(() -> tls(httpEnvironment))), proxies);
    }

    /** @throws IllegalArgumentException if the variables name a proxy that cannot be used */
    public static HttpEnvironment environment(Map<String, String> variables) {
        return HttpEnvironment.real(variables, "remove the variable");
    }

    /** Unlike the daemon's context, this loads no native ciphers, which takes longer than a few small requests. */
    private static SSLContext tls(HttpEnvironment httpEnvironment) {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, Trust.managers(httpEnvironment.authorities().certificates()), null);
            return context;
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalArgumentException("cannot load the trusted CA certificates: " + e.getMessage(), e);
        }
    }

    /** Escapes the segments {@code .} and {@code ..}. They are ordinary parts of a key, which HTTP clients would remove. */
    public static String keepingDots(String url) {
        return url.replaceAll("/\\.(?=[/?]|$)", "/%2E").replaceAll("/\\.\\.(?=[/?]|$)", "/%2E%2E");
    }

    /** Percent-encodes a part of a path, a query or a form. */
    public static String escape(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** Makes one attempt. */
    public Reply sendOnce(String method, String url, Map<String, String> headers, Optional<HttpBody> body)
            throws IOException {
        try (HttpAnswer answer = pool.send(
                new HttpRequestSpec(method, HttpUrl.parse(keepingDots(url)), headers, body, pool.maxWait()))) {
            return new Reply(
                    answer.status(),
                    answer.headers(),
                    method.equals("HEAD") ? new byte[0] : answer.body(BODY_BYTES_MAX));
        } catch (OriginException e) {
            throw new IOException(e.getMessage(), e);
        } catch (InterruptedException e) {
            throw cancelled();
        }
    }

    /** Retries briefly after a fault, and for longer while the server is overloaded. */
    public Reply send(String method, String url, Map<String, String> headers, Optional<HttpBody> body)
            throws IOException {
        try {
            return httpEnvironment.retry(() -> attempt(method, url, headers, body), failure -> switch (failure) {
                case TemporaryFailure e -> Optional.of(temporary(e.reply.status, e.reply.header("retry-after")));
                case IOException _ -> Optional.of(FAULT);
                default -> Optional.empty();
            });
        } catch (InterruptedException e) {
            throw cancelled();
        }
    }

    /**
     * Asks a credential service of this node, which no proxy can reach. Retries briefly, and then returns a server error, whose body has
     * its cause.
     */
    public Reply getDirectly(String url, Map<String, String> headers) throws IOException {
        try (CloudHttp direct = new CloudHttp(httpEnvironment, Proxies.NONE)) {
            return httpEnvironment.retry(
                    () -> direct.attempt("GET", url, headers, Optional.empty()),
                    failure -> failure instanceof IOException ? Optional.of(FAULT) : Optional.empty());
        } catch (TemporaryFailure e) {
            return e.reply;
        } catch (InterruptedException e) {
            throw cancelled();
        }
    }

    private Reply attempt(String method, String url, Map<String, String> headers, Optional<HttpBody> body)
            throws IOException {
        Reply reply = sendOnce(method, url, headers, body);
        if (reply.status == 429 || reply.status >= 500) {
            throw new TemporaryFailure(url, reply);
        }
        return reply;
    }

    /** Returns how long a response of 429 or a server error is waited out. S3 answers 503 until it has scaled up. */
    public static Retry.Temporary temporary(int status, String retryAfter) {
        return status == 429 || status == 503
                ? new Retry.Temporary(
                        Wait.ORIGIN_FAULT,
                        RetryAfter.parse(retryAfter, InstantSource.system().instant()))
                : FAULT;
    }

    private static IOException cancelled() {
        Thread.currentThread().interrupt();
        return new InterruptedIOException("the request was cancelled");
    }

    @Override
    public void close() {
        pools.close();
    }
}
