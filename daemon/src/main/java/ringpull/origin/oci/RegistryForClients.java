package ringpull.origin.oci;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.RequestKind;
import ringpull.origin.SignatureTags;
import ringpull.origin.TenantAccess;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.InMemoryStream;

/**
 * Sends requests with clients' credentials to the registry itself, never to a cache. Requires TLS or loopback: otherwise an
 * attacker on the path could name another token server, and clients would send it their passwords. Thread-safe.
 */
final class RegistryForClients {
    private static final int CHALLENGE_CHARACTERS_MAX = 4_096;
    private static final Pattern PRINTABLE = Pattern.compile("[ -~]+");
    private static final String NEEDS_TLS = "enable TLS there, or set username and password in its [[registry]] table,"
            + " which opens its images to every client";
    private static final String OCTETS = "application/octet-stream";

    private static final int TOKENS_MAX = 256;
    private static final Duration TOKEN_REUSED = Duration.ofSeconds(50);

    private final Map<Repository, String> anonymousTokens;
    private final CheckedManifests downloads;
    private final RegistryEndpoint endpoint;
    private final Failover<RegistryEndpoint> asked;
    private final boolean basic;
    private final Function<Digest, OptionalLong> sizes;

    /** Whether the registry has refused the HEAD of a blob and served its GET, as public.ecr.aws does. */
    private volatile boolean refusesBlobHeads;

    /**
     * @param basic whether clients may send this node their passwords
     * @param sizes the sizes of blobs according to manifests
     */
    RegistryForClients(
            RegistryEndpoint endpoint,
            boolean basic,
            Function<Digest, OptionalLong> sizes,
            HttpEnvironment httpEnvironment) {
        this.endpoint = endpoint;
        this.asked = new Failover<>(List.of(endpoint), httpEnvironment);
        this.basic = basic;
        this.anonymousTokens = Caches.map(TOKENS_MAX, TOKEN_REUSED, httpEnvironment.clock());
        this.downloads = new CheckedManifests(httpEnvironment.clock());
        this.sizes = sizes;
    }

    Optional<String> challenge(Repository repository, String reference) throws OriginException, InterruptedException {
        if (!endpoint.isConfidential()) {
            throw obstacle("does not use TLS", NEEDS_TLS);
        }
        Optional<List<String>> received = endpoint.takeChallenges(repository);
        if (received.isPresent()) {
            return select(received.get());
        }
        // A client that gets no challenge asks the registry itself, so it does not wait long here.
        return asked.ask(RequestKind.lookup(repository, reference).with(Optional.of("")), registry -> {
            try (EndpointAnswer reached = registry.askAs(
                    Optional.empty(),
                    "HEAD",
                    repository,
                    path(ContentKind.MANIFEST, reference),
                    RegistryClient.MANIFEST_HEADERS,
                    Purpose.ANSWER,
                    true)) {
                HttpAnswer answer = reached.answer();
                if (answer.status() == 429 || answer.status() >= 500) {
                    throw reached.failure();
                }
                return answer.status() == 401 && reached.home()
                        ? select(answer.headers("WWW-Authenticate").toList())
                        : Optional.empty();
            }
        });
    }

    /** Whether the root of the API has a challenge. Without one, Docker and podman send no login. */
    boolean hasLogins() throws OriginException, InterruptedException {
        try (EndpointAnswer root = endpoint.send("GET", "", Map.of(), Purpose.ANSWER)) {
            return root.answer().status() == 401;
        }
    }

    private Optional<String> select(List<String> headers) throws OriginException.Forbidden {
        Optional<String> chosen = headers.stream().filter(this::isForClients).findFirst();
        if (chosen.isPresent()) {
            return chosen;
        }
        for (Challenge offered : headers.stream()
                .flatMap(header -> Challenge.parse(header).stream())
                .toList()) {
            if (offered.scheme().equals("basic") && !basic) {
                throw obstacle(
                        "asks for a password instead of a token",
                        "set access = \"basic\" in its [[registry]] table, which lets the daemon see clients'"
                                + " passwords");
            }
            if (offered.scheme().equals("bearer")
                    && !isConfidential(offered.parameters().getOrDefault("realm", ""))) {
                throw obstacle("has a token server without TLS", NEEDS_TLS);
            }
        }
        return Optional.empty();
    }

    private OriginException.Forbidden obstacle(String what, String remedy) {
        return new OriginException.Forbidden(
                endpoint.site() + " " + what + ", so clients cannot log in through this node: " + remedy);
    }

