package ringpull.origin.oci;

import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.limits.Caches;
import ringpull.origin.ClientAccess;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.RegistryLists;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.Proxies;

/**
 * OCI registries. Configured ones are reached at their endpoints, and all others at {@code https://<name>}.
 *
 * <p>{@link RegistryLogin} decides where credentials are sent, and {@link Failover} what is retried. Calls and streams block;
 * interrupting a virtual thread aborts them. Thread-safe.
 */
public final class OciOrigin implements Origin, RegistryLists, ClientAccess {
    /** The limit for registries that are not configured. The least recently used is evicted. */
    private static final int UNNAMED_MAX = 256;

    private static final int SIZES_MAX = 16_384;

    private static final String DOCKER_HUB = "docker.io";
    private static final HttpUrl DOCKER_HUB_API = HttpUrl.parse("https://registry-1.docker.io");
    private static final String DOCKER_HUB_REALM = "https://auth.docker.io:443";

    private final HttpEnvironment httpEnvironment;
    private final HttpPools pools;

    /** The sizes of blobs according to manifests, for registries that do not send them. */
    private final Map<Digest, Long> sizes = Caches.map(SIZES_MAX);

    private final Map<String, RegistryClient> named = new HashMap<>();
    private final Map<String, HttpPool> namedPools = new HashMap<>();
    private final HttpPool unnamedPool;
    private final Map<String, RegistryClient> unnamed = Caches.map(UNNAMED_MAX);

    /**
     * @param registries as configured; those that are not named here need none
     * @throws IOException if a registry's certificates cannot be read
     * @throws IllegalArgumentException if an endpoint or a proxy is no http(s) URL, or a name is configured twice
     */
    public OciOrigin(List<Config.Registry> registries) throws IOException {
        this(registries, HttpEnvironment.real());
    }

    /** As above, with a shared environment, so that this host's CAs are read only once. */
    public OciOrigin(List<Config.Registry> registries, HttpEnvironment httpEnvironment) throws IOException {
        this.httpEnvironment = httpEnvironment;
        pools = new HttpPools("[[registry]]", httpEnvironment);
        RegistryTrust trust = new RegistryTrust(httpEnvironment.authorities());
        for (Config.Registry registry : registries) {
            trust.add(registry, hosts(registry));
        }
        for (Config.Registry registry : registries) {
            Proxies proxies = registry.proxy()
                    .map(proxy -> Proxies.always(proxy.url(), "proxy of [[registry]] " + registry.name()))
                    .orElse(httpEnvironment.proxies());
            HttpPool pool = pools.named(trust.of(registry), proxies);
            namedPools.put(key(registry.name()), pool);
            if (named.put(key(registry.name()), client(registry, pool)) != null) {
                throw new IllegalArgumentException("[[registry]] " + registry.name() + " is there twice");
            }
        }
        RegistryClient byOlderName = named.get("index.docker.io");
        if (byOlderName != null) {
            named.putIfAbsent(DOCKER_HUB, byOlderName); // image names are already normalized to docker.io/…
        }
        unnamedPool = pools.unnamed();
    }

    /**
     * The connection pool for a host, with the CAs and the proxy of its table. A host without a table needs a public address
     * and TLS.
     */
    public HttpPool pool(String hostAndPort) {
        return namedPools.getOrDefault(key(hostAndPort), unnamedPool);
    }

    /** Every host by which the configuration names a registry. */
    private static Set<String> hosts(Config.Registry registry) {
        Set<String> hosts =
                new HashSet<>(Set.of(HttpUrl.parse("https://" + registry.name()).host()));
        endpoints(registry).forEach(url -> hosts.add(url.host()));
        registry.tokenRealm().ifPresent(url -> hosts.add(HttpUrl.of(url).host()));
        return hosts;
    }

    private static List<HttpUrl> endpoints(Config.Registry registry) {
        List<HttpUrl> endpoints = new ArrayList<>();
        for (URI url : registry.endpoints()) {
            try {
                HttpUrl endpoint = HttpUrl.of(url);
                if (endpoint.userInfo().isEmpty() && endpoint.query().isEmpty()) {
                    endpoints.add(endpoint);
                    continue;
                }
            } catch (IllegalArgumentException e) {
                // the same answer as for the other bad ones
            }
            throw new IllegalArgumentException("[[registry]] " + registry.name()
                    + ": an endpoint must be an http:// or https:// URL without credentials or a query; use"
                    + " username and password");
        }
        return endpoints.isEmpty() ? List.of(standardEndpoint(registry.name())) : endpoints;
    }

