package ringpull.origin.oci;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.fetch.swarm.Arrival;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.StorageLinks;

/** One base URL of a registry. Logs in when the registry requires it. Thread-safe. */
final class RegistryEndpoint extends HttpEndpoint {
    private static final String API = "/v2";

    /** A signed URL outlasts the access to its repository, so the registry is asked again after this time. */
    private static final Duration LINKS_LAST = Duration.ofMinutes(1);

    private static final Duration UNMET_LASTS = Duration.ofSeconds(1);

    private final Settings settings;
    private final String pathPrefix;
    private final RegistryLogin login;
    private final ManifestChecks checks;
    private final StorageLinks links;

    /** The challenges for repositories that this node's token has just failed to open. */
    private final Map<RepositoryScope, List<String>> unmet;

    private final Predicate<String> wasRefused;
    private volatile boolean hasDelegated;

    /**
     * @param api the URL to which a repository's name is appended
     * @param namesRegistry whether requests name the registry in {@code ns}, as containerd's do at another host
     * @param resolves whether it may be asked for tags
     * @param pulls whether it may be asked for content
     * @param headers added to its requests
     */
    record Settings(HttpUrl api, boolean namesRegistry, boolean resolves, boolean pulls, Map<String, String> headers) {
        /** @param base to which {@code /v2} is added unless its path begins with that */
        static Settings at(HttpUrl base) {
            String path = base.path().replaceFirst("/+$", "");
            boolean complete = path.equals(API) || path.startsWith(API + "/");
            return new Settings(base.at(complete ? path : path + API), false, true, true, Map.of());
        }

        @Override
        public String toString() {
            return api.toString(); // headers may be secret
        }
    }

    /** @param wasRefused whether the registry's last answer for a repository's path was a refusal */
    RegistryEndpoint(
            Settings settings, HttpPool pool, RegistryLogin login, Predicate<String> wasRefused, InstantSource clock) {

        super(settings.api(), pool);
        this.wasRefused = wasRefused;
        String path = settings.api().path();
        this.settings = settings;
        this.pathPrefix = path.startsWith(API + "/") ? path.substring(API.length() + 1) + "/" : "";
        this.login = login;
        this.checks = new ManifestChecks(clock);
        this.links = new StorageLinks(LINKS_LAST, clock);
        this.unmet = Caches.map(TokenCache.SCOPES_MAX, UNMET_LASTS, clock);
    }

    ManifestChecks checks() {
        return checks;
    }

    Settings settings() {
        return settings;
    }

    @Override
    protected Map<String, String> siteHeaders() {
        return settings.headers();
    }

    /** Another registry cannot reopen a repository that this one has refused. */
    @Override
    protected Optional<String> anonymousToken(String path, HttpUrl target, HttpAnswer challenge, String rejected)
            throws OriginException, InterruptedException {
        Matcher request = RegistryLogin.REPOSITORY_PATH.matcher(path);
        if (!request.matches() || wasRefused.test(request.group(1))) {
            return Optional.empty();
        }
        Optional<String> token = login.anonymousTokenAt(target, challenge, rejected);
        if (token.isPresent()) {
            hasDelegated = true;
        }
        return token;
    }

    /** Whether some responses have come from another registry, with a token of that one. */
    boolean hasDelegated() {
        return hasDelegated;
    }

    private String path(Repository repository, String rest) {
        String path = repository.path() + "/" + rest;
        return !settings.namesRegistry() || rest.contains("?ns=") || rest.contains("&ns=")
                ? path
                : path + (rest.contains("?") ? "&" : "?") + "ns="
                        + URLEncoder.encode(repository.registry(), StandardCharsets.UTF_8);
    }

    /**
     * Sends a request, follows redirects and answers one login challenge. Returns any other response.
     *
     * @param rest the URL's path after the repository's
     */
    EndpointAnswer ask(String method, Repository repository, String rest, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        return ask(method, repository, path(repository, rest), headers, purpose, (_, _) -> false);
    }

    /** Requests ranges of a blob with this node's credentials, or straight from the storage to which they have recently led. */
    HttpContent.Get ranges(Repository repository, Digest digest) {
        String path = path(repository, "blobs/" + digest);
        return links.getAtOnce(
                this,
                StorageLinks.File.of(path, digest, Optional.empty()),
                (method, headers, purpose, arrival) -> ask(method, repository, path, headers, purpose, arrival));
    }

