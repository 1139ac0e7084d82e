package ringpull.origin.oci;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.Predicate;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryHosts;
import ringpull.core.limits.Caches;
import ringpull.core.text.Problem;
import ringpull.origin.ClientAccess;
import ringpull.origin.Grantors;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.PublicContent;
import ringpull.origin.RegistryLists;
import ringpull.origin.RegistrySettings;
import ringpull.origin.TenantAccess;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.Reach;

/**
 * OCI registries. {@link Registries} decides how each is reached.
 *
 * <p>{@link RegistryLogin} decides where credentials are sent, and {@link Pauses} when a request is sent again. Calls and streams block;
 * interrupting a virtual thread aborts them. Thread-safe.
 */
public final class OciOrigin
        implements Origin, RegistryLists, ClientAccess, TenantAccess, PublicContent, RegistrySettings {
    private static final int SIZES_MAX = 16_384;

    /** The sizes of blobs according to manifests, for registries that do not send them. */
    private final Map<Digest, Long> sizes = Caches.map(SIZES_MAX);

    private final Site site;
    private final HttpEnvironment httpEnvironment;
    private final HttpPools connections;
    private volatile Registries registries;
    private volatile Observer observer = new Observer() {};

    /**
     * The settings that apply to all registries.
     *
     * @param privateAddresses whether a registry without a table may have a private address
     * @param excluded the registries that are never contacted
     * @param hosts the container runtime's settings for a registry; may read files
     * @param grantors used for registries with several endpoints
     */
    public record Site(
            boolean privateAddresses,
            Predicate<String> excluded,
            Function<String, RegistryHosts> hosts,
            Grantors grantors) {
        private static final Site PLAIN = new Site(false, _ -> false, _ -> RegistryHosts.NONE);

        public Site(boolean privateAddresses, Predicate<String> excluded, Function<String, RegistryHosts> hosts) {
            this(privateAddresses, excluded, hosts, Grantors.NONE);
        }
    }

    /** Uses only the tables. */
    public OciOrigin(List<Config.Registry> tables) throws IOException {
        this(tables, HttpEnvironment.real());
    }

    /** As above, with a shared environment, so that this host's CAs are read only once. */
    public OciOrigin(List<Config.Registry> tables, HttpEnvironment httpEnvironment) throws IOException {
        this(tables, Site.PLAIN, httpEnvironment);
    }

    /**
     * @throws IOException if a table's certificates cannot be read
     * @throws IllegalArgumentException if an endpoint or a proxy is no http(s) URL, or a name is configured twice
     */
    public OciOrigin(List<Config.Registry> tables, Site site, HttpEnvironment httpEnvironment) throws IOException {
        this.site = site;
        this.httpEnvironment = httpEnvironment;
        this.connections = new HttpPools("[[registry]]", httpEnvironment);
        this.registries = new Registries(tables, site, this::size, connections, httpEnvironment);
    }

    /**
     * Returns an action that replaces the tables. Running requests finish with the previous ones. Fails like the constructor.
     */
    public Runnable prepare(List<Config.Registry> tables) throws IOException {
        if (registries.uses(tables)) {
            return () -> {};
        }
        Registries next = new Registries(tables, site, this::size, connections, httpEnvironment);
        return () -> {
            registries = next;
            connections.closeIdle();
        };
    }

    /** The pool for URLs of a host. The reach applies unless a {@code [[registry]]} table has exactly its name. */
    public HttpPool pool(String hostAndPort, Reach reach) {
        return registries.pool(hostAndPort.toLowerCase(Locale.ROOT), reach);
    }

    private OptionalLong size(Digest digest) {
        Long size = sizes.get(digest);
        return size == null ? OptionalLong.empty() : OptionalLong.of(size);
    }

    private RegistryClient client(String registry) throws OriginException {
        if (isExcluded(registry)) {
            throw new OriginException.Forbidden(registry
                    + " is not mirrored, because [mirror] exclude lists it, or the daemon cannot read its certs.d");
        }
        return registries.client(registry);
    }

    @Override
    public boolean isExcluded(String registry) {
        return site.excluded.test(registry);
    }

    @Override
    public boolean hasCredentials(Repository repository) {
        return !credentialId(repository, false).isEmpty();
    }

    @Override
    public Optional<String> unused(String registry) {
        return Optional.of(String.join("; ", registries.unused(registry))).filter(text -> !text.isEmpty());
    }

    private static Repository repository(Source source) throws OriginException.NotFound {
        if ((source instanceof Grant grant ? grant.from() : source) instanceof Repository repository) {
            return repository;
        }
        throw new OriginException.NotFound(source + " is not in a registry");
    }

    public void observe(Observer anonymousAnswers) {
        observer = anonymousAnswers;
    }

    private boolean isTrusted(String registry) {
        return isConfigured(registry) || WELL_KNOWN.contains(registry);
    }

    private interface Request<T> {
        T to(RegistryClient client) throws OriginException, InterruptedException;
    }

    /** Sends one of this node's own requests, and passes the answer to the observer if the request was anonymous. */
    private <T> T observed(Subject subject, Request<T> request) throws OriginException, InterruptedException {
        String registry = subject.repository().registry();
        Registries before = registries;
        RegistryClient client = client(registry);
        // After a reload in between, the client could have other credentials than the table.
        if (!isTrusted(registry) || !before.isAnonymous(registry, client) || !before.equals(registries)) {
            return request.to(client);
        }
        try {
            T answer = request.to(client);
            if (client.hasDelegated()) {
                return answer;
            }
            if (answer instanceof TagAnswer tag && !RegistryErrors.isPage(tag.mediaType())) {
                observer.served(subject, tag.digest());
            } else if (answer instanceof OriginStream stream && !RegistryErrors.isPage(stream.mediaType())) {
                observer.served(subject, Digest.parse(subject.reference()));
            }
            return answer;
        } catch (OriginException e) {
            observer.failed(subject, e);
            throw e;
        }
    }

    @Override
    public Digest findPublic(Subject subject) throws OriginException, InterruptedException {
        Repository repository = subject.repository();
        checkRegistry(repository);
        if (!isTrusted(repository.registry())) {
            // This is no refusal, because a gateway may have the table.
            throw new OriginException.Unreachable("for volumes and ordinary users, a node that reaches "
                    + repository.registry() + " needs a [[registry]] table for it");
        }
        TagAnswer answer = client(repository.registry())
                .forClients()
                .confirmAnonymously(repository, subject.kind(), subject.reference());
        if (RegistryErrors.isPage(answer.mediaType())) {
            throw new OriginException.Denied(
                    "the registry sent a web page instead of " + subject.name(), OriginException.Extent.REFERENCE);
        }
        return answer.digest();
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        Repository repository = repository(source);
        TagAnswer answer =
                observed(new Subject(repository, ContentKind.MANIFEST, tag), client -> client.resolve(repository, tag));
        httpEnvironment.pauses().markListed(answer.digest());
        return answer;
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        Repository repository = repository(source);
        if (source instanceof Grant grant) {
            return client(repository.registry())
                    .forClients()
                    .open(repository, kind, digest, offsetBytes, grant.authorization());
        }
        return observed(new Subject(repository, kind, digest.toString()), client -> switch (kind) {
            case MANIFEST -> client.openManifest(repository, digest, offsetBytes);
            case BLOB -> client.openBlob(repository, digest, offsetBytes);
        });
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        Repository repository = repository(source);
        return source instanceof Grant grant
                ? client(repository.registry())
                        .forClients()
                        .openRun(repository, grant.kind(), digest, run, grant.authorization())
                : observed(
                        new Subject(repository, ContentKind.BLOB, digest.toString()),
                        client -> client.openRun(repository, digest, run));
    }

    @Override
    public Page page(Repository repository, String list) throws OriginException, InterruptedException {
        return client(repository.registry()).page(repository, list);
    }

    @Override
    public Optional<String> challenge(Repository repository, String reference)
            throws OriginException, InterruptedException {
        return client(repository.registry()).forClients().challenge(repository, reference);
    }

    @Override
    public boolean hasLogins(Repository repository) throws OriginException, InterruptedException {
        return client(repository.registry()).forClients().hasLogins();
    }

    @Override
    public TagAnswer find(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        return client(repository.registry()).forClients().find(repository, kind, reference, authorization);
    }

    @Override
    public String logIn(Repository repository, String reference, String dockerConfig)
            throws OriginException, InterruptedException {
        checkRegistry(repository);
        return client(repository.registry()).forClients().logIn(repository, reference, dockerConfig);
    }

    @Override
    public boolean hasLogin(Repository repository, String dockerConfig) {
        try {
            var _ = client(repository.registry()).forClients().secret(repository, dockerConfig);
            return true;
        } catch (OriginException e) {
            return false;
        }
    }

    @Override
    public void checkRegistry(Repository repository) throws OriginException {
        var _ = client(repository.registry());
        if (registries.identifiesNode(repository.registry())) {
            throw new OriginException.Forbidden("this node shows " + repository.registry()
                    + " a client certificate or headers of its own, which volumes and ordinary users may not use");
        }
    }

    @Override
    public void checkUrl(String url) throws OriginException.Forbidden {
        String host = HttpUrl.typed(url).hostAndPort().toLowerCase(Locale.ROOT);
        if (registries.identifiesNodeInUrls(host)) {
            throw new OriginException.Forbidden("this node shows " + host
                    + " a client certificate of its own, which volumes and ordinary users may not use");
        }
    }

    @Override
    public TagAnswer confirm(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        return client(repository.registry()).forClients().confirm(repository, kind, reference, authorization);
    }

    /**
     * Identifies this node's credentials for a repository, so that members can compare theirs. Empty if it has none.
     *
     * @param withSecret whether the password counts. The result has 16 bits, too few to recover one from it
     */
    public String credentialId(Source source, boolean withSecret) {
        if (!(source instanceof Repository repository)) {
            return "";
        }
        try {
            return !isConfigured(repository.registry())
                    ? ""
                    : client(repository.registry())
                            .secret(repository)
                            .map(secret -> secret.id(withSecret))
                            .orElse("");
        } catch (OriginException.Denied e) {
            return "unreadable";
        } catch (OriginException e) {
            return ""; // it is never contacted
        }
    }

    /** The registries that reject this node's login, and their endpoints that fail. */
    public List<Problem> problems() {
        return registries.problems();
    }

    /** Asks the endpoints that are reported as down, so that their problems end without a client's request. */
    public void recheck() throws InterruptedException {
        registries.recheck();
    }

    /** Identifies the endpoints from which this node reads a source, so that members can compare theirs. Empty unless it is a registry. */
    public String endpointsId(Source source) {
        try {
            return source instanceof Repository repository
                    ? Integer.toHexString(client(repository.registry()).sites().hashCode())
                    : "";
        } catch (OriginException e) {
            return ""; // it is never contacted
        }
    }

    /** Empty unless the source is a registry. */
    @Override
    public String route(Source source) {
        return source instanceof Repository ? credentialId(source, false) + "@" + endpointsId(source) : "";
    }

    @Override
    public void probe(Source source, ContentKind kind, Digest digest) throws OriginException, InterruptedException {
        Repository repository = repository(source);
        client(repository.registry()).probe(repository, kind, digest);
    }

    /** Drops this node's cached tokens for a repository, so that the next request logs in again. */
    public void forgetTokens(Repository repository) {
        try {
            client(repository.registry()).forgetTokens(repository);
        } catch (OriginException e) {
            // An invalid or excluded name has no tokens.
        }
    }

    /** Whether the configuration has a {@code [[registry]]} table for this registry. */
    public boolean isConfigured(String registry) {
        return registries.table(Repository.registryName(registry)).isPresent();
    }

    /** Whether this node asks only the registry itself, and no cache in front of it. */
    public boolean hasOneEndpoint(Repository repository) {
        try {
            return client(repository.registry()).hasOneEndpoint();
        } catch (OriginException e) {
            return false;
        }
    }

    @Override
    public boolean isReachable(Source source) throws InterruptedException {
        try {
            return client(repository(source).registry()).isReachable();
        } catch (OriginException e) {
            return false;
        }
    }

    @Override
    public void logInAhead(Source source, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        Repository repository = repository(source);
        client(repository.registry()).logInAhead(repository, kind, digest);
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        sizes.put(digest, sizeBytes);
        httpEnvironment.pauses().markListed(digest);
    }

    @Override
    public boolean markSuspect(Source source, Digest digest) {
        try {
            return client(repository(source).registry()).markSuspect(digest);
        } catch (OriginException e) {
            return false; // nothing came from there
        }
    }

    @Override
    public void close() {
        connections.close();
    }
}
