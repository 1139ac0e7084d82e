package ringpull.origin.http;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.origin.OriginException;

/** One base URL: sends requests for what lies under it, and follows their redirects. Thread-safe. */
public class HttpEndpoint {
    /** Redirects of one request; what Go and browsers follow too. */
    private static final int REDIRECTS_MAX = 10;

    /** How long others are asked first after a body from here fell silent or dripped. */
    private static final Duration SLOW_LASTS = Duration.ofMinutes(1);

    private final HttpUrl base;
    private final HttpPool pool;
    private final boolean last;
    private volatile Instant slowUntil = Instant.MIN;

    /** What a request is for: content may be a long time in coming, an answer may not. */
    public enum Purpose {
        ANSWER,
        CONTENT
    }

    /**
     * @param base whose query, if it has one, is not sent
     * @param last whether no other endpoint is left to ask after this one: it gets more time to answer
     */
    public HttpEndpoint(HttpUrl base, HttpPool pool, boolean last) {
        this.base = base;
        this.pool = pool;
        this.last = last;
    }

    /** Scheme, host and port. */
    public final String site() {
        return base.site();
    }

    /**
     * Sends a request; returns whatever status comes but a redirect.
     *
     * @param path under the base URL, without a slash before it, and with the query
     * @param headers of which Authorization goes to this site only, and not to where it redirects
     */
    public final EndpointAnswer send(String method, String path, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        return send(method, path, headers, purpose, (_, _) -> false);
    }

    /** Which redirects are not followed: they are answers themselves. */
    @FunctionalInterface
    public interface Arrival {
        /** @param here whether it leads to a page of this endpoint's own site */
        boolean isReached(HttpAnswer redirect, boolean here);
    }

    /** As above, but some redirects are the answer. */
    public final EndpointAnswer send(
            String method, String path, Map<String, String> headers, Purpose purpose, Arrival arrival)
            throws OriginException, InterruptedException {
        return send(method, path, headers, Optional.empty(), purpose, arrival);
    }

    /** As above, with a body, which goes to where redirects lead, too. */
    public final EndpointAnswer send(
            String method,
            String path,
            Map<String, String> headers,
            Optional<HttpBody> body,
            Purpose purpose,
            Arrival arrival)
            throws OriginException, InterruptedException {
        HttpUrl url = base.child(path);
        boolean home = true;
        boolean authentic = true;
        for (int hops = 0; hops <= REDIRECTS_MAX; hops++) {
            authentic &= url.isTls();
            Map<String, String> sent = home ? headers : away(headers, url);
            HttpAnswer answer = pool.send(new HttpQuestion(method, url, sent, body, patience(purpose)));
            Optional<HttpUrl> next = answer.redirect();
            if (next.isEmpty() || arrival.isReached(answer, home && isHome(next.get()))) {
                return new EndpointAnswer(answer, this, path, home, authentic);
            }
            answer.discard();
            url = next.get();
            home &= isHome(url); // once away, credentials stay away
        }
        throw new OriginException.Malformed(site() + " redirects more than " + REDIRECTS_MAX + " times");
    }

    private Duration patience(Purpose purpose) {
        return switch (purpose) {
            case CONTENT -> pool.timeouts().content();
            case ANSWER -> last ? pool.timeouts().answer() : pool.timeouts().early();
        };
    }

    /** The credential of this endpoint stays here; a URL may bring its own. */
    private static Map<String, String> away(Map<String, String> headers, HttpUrl url) {
        Map<String, String> sent = new HashMap<>(headers);
        sent.keySet().removeIf(name -> name.equalsIgnoreCase("Authorization"));
        url.basic().ifPresent(value -> sent.put("Authorization", value));
        return sent;
    }

    /** Also where it only moves to TLS. */
    private boolean isHome(HttpUrl url) {
        boolean movesToTls = !base.isTls() && url.isTls() && base.port() == 80 && url.port() == 443;
        return url.site().equals(site()) || (movesToTls && url.host().equals(base.host()));
    }

    /** The path and query of a page under the base URL, as {@link #send} takes them; empty if it lies elsewhere. */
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

    final void foundSlow() {
        slowUntil = pool.clock().instant().plus(SLOW_LASTS);
    }

    final boolean isSlow() {
        return pool.clock().instant().isBefore(slowUntil);
    }

    final HttpEnvironment.Timeouts timeouts() {
        return pool.timeouts();
    }
}
