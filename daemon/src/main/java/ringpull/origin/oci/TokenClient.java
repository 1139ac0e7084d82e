package ringpull.origin.oci;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import ringpull.core.text.Mapper;
import ringpull.origin.OriginException;
import ringpull.origin.http.ContentEncoding;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpRequestSpec;
import ringpull.origin.http.HttpUrl;

/** Requests pull tokens from token servers. */
final class TokenClient {
    private static final int RESPONSE_BYTES_MAX = 64 << 10;

    /** The protocol's default for a response without {@code expires_in}. */
    private static final long LIFETIME_SECONDS_DEFAULT = 60;

    private static final long LIFETIME_SECONDS_MAX = 3600;
    private static final int REDIRECTS_MAX = 5;

    /** The tokens that are valid in a header. */
    private static final Pattern TOKEN = Pattern.compile("[!-~]{1,16384}");

    private final HttpPool pool;
    private final InstantSource clock;

    TokenClient(HttpPool pool, InstantSource clock) {
        this.pool = pool;
        this.clock = clock;
    }

    /** @param secret only for a realm that may have it */
    TokenCache.Token fetch(HttpUrl realm, String service, String scope, Optional<RegistrySecret> secret)
            throws OriginException, InterruptedException {
        Instant now = clock.instant();
        try (HttpAnswer answer = send(question(realm, service, scope, secret), secret.isPresent())) {
            if (answer.status() != 200) {
                throw failure(answer, scope);
            }
            byte[] body = answer.body(RESPONSE_BYTES_MAX);
            try {
                return parse(ContentEncoding.undo(body, RESPONSE_BYTES_MAX).orElse(body), now);
            } catch (IllegalArgumentException e) {
                throw answer.malformed(String.valueOf(e.getMessage()));
            }
        }
    }

    /** Whether the server refuses a login that asks for no repository. */
    boolean rejects(HttpUrl realm, String service, RegistrySecret secret) throws OriginException, InterruptedException {
        try (HttpAnswer answer = send(question(realm, service, "", Optional.of(secret)), true)) {
            return (answer.status() == 401 || answer.status() == 403) && !RegistryErrors.isForeign(answer);
        }
    }

    /** A 404 from a token server counts as an outage, unless it says that the repository does not exist. */
    private static OriginException failure(HttpAnswer answer, String scope) throws InterruptedException {
        boolean isForeign = RegistryErrors.isForeign(answer);
        OriginException failure = answer.failure("a token for " + scope);
        if (failure instanceof OriginException.NotFound
                && !failure.explanation().code().equals("NAME_UNKNOWN")) {
            return new OriginException.Unreachable(String.valueOf(failure.getMessage()));
        }
        return isForeign ? failure.inconclusive() : failure;
    }

    /** Follows redirects on the same host, and to other hosts only if the request has no credentials. */
    private HttpAnswer send(HttpRequestSpec first, boolean secret) throws OriginException, InterruptedException {
        HttpRequestSpec question = first;
        for (int hops = 0; ; hops++) {
            HttpAnswer answer = pool.send(question);
            Optional<HttpUrl> next = answer.redirect();
            if (next.isEmpty() || hops == REDIRECTS_MAX) {
                return answer;
            }
            answer.discard();
            boolean sameHost = next.get().host().equals(first.url().host());
            boolean asSafe = next.get().isTls() || !first.url().isTls();
            if (secret && !(sameHost && asSafe)) {
                throw new OriginException.Denied(
                        first.url() + " redirects to " + next.get()
                                + " for a token, which may not receive its credential; if that is its token server,"
                                + " name it as token_realm in [[registry]]",
                        OriginException.Extent.NONE);
            }
            question = question.at(next.get());
        }
    }

    private HttpRequestSpec question(HttpUrl realm, String service, String scope, Optional<RegistrySecret> secret) {
        String query = (scope.isEmpty() ? "client_id=ringpull" : "scope=" + encode(scope))
                + (service.isEmpty() ? "" : "&service=" + encode(service));
        if (secret.isPresent() && secret.get() instanceof RegistrySecret.IdentityToken(String token)) {
            String form = "grant_type=refresh_token&" + (scope.isEmpty() ? "" : "client_id=ringpull&") + query
                    + "&refresh_token=" + encode(token);
            return new HttpRequestSpec("POST", realm, Map.of(), Optional.of(HttpBody.form(form)), pool.maxWait());
        }
        Map<String, String> headers = secret.isPresent() && secret.get() instanceof RegistrySecret.Password password
                ? Map.of("Authorization", password.basic())
                : Map.of();
        return new HttpRequestSpec("GET", realm.withQuery(query), headers, Optional.empty(), pool.maxWait());
    }

    /** @throws IllegalArgumentException if the body is invalid; the message does not quote it */
    static TokenCache.Token parse(byte[] body, Instant now) {
        JsonNode json;
        try {
            json = Mapper.JSON.readTree(body);
        } catch (IOException e) { // its message may quote a token; also for bytes that are no text
            throw new IllegalArgumentException("a token response that is not JSON", e);
        }
        String first = json.path("token").asText("");
        String token = first.isEmpty() ? json.path("access_token").asText("") : first;
        if (!TOKEN.matcher(token).matches()) {
            throw new IllegalArgumentException("a token response without a usable token");
        }
        long seconds = json.path("expires_in").asLong(LIFETIME_SECONDS_DEFAULT);
        Duration lifetime = Duration.ofSeconds(Math.clamp(seconds, 1, LIFETIME_SECONDS_MAX));
        return new TokenCache.Token(token, now.plus(lifetime.multipliedBy(9).dividedBy(10)));
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }
}
