package ringpull.origin.oci;

import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Retry;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpUrl;

/**
 * Finds the Authorization header for one endpoint. Credentials go to the endpoint itself and to its trusted token
 * realms; any other realm is asked for an anonymous token. Thread-safe.
 */
final class RegistryLogin {
    private static final Logger log = LoggerFactory.getLogger(RegistryLogin.class);

    private static final String NO_PASSWORD =
            " requires a password, and this node has none. Commands and clients can use"
                    + " their own if its [[registry]] table has access = \"basic\" on every node";
    private static final int REALM_CHARACTERS_MAX = 2048;

    /** A request's path below {@code /v2/}. The group is the repository. */
    static final Pattern REPOSITORY_PATH = Pattern.compile("([^?]{1,255})/(?:manifests|blobs|referrers|tags)/[^/]+");

    private final HttpUrl endpoint;
    private final Set<String> trustedRealms;
    private final RegistryCredentials credentials;
    private final TokenClient client;
    private final TokenCache tokens;
    private final EarlyToken early;
    private final RejectedLogins rejections;

    /** The scopes whose token is anonymous, because the login was rejected. */
    private final Set<String> withoutLogin = Caches.set(TokenCache.SCOPES_MAX);

    private final AtomicBoolean warnedOfRealm = new AtomicBoolean();
    private volatile boolean asksForPassword;

    /** @param trustedRealms {@code scheme://host:port} that get credentials besides the endpoint's own host */
    RegistryLogin(
            HttpUrl endpoint,
            Set<String> trustedRealms,
            RegistryCredentials credentials,
            HttpPool pool,
            RejectedLogins rejections,
            InstantSource clock) {
        this.rejections = rejections;
        this.endpoint = endpoint;
        this.trustedRealms = Set.copyOf(trustedRealms);
        this.credentials = credentials;
        this.client = new TokenClient(pool, clock);
        this.tokens = new TokenCache(clock);
        this.early = new EarlyToken(clock);
    }

    Optional<RegistrySecret> secret(RepositoryScope scope) throws OriginException.Denied {
        return credentials.secret(endpoint, scope);
    }

    static boolean isToken(String authorization) {
        return authorization.startsWith("Bearer ");
    }

    void forgetToken(RepositoryScope scope) {
        tokens.forget(scope.toPull());
        early.forget(scope.toPull());
    }

    /**
     * The header to send before any challenge, if the endpoint has required one before. If there is none, the token for the challenge is
     * requested in the background.
     */
    Optional<String> ready(RepositoryScope scope) throws OriginException {
        if (withoutLogin.contains(scope.toPull()) && rejection(scope).isEmpty()) {
            forgetToken(scope);
            withoutLogin.remove(scope.toPull());
        }
        Optional<String> token = tokens.ready(scope.toPull()).map(value -> "Bearer " + value);
        if (token.isPresent()) {
            return token;
        }
        if (asksForPassword) {
            return basic(scope);
        }
        early.start(scope.toPull(), server -> fetch(server, scope, scope.toPull()));
        return Optional.empty();
    }

    /**
     * The header to send after a 401.
     *
     * @param headers every WWW-Authenticate
     * @param rejected the Authorization that was sent; empty if none
     */
    String answer(List<String> headers, RepositoryScope scope, String rejected)
            throws OriginException, InterruptedException {
        List<Challenge> challenges = challenges(headers);
        for (Challenge challenge : challenges) {
            if (challenge.scheme().equals("bearer")) {
                return "Bearer " + token(challenge, scope, rejected);
            }
        }
        for (Challenge challenge : challenges) {
            if (challenge.scheme().equals("basic") && !rejected.startsWith("Basic ")) {
                asksForPassword = !isToken(rejected);
                return basic(scope).orElseThrow(() -> new OriginException.Denied(endpoint + NO_PASSWORD));
            }
        }
        throw new OriginException.Denied(endpoint + " answered 401 and offers no other way to log in");
    }

