package ringpull.demo;

import com.sun.net.httpserver.Filter;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Makes a {@link CountingRegistry} with TLS answer as hosted registries do. It requires a token, issues one to anybody, and redirects
 * downloads of blobs to a URL that needs none. It protects nothing: its tokens are constants.
 */
final class TokenGate extends Filter {
    /** Repositories with this prefix require {@link #LOGIN}. */
    static final String PRIVATE = "private/";

    /** The Authorization header of a client that has logged in. */
    static final String LOGIN = "Bearer user";

    private static final String ANONYMOUS = "anybody";
    private static final String SIGNATURE = "Signature=demo";
    private static final Duration URL_LIFETIME = Duration.ofHours(1);
    private static final Pattern PATH = Pattern.compile("/v2/(.+)/(manifests|blobs)/[^/]+");

    /** Another name for the same server, so that a redirect leaves the registry's site, and needs a DNS lookup. */
    private final String storageHost = resolvesToRegistry("localhost") ? "localhost" : "127.0.0.1";

    private static boolean resolvesToRegistry(String host) {
        try {
            return InetAddress.getAllByName(host)[0].getHostAddress().equals("127.0.0.1");
        } catch (UnknownHostException e) {
            return false;
        }
    }

    @Override
    public void doFilter(HttpExchange exchange, Chain chain) throws IOException {
        String path = exchange.getRequestURI().getPath();
        String site = "https://127.0.0.1:" + exchange.getLocalAddress().getPort();
        Matcher parts = PATH.matcher(path);
        if (path.equals("/token")) {
            reply(exchange, 200, "{\"token\":\"" + ANONYMOUS + "\",\"expires_in\":300}");
        } else if (!parts.matches()
                || Objects.toString(exchange.getRequestURI().getQuery()).endsWith(SIGNATURE)) {
            chain.doFilter(exchange);
        } else if (!mayRead(exchange, parts.group(1))) {
            exchange.getResponseHeaders()
                    .set(
                            "WWW-Authenticate",
                            "Bearer realm=\"%s/token\",service=\"demo\",scope=\"repository:%s:pull\""
                                    .formatted(site, parts.group(1)));
            reply(exchange, 401, "{\"errors\":[{\"code\":\"UNAUTHORIZED\",\"message\":\"a token is required\"}]}");
        } else if (parts.group(2).equals("blobs") && exchange.getRequestMethod().equals("GET")) {
            long expires = Instant.now().plus(URL_LIFETIME).getEpochSecond();
            exchange.getResponseHeaders()
                    .set(
                            "Location",
                            site.replace("127.0.0.1", storageHost) + path + "?Expires=" + expires + "&" + SIGNATURE);
            reply(exchange, 307, "{}");
        } else {
            chain.doFilter(exchange);
        }
    }

    private static boolean mayRead(HttpExchange exchange, String repository) {
        String token = exchange.getRequestHeaders().getFirst("Authorization");
        return LOGIN.equals(token) || (("Bearer " + ANONYMOUS).equals(token) && !repository.startsWith(PRIVATE));
    }

    private static void reply(HttpExchange exchange, int status, String json) throws IOException {
        try (exchange) {
            byte[] body = json.getBytes(StandardCharsets.UTF_8);
            boolean head = exchange.getRequestMethod().equals("HEAD");
            exchange.getResponseHeaders().set("Content-Type", "application/json");
            exchange.sendResponseHeaders(status, head ? -1 : body.length);
            if (!head) {
                exchange.getResponseBody().write(body);
            }
        }
    }

    @Override
    public String description() {
        return "tokens and redirects";
    }
}