    /** The same with a client's Authorization header. */
    HttpContent.Get rangesAs(String authorization, Repository repository, Digest digest) {
        String path = path(repository, "blobs/" + digest);
        Optional<String> header = Optional.of(authorization);
        return links.getAtOnce(
                this,
                StorageLinks.File.of(path, digest, header),
                (method, headers, purpose, arrival) -> send(method, path, with(headers, header), purpose, arrival));
    }

    /** Forgets the storage's URLs of a blob whose download was wrong. */
    void forgetLinks(Digest digest) {
        var _ = links.markSuspect(digest);
    }

    /**
     * While the login is rejected, requests are anonymous. Their refusals withdraw nothing, except in the repository for which the registry has
     * refused the login too.
     */
    private EndpointAnswer ask(
            String method,
            Repository repository,
            String path,
            Map<String, String> headers,
            Purpose purpose,
            Arrival arrival)
            throws OriginException, InterruptedException {
        RepositoryScope scope = scope(repository);
        Optional<RejectedLogins.Rejection> before = login.rejection(scope);
        EndpointAnswer reached;
        try {
            reached = answerChallenge(
                    scope, authorization -> sendAsNode(scope, authorization, method, path, headers, purpose, arrival));
        } catch (OriginException.Denied e) {
            throw login.rejection(scope)
                    .or(() -> before)
                    .map(why -> withoutLogin(why, scope, e))
                    .orElse(e);
        }
        int status = reached.answer().status();
        if (reached.home() && (status == 401 || status == 403 || status == 404)) {
            Optional<RejectedLogins.Rejection> why = login.rejection(scope).or(() -> before);
            if (why.isPresent()) {
                throw withoutLogin(why.get(), scope, RegistryErrors.failure(reached));
            }
        }
        return reached;
    }

    private static OriginException withoutLogin(
            RejectedLogins.Rejection why, RepositoryScope scope, OriginException anonymous) {
        if (!(anonymous instanceof OriginException.Denied)) {
            return anonymous.inconclusive();
        }
        return new OriginException.Denied(
                why.message(),
                why.scope().equals(scope) ? OriginException.Extent.REPOSITORY : OriginException.Extent.NONE);
    }

    private interface Request {
        EndpointAnswer send(Optional<String> authorization) throws OriginException, InterruptedException;
    }

    private EndpointAnswer answerChallenge(RepositoryScope scope, Request request)
            throws OriginException, InterruptedException {
        Optional<String> ready = login.ready(scope);
        EndpointAnswer first = request.send(ready);
        if (first.home() && ready.filter(RegistryLogin::isToken).isPresent() && offersNoToken(first.answer())) {
            first.close();
            login.forgetToken(scope);
            ready = Optional.empty();
            first = request.send(ready);
        }
        if (first.answer().status() != 401 || !first.home()) {
            return first;
        }
        List<String> challenges = first.answer().headers("WWW-Authenticate").toList();
        if (RegistryErrors.isForeign(first.answer())) {
            throw first.failure().inconclusive();
        }
        String authorization;
        try {
            authorization = login.answer(challenges, scope, ready.orElse(""));
        } catch (OriginException.Denied e) {
            if (ready.isEmpty() && !challenges.isEmpty()) {
                unmet.put(scope, challenges);
            }
            throw challenges.isEmpty() ? e : e.ofLogin();
        }
        EndpointAnswer second = request.send(Optional.of(authorization));
        if (ready.isEmpty() && second.home() && second.answer().status() == 401) {
            unmet.put(scope, challenges);
        }
        return second;
    }

    /** Returns once the challenges to an anonymous request that has just ended in a denial, so that its client needs no second one. */
    Optional<List<String>> takeChallenges(Repository repository) {
        return Optional.ofNullable(unmet.remove(scope(repository)));
    }

    private EndpointAnswer sendAsNode(
            RepositoryScope scope,
            Optional<String> authorization,
            String method,
            String path,
            Map<String, String> headers,
            Purpose purpose,
            Arrival arrival)
            throws OriginException, InterruptedException {
        EndpointAnswer reached = send(method, path, with(headers, authorization), purpose, arrival);
        if (reached.answer().status() >= 400 && hasLogin(scope)) {
            reached.answer().markConfidential();
        }
        boolean isRefused = reached.home() && reached.answer().status() == 401 && offersNoToken(reached.answer());
        if (authorization.isPresent()
                && !RegistryLogin.isToken(authorization.get())
                && (isRefused || reached.answer().status() < 400)) {
            try {
                login.passwordSent(
                        scope,
                        isRefused ? Optional.ofNullable(reached.failure().getMessage()) : Optional.empty(),
                        () -> {
                            try (EndpointAnswer root = send("GET", "", with(Map.of(), authorization), Purpose.ANSWER)) {
                                return root.home() && root.answer().status() == 401;
                            }
                        });
            } catch (OriginException | InterruptedException e) {
                reached.close();
                throw e;
            }
        }
        return reached;
    }