    /** Like {@link #answer}, for a Pod. As in containerd, its secret goes to any token server that the registry names. */
    String answerAs(List<String> headers, RepositoryScope scope, Optional<RegistrySecret> secret)
            throws OriginException, InterruptedException {
        for (Challenge challenge : challenges(headers)) {
            if (challenge.scheme().equals("bearer")) {
                HttpUrl realm = realm(challenge.parameters().getOrDefault("realm", ""));
                if (secret.isPresent() && !(endpoint.isConfidential() && realm.isConfidential())) {
                    throw new OriginException.Denied("a pull secret is not sent to " + realm.site() + " without TLS");
                }
                String service = challenge.parameters().getOrDefault("service", "");
                String named = challenge.pullScope(scope.toPull());
                if (secret.isEmpty()) {
                    return "Bearer "
                            + client.fetch(realm, service, named, secret).value();
                }
                RejectedLogins.Login login = login(secret.get(), scope);
                return "Bearer "
                        + logIn(login, realm, service, named)
                                .orElseThrow(() -> new OriginException.Denied(rejections
                                        .find(login)
                                        .map(RejectedLogins.Rejection::message)
                                        .orElse(endpoint + " rejects the login")))
                                .value();
            }
        }
        if (secret.isPresent() && secret.get() instanceof RegistrySecret.Password password) {
            return password.basic();
        }
        throw new OriginException.Denied(endpoint + " requires a password");
    }

    /**
     * Returns a token for another registry, to which this one has redirected a request. That registry and its realm get no credentials,
     * and their refusals withdraw nothing.
     */
    Optional<String> anonymousTokenAt(HttpUrl target, HttpAnswer refusal, String rejected)
            throws OriginException, InterruptedException {
        Matcher path = REPOSITORY_PATH.matcher(target.path().replaceFirst("^/v2/", ""));
        Optional<Challenge> bearer = challenges(
                        refusal.headers("WWW-Authenticate").toList())
                .stream()
                .filter(challenge -> challenge.scheme().equals("bearer")
                        && challenge.parameters().containsKey("realm"))
                .findFirst();
        if (!path.matches() || bearer.isEmpty()) {
            return Optional.empty();
        }
        refusal.discard();
        Map<String, String> parameters = bearer.get().parameters();
        String scope = bearer.get().pullScope("repository:" + path.group(1) + ":pull");
        try {
            HttpUrl realm = realm(parameters.getOrDefault("realm", ""));
            return Optional.of(tokens.get(
                    target.site() + " " + scope,
                    rejected,
                    () -> client.fetch(realm, parameters.getOrDefault("service", ""), scope, Optional.empty())));
        } catch (OriginException e) {
            throw e.inconclusive();
        }
    }

    private static List<Challenge> challenges(List<String> headers) {
        return headers.stream()
                .flatMap(header -> Challenge.parse(header).stream())
                .toList();
    }

    private Optional<String> basic(RepositoryScope scope) throws OriginException {
        if (rejection(scope).isPresent()) {
            return Optional.empty();
        }
        return credentials.secret(endpoint, scope).flatMap(secret -> switch (secret) {
            case RegistrySecret.Password password -> Optional.of(password.basic());
            case RegistrySecret.IdentityToken token -> Optional.empty(); // only a token realm understands it
        });
    }

    private String token(Challenge challenge, RepositoryScope scope, String rejected)
            throws OriginException, InterruptedException {
        EarlyToken.Server server = new EarlyToken.Server(
                challenge.parameters().getOrDefault("realm", ""),
                challenge.parameters().getOrDefault("service", ""));
        String rejectedToken = isToken(rejected) ? rejected.substring("Bearer ".length()) : "";
        String named = challenge.pullScope(scope.toPull());
        boolean isUsual = named.equals(scope.toPull());
        String token = tokens.get(scope.toPull(), rejectedToken, () -> {
            Optional<TokenCache.Token> ahead =
                    isUsual && rejected.isEmpty() ? early.take(server, named) : Optional.empty();
            return ahead.isPresent() ? ahead.get() : fetch(server, scope, named);
        });
        if (isUsual) {
            early.expect(server);
        }
        ResponseWatch.current().ifPresent(ResponseWatch::tokenReceived);
        return token;
    }

