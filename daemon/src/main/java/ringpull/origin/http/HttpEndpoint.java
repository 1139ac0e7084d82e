package ringpull.origin.http;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;

/** Sends requests below one base URL, and follows their redirects. Thread-safe. */
public class HttpEndpoint {
    /** The redirect limit per request, as in Go and browsers. */
    private static final int REDIRECTS_MAX = 10;

    /** How long other endpoints are preferred after a body from this one stalled or was too slow. */
    private static final Duration SLOW_LASTS = Duration.ofMinutes(1);

    private final HttpUrl base;
    private final HttpPool pool;

    private volatile Instant slowUntil = Instant.MIN;

    /** Selects the timeout: content may take long to start, other responses may not. */
    public enum Purpose {
        ANSWER,
        /** A GET whose failure is followed by a HEAD. */
        CHECK,
        CONTENT
    }

    /** @param base the base URL; its query is not sent */
    public HttpEndpoint(HttpUrl base, HttpPool pool) {
        this.base = base;
        this.pool = pool;
    }

    /** Scheme, host and port. */
    public final String site() {
        return base.site();
    }

    /**
     * Sends a request and returns the first response that is not a redirect.
     *
     * @param path relative to the base URL, without a leading slash, with the query
     * @param headers Authorization is sent to this site only, not to redirect targets
     */
    public final EndpointAnswer send(String method, String path, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        return send(method, path, headers, purpose, (_, _) -> false);
    }

    /** Selects the redirects that are returned instead of followed. */
    @FunctionalInterface
    public interface Arrival {
        /** @param here whether the target is on this endpoint's own site */
        boolean isReached(HttpAnswer redirect, boolean here);

        /** Whether a challenge of a redirect's target is answered. */
        default boolean logsIn() {
            return true;
        }
    }

    /** As above, but returns the redirects that {@code arrival} selects. */
    public final EndpointAnswer send(
            String method, String path, Map<String, String> headers, Purpose purpose, Arrival arrival)
            throws OriginException, InterruptedException {
        return send(method, path, headers, Optional.empty(), purpose, arrival);
    }

    /** As above, with a body, which is also sent to redirect targets. */
    public final EndpointAnswer send(
            String method,
            String path,
            Map<String, String> headers,
            Optional<HttpBody> body,
            Purpose purpose,
            Arrival arrival)
            throws OriginException, InterruptedException {
        return send(base.child(path), method, path, headers, body, purpose, arrival);
    }

    /** Sends a request for a path straight to a URL to which this endpoint has redirected it before. */
    public final EndpointAnswer follow(
            HttpUrl target, String method, String path, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        return send(target, method, path, headers, Optional.empty(), purpose, (_, _) -> false);
    }

    private EndpointAnswer send(
            HttpUrl first,
            String method,
            String path,
            Map<String, String> headers,
            Optional<HttpBody> body,
            Purpose purpose,
            Arrival arrival)
            throws OriginException, InterruptedException {
        HttpUrl url = first;
        boolean home = isHome(url);
        boolean authentic = base.isTls() && pool.isVerified();
        for (int hops = 0; hops <= REDIRECTS_MAX; hops++) {
            authentic &= url.isTls();
            Map<String, String> sent = home ? here(headers) : away(headers, url);
            HttpRequestSpec request = new HttpRequestSpec(method, url, sent, body, maxWait(purpose));
            HttpAnswer answer = home || !arrival.logsIn() ? send(request) : sendAnonymously(request, path, purpose);
            Optional<HttpUrl> next = answer.redirect();
            if (next.isEmpty() || arrival.isReached(answer, home && isHome(next.get()))) {
                return new EndpointAnswer(answer, this, path, home, authentic);
            }
            answer.discard();
            url = next.get();
            home &= isHome(url); // no credentials after a redirect to another site
        }
        throw new OriginException.Malformed(site() + " redirects more than " + REDIRECTS_MAX + " times");
    }

