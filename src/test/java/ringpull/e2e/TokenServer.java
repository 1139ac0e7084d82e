package ringpull.e2e;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.pki.Authority;
import ringpull.core.pki.PemFiles;
import ringpull.demo.LocalServer;

/** Gives out tokens for a registry, to users who show a password, for the repositories that each may pull. */
final class TokenServer implements AutoCloseable {
    static final String ISSUER = "test-tokens";
    static final String SERVICE = "test-registry";

    private static final int LIFE_SECONDS = 300;
    private static final Pattern SCOPE = Pattern.compile("repository:([^:]+):pull");
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();

    private final X509Certificate authority;
    private final X509Certificate certificate;
    private final PrivateKey key;
    private final LocalServer server;
    private final Map<String, User> users = new ConcurrentHashMap<>();

    private record User(String password, Set<String> repositories) {}

    TokenServer() {
        Instant now = Instant.now();
        Authority signer = Authority.create(ISSUER, now, Duration.ofDays(1));
        authority = signer.certificate();
        Authority.Issued issued =
                signer.issue(new Authority.Request(ISSUER, "tokens", List.of()), now, Duration.ofDays(1));
        certificate = issued.certificate();
        key = issued.key();
        server = LocalServer.start("/token", this::answer);
    }

    /** Of the authority that signed what signs the tokens, as PEM. */
    String authority() throws IOException {
        return PemFiles.text(authority);
    }

    URI url() {
        return server.url().resolve("/token");
    }

    /** From now on this user may pull from these repositories, and from no others. */
    void allow(String name, String password, String... repositories) {
        users.put(name, new User(password, Set.of(repositories)));
    }

    private void answer(HttpExchange exchange) throws IOException {
        Map<String, String> asked = query(exchange.getRequestURI().getRawQuery());
        asked.putAll(query(new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8)));
        String header = exchange.getRequestHeaders().getFirst("Authorization");
        if (header != null && header.startsWith("Basic ")) {
            String[] pair = new String(
                            Base64.getDecoder().decode(header.substring("Basic ".length())), StandardCharsets.UTF_8)
                    .split(":", 2);
            asked.put("username", pair[0]);
            asked.put("password", pair[1]);
        }
        User user = users.get(asked.getOrDefault("username", ""));
        Matcher scope = SCOPE.matcher(asked.getOrDefault("scope", ""));
        boolean allowed = user != null
                && user.password.equals(asked.get("password"))
                && scope.matches()
                && user.repositories.contains(scope.group(1));
        if (!allowed) {
            exchange.sendResponseHeaders(401, -1);
            return;
        }
        String token = token(scope.group(1), "pull");
        byte[] body = JSON.writeValueAsBytes(Map.of("token", token, "access_token", token, "expires_in", LIFE_SECONDS));
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        LocalServer.send(exchange, 200, body);
    }

    private static Map<String, String> query(@Nullable String text) {
        Map<String, String> values = new HashMap<>();
        for (String pair : text == null ? new String[0] : text.split("&")) {
            int equals = pair.indexOf('=');
            if (equals > 0) {
                values.put(
                        pair.substring(0, equals),
                        URLDecoder.decode(pair.substring(equals + 1), StandardCharsets.UTF_8));
            }
        }
        return values;
    }

    /** A token as docker-registry reads it: a JWT by ES256, with its certificate. */
    String token(String repository, String... actions) {
        try {
            long now = Instant.now().getEpochSecond();
            Map<String, Object> header = new LinkedHashMap<>();
            header.put("typ", "JWT");
            header.put("alg", "ES256");
            header.put("x5c", List.of(Base64.getEncoder().encodeToString(certificate.getEncoded())));
            Map<String, Object> claims = new LinkedHashMap<>();
            claims.put("iss", ISSUER);
            claims.put("sub", "");
            claims.put("aud", SERVICE);
            claims.put("exp", now + LIFE_SECONDS);
            claims.put("nbf", now - 10);
            claims.put("iat", now);
            claims.put("jti", UUID.randomUUID().toString());
            claims.put(
                    "access", List.of(Map.of("type", "repository", "name", repository, "actions", List.of(actions))));
            String text = BASE64.encodeToString(JSON.writeValueAsBytes(header)) + "."
                    + BASE64.encodeToString(JSON.writeValueAsBytes(claims));
            Signature signature = Signature.getInstance("SHA256withECDSAinP1363Format");
            signature.initSign(key);
            signature.update(text.getBytes(StandardCharsets.US_ASCII));
            return text + "." + BASE64.encodeToString(signature.sign());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void close() {
        server.close();
    }
}
