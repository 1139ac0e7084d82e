package ringpull.origin.http;

import java.util.Optional;
import javax.net.ssl.SSLSession;
import org.apache.hc.client5.http.HttpRoute;
import org.apache.hc.client5.http.auth.AuthExchange;
import org.apache.hc.client5.http.impl.auth.BasicScheme;
import org.apache.hc.client5.http.protocol.HttpClientContext;
import org.apache.hc.client5.http.routing.HttpRoutePlanner;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http.HttpRequest;
import org.apache.hc.core5.http.protocol.HttpContext;

/** Gives the HTTP client a pool's proxy routes and proxy credentials. */
final class ProxyRoutes implements HttpRoutePlanner {
    private final Proxies proxies;

    ProxyRoutes(Proxies proxies) {
        this.proxies = proxies;
    }

    @Override
    public HttpRoute determineRoute(HttpHost target, HttpContext context) {
        boolean secure = target.getSchemeName().equals("https");
        HttpUrl url = new HttpUrl(target.getSchemeName(), "", target.getHostName(), target.getPort(), "/", "");
        return proxies.of(url)
                .map(proxy -> new HttpRoute(target, null, host(proxy), secure))
                .orElseGet(() -> new HttpRoute(target, null, secure));
    }

    private static HttpHost host(HttpUrl proxy) {
        return new HttpHost(proxy.scheme(), proxy.host(), proxy.port());
    }

    /** The context for a CONNECT request, with the proxy's user and password. */
    HttpClientContext context(HttpUrl url) {
        HttpClientContext context = HttpClientContext.create();
        proxies.of(url)
                .ifPresent(proxy -> proxy.basic().ifPresent(value -> {
                    AuthExchange exchange = new AuthExchange();
                    exchange.select(new Preemptive(value));
                    context.setAuthExchange(host(proxy), exchange);
                }));
        return context;
    }

    /** Whether the response comes from a proxy that refused the tunnel, not from the site. */
    boolean isOfProxy(HttpUrl url, HttpClientContext context) {
        if (!url.isTls() || proxies.of(url).isEmpty()) {
            return false;
        }
        SSLSession session = context.getSSLSession();
        return session == null || !url.host().equals(session.getPeerHost());
    }

    /** The Proxy-Authorization header for a request without a tunnel. */
    Optional<String> authorization(HttpUrl url) {
        return url.isTls() ? Optional.empty() : proxies.of(url).flatMap(HttpUrl::basic);
    }

    /** Sends the same credentials for every challenge. */
    private static final class Preemptive extends BasicScheme {
        private final String value;

        Preemptive(String value) {
            this.value = value;
        }

        @Override
        public String generateAuthResponse(HttpHost host, HttpRequest request, HttpContext context) {
            return value;
        }
    }
}