    /** @param named the scope as the token server knows it */
    private TokenCache.Token fetch(EarlyToken.Server server, RepositoryScope scope, String named)
            throws OriginException, InterruptedException {
        HttpUrl realm = realm(server.realm());
        Optional<RegistrySecret> secret = secretFor(realm, scope);
        if (secret.isPresent()) {
            Optional<TokenCache.Token> token = logIn(login(secret.get(), scope), realm, server.service(), named);
            if (token.isPresent()) {
                return token.get();
            }
            withoutLogin.add(scope.toPull());
        }
        return client.fetch(realm, server.service(), named, Optional.empty());
    }

    /** Returns empty if the login is rejected. */
    private Optional<TokenCache.Token> logIn(RejectedLogins.Login login, HttpUrl realm, String service, String scope)
            throws OriginException, InterruptedException {
        return rejections.send(
                login,
                () -> client.fetch(realm, service, scope, Optional.of(login.secret())),
                () -> client.rejects(realm, service, login.secret()));
    }

    private RejectedLogins.Login login(RegistrySecret secret, RepositoryScope scope) {
        return new RejectedLogins.Login(endpoint.site(), secret, scope, () -> isOwn(secret, scope));
    }

    private boolean isOwn(RegistrySecret secret, RepositoryScope scope) {
        try {
            return secret(scope).equals(Optional.of(secret));
        } catch (OriginException.Denied e) {
            return false;
        }
    }

    /** Returns the reason if this node's requests for a repository are anonymous, although it has a login. */
    Optional<RejectedLogins.Rejection> rejection(RepositoryScope scope) throws OriginException.Denied {
        return rejections.isEmpty()
                ? Optional.empty()
                : secret(scope).flatMap(secret -> rejections.find(login(secret, scope)));
    }

    /**
     * Records the response to a request that had this node's password.
     *
     * @param refusal empty unless that was a 401
     * @param isRejected sends the password without a repository
     */
    void passwordSent(RepositoryScope scope, Optional<String> refusal, Retry.Call<Boolean, OriginException> isRejected)
            throws OriginException.Denied, InterruptedException {
        Optional<RegistrySecret> secret = refusal.isEmpty() && rejections.isEmpty() ? Optional.empty() : secret(scope);
        if (secret.isPresent() && refusal.isPresent()) {
            var _ = rejections.refused(login(secret.get(), scope), refusal.get(), isRejected);
        } else if (secret.isPresent()) {
            rejections.accepted(login(secret.get(), scope));
        }
    }

    private HttpUrl realm(String text) throws OriginException {
        if (text.length() <= REALM_CHARACTERS_MAX) {
            try {
                return HttpUrl.parse(text);
            } catch (IllegalArgumentException e) {
                // the same answer as for one that is too long
            }
        }
        throw new OriginException.Malformed(endpoint + " names a token realm that is not a URL");
    }

    private Optional<RegistrySecret> secretFor(HttpUrl realm, RepositoryScope scope) throws OriginException {
        Optional<RegistrySecret> secret = credentials.secret(endpoint, scope);
        if (secret.isEmpty() || isTrusted(realm)) {
            return secret;
        }
        if (warnedOfRealm.compareAndSet(false, true)) {
            log.warn(
                    "{} wants its credentials sent to {}, which is another host: asked for an anonymous token instead;"
                            + " if that is its token server, write token_realm = \"{}\" into its [[registry]]",
                    endpoint,
                    realm,
                    realm);
        }
        return Optional.empty();
    }

    private boolean isTrusted(HttpUrl realm) {
        boolean sameHost = realm.host().equals(endpoint.host());
        boolean asSafe = realm.isTls() || !endpoint.isTls();
        return (sameHost && asSafe) || trustedRealms.contains(realm.site());
    }
}