    private static HttpUrl standardEndpoint(String registry) {
        return Repository.registryName(registry).equals(DOCKER_HUB)
                ? DOCKER_HUB_API
                : HttpUrl.parse("https://" + registry);
    }

    private static String key(String registry) {
        return registry.toLowerCase(Locale.ROOT);
    }

    private RegistryClient client(Config.Registry registry, HttpPool pool) {
        Set<String> realms = new HashSet<>();
        registry.tokenRealm().map(url -> HttpUrl.of(url).site()).ifPresent(realms::add);
        if (Repository.registryName(registry.name()).equals(DOCKER_HUB)) {
            realms.add(DOCKER_HUB_REALM);
        }
        return client(
                endpoints(registry),
                realms,
                RegistryCredentials.of(registry),
                registry.access() == Config.Access.BASIC,
                pool);
    }

    private RegistryClient client(
            List<HttpUrl> endpoints,
            Set<String> realms,
            RegistryCredentials credentials,
            boolean basic,
            HttpPool pool) {
        List<RegistryEndpoint> all = new ArrayList<>();
        for (HttpUrl url : endpoints) {
            RegistryLogin login = new RegistryLogin(url, realms, credentials, pool, httpEnvironment.clock());
            all.add(new RegistryEndpoint(url, pool, login, all.size() == endpoints.size() - 1));
        }
        return new RegistryClient(all, this::size, basic, httpEnvironment);
    }

    private OptionalLong size(Digest digest) {
        Long size = sizes.get(digest);
        return size == null ? OptionalLong.empty() : OptionalLong.of(size);
    }

    private RegistryClient client(String registry) throws OriginException.Malformed {
        String name = key(registry);
        RegistryClient known = named.containsKey(name) ? named.get(name) : unnamed.get(name);
        if (known != null) {
            return known;
        }
        try {
            RegistryClient fresh =
                    client(List.of(standardEndpoint(name)), Set.of(), RegistryCredentials.NONE, false, unnamedPool);
            return Objects.requireNonNullElse(unnamed.putIfAbsent(name, fresh), fresh);
        } catch (IllegalArgumentException e) {
            throw new OriginException.Malformed(registry + " is not a valid registry host");
        }
    }

    private static Repository repository(Source source) throws OriginException.NotFound {
        if ((source instanceof Grant grant ? grant.from() : source) instanceof Repository repository) {
            return repository;
        }
        throw new OriginException.NotFound(source + " is not in a registry");
    }

    @Override
    public TagAnswer resolve(Source source, String tag) throws OriginException, InterruptedException {
        Repository repository = repository(source);
        return client(repository.registry()).resolve(repository, tag);
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        Repository repository = repository(source);
        RegistryClient client = client(repository.registry());
        if (source instanceof Grant grant) {
            return client.forClients().open(repository, kind, digest, offsetBytes, grant.authorization());
        }
        return switch (kind) {
            case MANIFEST -> client.openManifest(repository, digest, offsetBytes);
            case BLOB -> client.openBlob(repository, digest, offsetBytes);
        };
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        Repository repository = repository(source);
        RegistryClient client = client(repository.registry());
        return source instanceof Grant grant
                ? client.forClients().openRun(repository, grant.kind(), digest, run, grant.authorization())
                : client.openRun(repository, digest, run);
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
    public TagAnswer find(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        return client(repository.registry()).forClients().find(repository, kind, reference, authorization);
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
        RegistryClient client = named.get(key(repository.registry()));
        try {
            return client == null
                    ? ""
                    : client.secret(repository)
                            .map(secret -> secret.id(withSecret))
                            .orElse("");
        } catch (OriginException.Denied e) {
            return "unreadable";
        }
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
        } catch (OriginException.Malformed e) {
            // An invalid name has no tokens.
        }
    }

    /** Whether the configuration has a {@code [[registry]]} table with this name. */
    public boolean isConfigured(String registry) {
        return named.containsKey(key(registry));
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        sizes.put(digest, sizeBytes);
    }

    @Override
    public boolean doubt(Source source, Digest digest) {
        try {
            return client(repository(source).registry()).doubt(digest);
        } catch (OriginException.Malformed | OriginException.NotFound e) {
            return false; // nothing came from there
        }
    }

    @Override
    public void close() {
        pools.close();
    }
}