    /** Whether the header has exactly one challenge, and answering it exposes no password. */
    private boolean isForClients(String header) {
        List<Challenge> challenges = Challenge.parse(header);
        if (challenges.size() != 1
                || header.length() > CHALLENGE_CHARACTERS_MAX
                || !PRINTABLE.matcher(header).matches()) {
            return false;
        }
        Challenge challenge = challenges.getFirst();
        return switch (challenge.scheme()) {
            case "bearer" -> isConfidential(challenge.parameters().getOrDefault("realm", ""));
            case "basic" -> basic;
            default -> false;
        };
    }

    private static boolean isConfidential(String realm) {
        try {
            return HttpUrl.parse(realm).isConfidential();
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private void check(String authorization) throws OriginException.Denied {
        boolean isToken = authorization.regionMatches(true, 0, "Bearer ", 0, "Bearer ".length());
        boolean isPassword = authorization.regionMatches(true, 0, "Basic ", 0, "Basic ".length());
        if (!endpoint.isConfidential() || !(isToken || (isPassword && basic))) {
            throw new OriginException.Denied("this client's credentials are not forwarded to " + endpoint.site()
                    + (endpoint.isConfidential()
                            ? ": a password requires access = \"basic\" in its [[registry]] table"
                            : ": that requires TLS"));
        }
    }

    TagAnswer find(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        check(authorization);
        return confirm(repository, kind, reference, authorization);
    }

    /** See {@link TenantAccess#logIn}. */
    String logIn(Repository repository, String reference, String dockerConfig)
            throws OriginException, InterruptedException {
        String header = ask(RequestKind.lookup(repository, reference), dockerConfig, registry -> {
            List<String> challenges;
            try (EndpointAnswer reached = get(registry, repository, ContentKind.MANIFEST, reference, "")
                    .send("HEAD", Map.of(), Purpose.ANSWER)) {
                reached.requireWorking();
                boolean isChallenge = reached.answer().status() == 401 && reached.home();
                challenges = isChallenge
                        ? reached.answer().headers("WWW-Authenticate").toList()
                        : List.of();
            }
            return challenges.isEmpty() ? "" : registry.logInAs(repository, challenges, dockerConfig);
        });
        if (RegistryLogin.isToken(header)) {
            ResponseWatch.current().ifPresent(ResponseWatch::tokenReceived);
        }
        if (!dockerConfig.isEmpty()) {
            if (header.isEmpty()) {
                throw new OriginException.Denied(endpoint.site() + " offers no way to log in");
            }
            check(header);
        }
        return header;
    }

    RegistrySecret secret(Repository repository, String dockerConfig) throws OriginException.Denied {
        return endpoint.secret(repository, dockerConfig);
    }

    /** A pull begins with a new token, because a token can outlive the access that it was issued for. */
    TagAnswer confirmAnonymously(Repository repository, ContentKind kind, String reference)
            throws OriginException, InterruptedException {
        if (kind == ContentKind.BLOB || ResponseWatch.currentRequest().continuesPull()) {
            try {
                return confirm(repository, kind, reference, anonymousTokens.getOrDefault(repository, ""));
            } catch (OriginException.Denied e) {
                // The token may be missing, or may have expired.
            }
        }
        anonymousTokens.remove(repository);
        String token = logIn(repository, reference, "");
        anonymousTokens.put(repository, token);
        return confirm(repository, kind, reference, token);
    }

    /** @param authorization may be empty */
    TagAnswer confirm(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        return ask(
                RequestKind.lookup(repository, reference),
                authorization,
                registry -> kind == ContentKind.MANIFEST
                        ? manifest(registry, repository, reference, authorization)
                        : blob(registry, repository, Digest.parse(reference), authorization));
    }

    private TagAnswer manifest(RegistryEndpoint registry, Repository repository, String reference, String authorization)
            throws OriginException, InterruptedException {
        Matcher bundle = SignatureTags.BUNDLE.matcher(reference);
        if (bundle.matches()) {
            return Referrers.resolve(
                    bundle,
                    path -> (method, headers, purpose) -> registry.askAs(
                            Optional.of(authorization), method, repository, path, headers, purpose, true));
        }
        return registry.checks()
                .check(
                        repository,
                        reference,
                        Optional.of(authorization),
                        get(registry, repository, ContentKind.MANIFEST, reference, authorization),
                        RegistryClient::tagAnswer,
                        manifest -> downloads.check(manifest, repository, authorization, registry.site()));
    }

    /**
     * The size comes from the response, never from a manifest: a client without access may be sent another page, whose size
     * must not pass for the blob's.
     */
    private TagAnswer blob(RegistryEndpoint registry, Repository repository, Digest digest, String authorization)
            throws OriginException, InterruptedException {
        boolean wasRefused = false;
        if (!refusesBlobHeads) {
            String path = path(ContentKind.BLOB, digest.toString());
            try (EndpointAnswer reached =
                    registry.askAs(header(authorization), "HEAD", repository, path, Map.of(), Purpose.ANSWER, false)) {
                HttpAnswer answer = reached.answer();
                int status = answer.status();
                boolean needsToken = authorization.isEmpty()
                        && answer.header("WWW-Authenticate").isPresent();
                wasRefused = (status == 401 && !needsToken) || status == 403;
                if (status >= 400 && status != 405 && status != 501 && !wasRefused) {
                    throw reached.failure();
                }
                Optional<Long> length = status == 200 ? answer.length() : Optional.empty();
                if (length.isPresent()) {
                    return new TagAnswer(digest, answer.mediaType().orElse(OCTETS), length.get());
                }
            }
        }
        try (OriginStream stream = HttpContent.openRun(
                get(registry, repository, ContentKind.BLOB, digest.toString(), authorization),
                new ByteRange(0, 1),
                OptionalLong.empty())) {
            if (wasRefused) {
                refusesBlobHeads = true;
            }
            return new TagAnswer(digest, stream.mediaType(), stream.sizeBytes());
        }
    }

    OriginStream open(Repository repository, ContentKind kind, Digest digest, long offset, String authorization)
            throws OriginException, InterruptedException {
        checkUnlessAnonymous(authorization);
        Optional<InMemoryStream> checked = downloads.take(repository, digest, offset, authorization);
        if (checked.isPresent()) {
            return checked.get();
        }
        return asked.ask(
                RequestKind.content(repository, kind, digest).with(Optional.of(authorization)),
                registry -> HttpContent.open(
                        get(registry, repository, kind, digest.toString(), authorization),
                        offset,
                        sizes.apply(digest)));
    }

    OriginStream openRun(Repository repository, ContentKind kind, Digest digest, ByteRange run, String authorization)
            throws OriginException, InterruptedException {
        checkUnlessAnonymous(authorization);
        Optional<InMemoryStream> checked = downloads.take(repository, digest, run.offset(), authorization);
        if (checked.isPresent()) {
            return checked.get().upTo(run.end());
        }
        return asked.once(
                RequestKind.content(repository, kind, digest).with(Optional.of(authorization)),
                _ -> false,
                registry -> {
                    // An anonymous grant must not share the URLs that this node's own credentials have obtained.
                    HttpContent.Get get = kind == ContentKind.BLOB && !authorization.isEmpty()
                            ? registry.rangesAs(authorization, repository, digest)
                            : get(registry, repository, kind, digest.toString(), authorization);
                    return HttpContent.openRun(get, run, sizes.apply(digest));
                });
    }

    /** @param credentials the client's; empty if it has none */
    private <T> T ask(RequestKind kind, String credentials, Failover.EndpointCall<RegistryEndpoint, T> call)
            throws OriginException, InterruptedException {
        return asked.ask(kind.with(Optional.of(credentials)), Wait.ORIGIN_FAULT_RUNTIME, _ -> false, call);
    }

    private void checkUnlessAnonymous(String authorization) throws OriginException.Denied {
        if (!authorization.isEmpty()) {
            check(authorization);
        }
    }

    private static Optional<String> header(String authorization) {
        return authorization.isEmpty() ? Optional.empty() : Optional.of(authorization);
    }

    private static String path(ContentKind kind, String reference) {
        return (kind == ContentKind.MANIFEST ? "manifests/" : "blobs/") + reference;
    }

    private static HttpContent.Get get(
            RegistryEndpoint registry,
            Repository repository,
            ContentKind kind,
            String reference,
            String authorization) {
        Map<String, String> own = kind == ContentKind.MANIFEST ? RegistryClient.MANIFEST_HEADERS : Map.of();
        return (method, headers, purpose) -> {
            Map<String, String> all = new HashMap<>(own);
            all.putAll(headers);
            return registry.askAs(header(authorization), method, repository, path(kind, reference), all, purpose, true);
        };
    }
}