    /** Answers the challenges of a redirect's target with anonymous tokens. It tries two, because a cached one may have expired. */
    private HttpAnswer sendAnonymously(HttpRequestSpec request, String path, Purpose purpose)
            throws OriginException, InterruptedException {
        HttpAnswer answer = send(request);
        String token = "";
        for (int i = 0; i < 2 && answer.status() == 401; i++) {
            Optional<String> next = anonymousToken(path, request.url(), answer, token);
            if (next.isEmpty()) {
                break;
            }
            token = next.get();
            Map<String, String> headers = new HashMap<>(request.headers());
            headers.put("Authorization", "Bearer " + token);
            answer = send(
                    new HttpRequestSpec(request.method(), request.url(), headers, request.body(), maxWait(purpose)));
        }
        return answer;
    }

    /** An endpoint that is left while it keeps a request waiting is asked last for a while, so that a pull waits for it once. */
    private HttpAnswer send(HttpRequestSpec request) throws OriginException, InterruptedException {
        RunningTime.Stopwatch watch = pool.timeouts().clock().start();
        try {
            return pool.send(request);
        } catch (InterruptedException e) {
            if (watch.elapsed().compareTo(pool.timeouts().of(Wait.SILENCE).dividedBy(2)) >= 0) {
                foundSlow();
            }
            throw e;
        }
    }

    private Duration maxWait(Purpose purpose) {
        return switch (purpose) {
            case CONTENT -> pool.timeouts().of(Wait.ORIGIN_CONTENT);
            case CHECK -> pool.timeouts().of(Wait.MANIFEST_CHECK);
            case ANSWER -> pool.maxWait();
        };
    }

    /** The headers that every request to this site has, and no request to a redirect's target. */
    protected Map<String, String> siteHeaders() {
        return Map.of();
    }

    /**
     * Answers the 401 of a redirect's target. Consumes the response, unless the result is empty.
     *
     * @param path that of the original request
     * @param rejected the token that the target has just refused; empty if none was sent
     */
    protected Optional<String> anonymousToken(String path, HttpUrl target, HttpAnswer challenge, String rejected)
            throws OriginException, InterruptedException {
        return Optional.empty();
    }

    private Map<String, String> here(Map<String, String> headers) {
        Map<String, String> sent = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        sent.putAll(siteHeaders());
        sent.putAll(headers);
        return sent;
    }

    /** Removes this endpoint's credentials, and adds those in the URL, if any. */
    private static Map<String, String> away(Map<String, String> headers, HttpUrl url) {
        Map<String, String> sent = new HashMap<>(headers);
        sent.keySet().removeIf(name -> name.equalsIgnoreCase("Authorization"));
        url.basic().ifPresent(value -> sent.put("Authorization", value));
        return sent;
    }

    /** Whether the URL is on this site. An upgrade to TLS counts as the same site. */
    private boolean isHome(HttpUrl url) {
        boolean movesToTls = !base.isTls() && url.isTls() && base.port() == 80 && url.port() == 443;
        return url.site().equals(site()) || (movesToTls && url.host().equals(base.host()));
    }

    /** The path and query relative to the base URL, as {@link #send} takes them; empty if the URL is not below it. */
    public final Optional<String> below(String reference) {
        try {
            return below(base.resolve(reference));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** The same for a URL that is already resolved. */
    public final Optional<String> below(HttpUrl url) {
        String folder = base.path().replaceFirst("/+$", "") + "/";
        return isHome(url) && url.path().startsWith(folder)
                ? Optional.of(url.path().substring(folder.length()) + url.query())
                : Optional.empty();
    }

    /** Whether the site responds. Asks it only if it has not just done so. */
    final boolean isReachable() throws InterruptedException {
        try {
            if (!pool.hasJustAnswered(base)) {
                pool.send(new HttpRequestSpec(
                                "HEAD",
                                base.child(""),
                                Map.of(),
                                Optional.empty(),
                                pool.timeouts().of(Wait.ORIGIN_EARLY)))
                        .close();
            }
            return true;
        } catch (OriginException e) {
            return false;
        }
    }

    final void foundSlow() {
        slowUntil = pool.clock().instant().plus(SLOW_LASTS);
    }

    final boolean isSlow() {
        return pool.clock().instant().isBefore(slowUntil);
    }

    public final Timeouts timeouts() {
        return pool.timeouts();
    }
}