    /** The site's headers may be a login too. */
    private boolean hasLogin(RepositoryScope scope) {
        try {
            return !settings.headers().isEmpty() || login.secret(scope).isPresent();
        } catch (OriginException.Denied unreadable) {
            return true;
        }
    }

    /** Obtains a token if this path needs one, with a HEAD request that registries do not count as a pull. */
    void logInAhead(Repository repository, String rest) throws OriginException, InterruptedException {
        RepositoryScope scope = scope(repository);
        if (login.ready(scope).isPresent()) {
            return;
        }
        List<String> challenges;
        try (EndpointAnswer reached = askAs(
                Optional.empty(), "HEAD", repository, rest, RegistryClient.MANIFEST_HEADERS, Purpose.ANSWER, false)) {
            reached.requireWorking();
            challenges = reached.answer().status() == 401 && !RegistryErrors.isForeign(reached.answer())
                    ? reached.answer().headers("WWW-Authenticate").toList()
                    : List.of();
        }
        if (!challenges.isEmpty()) {
            var _ = login.answer(challenges, scope, "");
        }
    }

    /**
     * Whether a refusal names no token server. An expired token gets a Basic challenge from Harbor, and an invalid one gets 403
     * from GHCR. Both name their token server only to a request without a token.
     */
    private static boolean offersNoToken(HttpAnswer answer) {
        return (answer.status() == 401 || answer.status() == 403)
                && answer.headers("WWW-Authenticate")
                        .flatMap(header -> Challenge.parse(header).stream())
                        .noneMatch(challenge -> challenge.scheme().equals("bearer"));
    }

    /** Makes the next request log in again. */
    void renewToken(Repository repository) {
        login.forgetToken(scope(repository));
    }

    /** The same, and forgets the storage's URLs. */
    void forgetToken(Repository repository) {
        renewToken(repository);
        links.forget(repository.path() + "/blobs/");
    }

    private RepositoryScope scope(Repository repository) {
        return new RepositoryScope(repository.path(), pathPrefix + repository.path());
    }

    /** This node's credentials for a repository. */
    Optional<RegistrySecret> secret(Repository repository) throws OriginException.Denied {
        return login.secret(scope(repository));
    }

    /** A pull secret's credentials for a repository. */
    RegistrySecret secret(Repository repository, String dockerConfig) throws OriginException.Denied {
        return RegistryCredentials.inPullSecret(dockerConfig, repository.registry(), settings.api(), scope(repository));
    }

    /** Answers a challenge with a pull secret, which may be empty, in place of this node's credentials. */
    String logInAs(Repository repository, List<String> challenges, String dockerConfig)
            throws OriginException, InterruptedException {
        Optional<RegistrySecret> secret =
                dockerConfig.isEmpty() ? Optional.empty() : Optional.of(secret(repository, dockerConfig));
        return login.answerAs(challenges, scope(repository), secret);
    }

    /** Whether only the registry can read what is sent to it. */
    boolean isConfidential() {
        return settings.api().isConfidential();
    }

    /**
     * Sends a request without this node's credentials.
     *
     * @param authorization the client's Authorization header; empty for an anonymous request
     * @param follow whether to follow a redirect to another site, without the authorization
     */
    EndpointAnswer askAs(
            Optional<String> authorization,
            String method,
            Repository repository,
            String rest,
            Map<String, String> headers,
            Purpose purpose,
            boolean follow)
            throws OriginException, InterruptedException {
        String path = path(repository, rest);
        return send(method, path, with(headers, authorization), purpose, new Arrival() {
            @Override
            public boolean isReached(HttpAnswer redirect, boolean here) {
                return !(here || follow);
            }

            // Another registry's answer would say nothing about a client's rights at this one.
            @Override
            public boolean logsIn() {
                return false;
            }
        });
    }

    private static Map<String, String> with(Map<String, String> headers, Optional<String> authorization) {
        Map<String, String> all = new HashMap<>(headers);
        authorization.ifPresent(value -> all.put("Authorization", value));
        return all;
    }
}
