package ringpull.origin.oci;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryHosts;
import ringpull.core.config.RegistryPattern;
import ringpull.core.limits.Caches;
import ringpull.core.text.Problem;
import ringpull.core.tls.Pem;
import ringpull.origin.OriginException;
import ringpull.origin.RegistrySettings;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.HttpUrl;
import ringpull.origin.http.Reach;
import ringpull.origin.http.Trust;
import ringpull.origin.oci.RegistryPools.Tls;

/**
 * Decides how each registry is reached: by its {@code [[registry]]} table, and by the container runtime's {@code certs.d} for
 * what the table leaves open. Like containerd, it notices changed files without a restart. Thread-safe.
 */
final class Registries {
    /** The least recently used registry is evicted. */
    private static final int REGISTRIES_MAX = 512;

    private static final Duration REREAD = Duration.ofSeconds(2);
    private static final String DOCKER_HUB = "docker.io";
    private static final HttpUrl DOCKER_HUB_API = HttpUrl.parse("https://registry-1.docker.io");
    private static final String DOCKER_HUB_REALM = "https://auth.docker.io:443";
    private static final Pattern ECR = Pattern.compile("\\d{12}\\.dkr[.-]ecr(?:-fips)?\\.[a-z]+(?:-[a-z]+)+-\\d+\\.(?:"
            + "amazonaws\\.(?:com|com\\.cn|eu)|on\\.aws|on\\.amazonwebservices\\.com\\.cn"
            + "|sc2s\\.sgov\\.gov|c2s\\.ic\\.gov|cloud\\.adc-e\\.uk|csp\\.hci\\.ic\\.gov)");

    private final List<Config.Registry> tables;
    private final Map<String, Tls> tlsOfTables = new HashMap<>();
    private final OciOrigin.Site site;
    private final HttpEnvironment httpEnvironment;
    private final Function<Digest, OptionalLong> sizes;
    private final RegistryPools pools;
    private final RejectedLogins rejections;
    private final Map<String, Known> known = Caches.map(REGISTRIES_MAX);

    /** @param withCredentials whether the table's credentials may be sent there */
    private record Route(RegistryEndpoint.Settings settings, RegistryPools.Key pool, boolean withCredentials) {}

    private record Known(List<Route> routes, RegistryClient client, List<String> unused, Instant read) {}

    Registries(
            List<Config.Registry> tables,
            OciOrigin.Site site,
            Function<Digest, OptionalLong> sizes,
            HttpPools connections,
            HttpEnvironment httpEnvironment)
            throws IOException {
        this.tables = List.copyOf(tables);
        this.site = site;
        this.sizes = sizes;
        this.httpEnvironment = httpEnvironment;
        this.pools = new RegistryPools(connections, httpEnvironment);
        this.rejections = new RejectedLogins(httpEnvironment.clock());
        for (Config.Registry table : tables) {
            Tls tls = Tls.of(table);
            if (tlsOfTables.put(table.name().toLowerCase(Locale.ROOT), tls) != null) {
                throw new IllegalArgumentException("[[registry]] " + table.name() + " is there twice");
            }
            pools.name(hosts(table), tls);
        }
        tables.forEach(
                table -> pools.get(key(Optional.of(table), reach(Optional.of(table)), tls(table)))); // fails early
    }

    /** Whether these are the tables in use, and their certificate files are unchanged. */
    boolean uses(List<Config.Registry> others) throws IOException {
        for (Config.Registry table : others) {
            if (!Tls.of(table).equals(tls(table))) {
                return false;
            }
        }
        return tables.equals(others);
    }

    /** @param registry in canonical form */
    Optional<Config.Registry> table(String registry) {
        return RegistryPattern.table(tables, registry)
                .or(() -> registry.equals(DOCKER_HUB)
                        ? RegistryPattern.table(tables, "index.docker.io")
                        : Optional.empty());
    }

    void recheck() throws InterruptedException {
        for (Known last : List.copyOf(known.values())) {
            last.client.recheck();
        }
    }

    List<Problem> problems() {
        List<Problem> problems = new ArrayList<>(rejections.problems());
        Map.copyOf(known).forEach((registry, last) -> {
            try {
                if (!last.client.problems(registry).isEmpty()) {
                    problems.addAll(client(registry).problems(registry)); // the endpoint may have been removed
                }
            } catch (OriginException.Malformed e) {
                // Its requests report that.
            }
        });
        return problems;
    }

    /** The pool for URLs. The reach applies to a host without a table of exactly its name. */
    HttpPool pool(String hostAndPort, Reach reach) {
        Optional<Config.Registry> table =
                RegistryPattern.table(tables, hostAndPort).filter(Registries::isExact);
        return pools.get(key(
                table,
                table.isPresent() ? Reach.ANY : reach,
                table.map(this::tls).orElse(Tls.STANDARD)));
    }

    /** The settings in {@code certs.d} that were not used for the registry's last request. */
    List<String> unused(String registry) {
        Known last = known.get(registry);
        return last == null ? List.of() : last.unused;
    }

    /** Whether the {@link #pool} of this host has a client certificate. */
    boolean identifiesNodeInUrls(String hostAndPort) {
        return RegistryPattern.table(tables, hostAndPort)
                .filter(Registries::isExact)
                .flatMap(table -> tls(table).client())
                .isPresent();
    }

    /** Whether every request to the registry itself carries a credential of this node. */
    boolean identifiesNode(String registry) {
        Route route = routes(registry, table(registry), new ArrayList<>()).getLast();
        return route.pool.tls().client().isPresent()
                || !Set.of(RegistrySettings.FORWARDED)
                        .containsAll(route.settings.headers().keySet());
    }

    /** Whether this node's own requests carry no credential, and go only to the last endpoint, which counts as the registry. */
    boolean isAnonymous(String registry, RegistryClient client) {
        return client.hasOneEndpoint()
                && table(registry).stream().allMatch(table -> table.equals(table.withoutCredentials()));
    }

    RegistryClient client(String registry) throws OriginException.Malformed {
        Instant now = httpEnvironment.clock().instant();
        Known last = known.get(registry);
        if (last != null && Duration.between(last.read, now).abs().compareTo(REREAD) < 0) {
            return last.client;
        }
        try {
            Optional<Config.Registry> table = table(registry);
            List<String> unused = new ArrayList<>();
            List<Route> routes = routes(registry, table, unused);
            return known.compute(
                            registry,
                            (_, old) -> new Known(
                                    routes,
                                    old != null && old.routes.equals(routes)
                                            ? old.client
                                            : client(registry, table, routes),
                                    unused.stream().distinct().toList(),
                                    now))
                    .client;
        } catch (IllegalArgumentException e) {
            throw new OriginException.Malformed(
                    registry + " is not a valid registry host, or its settings are not: " + e.getMessage());
        }
    }

    private List<Route> routes(String registry, Optional<Config.Registry> table, List<String> unused) {
        RegistryHosts hosts = site.hosts().apply(registry);
        unused.addAll(hosts.problems());
        List<HttpUrl> endpoints = table.map(Registries::endpoints).orElse(List.of());
        if (!endpoints.isEmpty()) {
            RegistryPools.Key pool = key(table, Reach.ANY, tls(hosts.server(), table, false, unused));
            return endpoints.stream()
                    .map(url -> new Route(RegistryEndpoint.Settings.at(url), pool, true))
                    .toList();
        }
        List<Route> routes = new ArrayList<>();
        hosts.mirrors().forEach(mirror -> routes.add(route(registry, table, mirror, false, unused)));
        routes.add(route(registry, table, hosts.server(), true, unused));
        return routes;
    }

    private Route route(
            String registry,
            Optional<Config.Registry> table,
            RegistryHosts.Host host,
            boolean isServer,
            List<String> unused) {
        HttpUrl standard =
                RegistryEndpoint.Settings.at(standardEndpoint(registry)).api();
        HttpUrl api = host.api().map(HttpUrl::of).orElse(standard);
        boolean elsewhere = !api.hostAndPort().equals(standard.hostAndPort());
        Map<String, String> headers = new HashMap<>(inherits(table) ? host.headers() : Map.of());
        if (elsewhere) {
            headers.put(RegistrySettings.FORWARDED, "1");
        }
        return new Route(
                new RegistryEndpoint.Settings(api, elsewhere, host.resolves(), host.pulls(), headers),
                key(table, host.api().isPresent() ? Reach.ANY : reach(table), tls(host, table, true, unused)),
                isServer);
    }

    private static boolean inherits(Optional<Config.Registry> table) {
        return table.filter(Config.Registry::inheritsCredentials).isPresent();
    }

    /**
     * Combines the table's certificates with the runtime's. A file that cannot be read is left out.
     *
     * @param isTarget whether requests go to this host, and not to the table's endpoints
     */
    private Tls tls(RegistryHosts.Host host, Optional<Config.Registry> table, boolean isTarget, List<String> unused) {
        Tls own = table.map(this::tls).orElse(Tls.STANDARD);
        List<X509Certificate> authorities = new ArrayList<>(own.authorities());
        for (Path file : host.authorities()) {
            try {
                authorities.addAll(Pem.certificates(file));
            } catch (IOException e) {
                unused.add(String.valueOf(e.getMessage()));
            }
        }
        Optional<Trust.ClientCertificate> client = own.client();
        if (client.isEmpty() && host.hasCredentials() && !inherits(table)) {
            unused.add(
                    "certs.d has a client certificate or headers for it; to use them, which lets every client of every"
                            + " node read what they grant, set inherit_credentials = true in its [[registry]] table");
        } else if (client.isEmpty() && host.client().isPresent()) {
            try {
                client = Optional.of(Tls.read(host.client().get()));
            } catch (IOException e) {
                unused.add(String.valueOf(e.getMessage()));
            }
        }
        return new Tls(authorities, client, isTarget && host.skipVerify());
    }

    private Tls tls(Config.Registry table) {
        return tlsOfTables.getOrDefault(table.name().toLowerCase(Locale.ROOT), Tls.STANDARD);
    }

    /** A wildcard may match hosts that others control, so it allows neither loopback nor plain HTTP. */
    private Reach reach(Optional<Config.Registry> table) {
        if (table.filter(Registries::isExact).isPresent()) {
            return Reach.ANY;
        }
        return table.isPresent() || site.privateAddresses() ? Reach.SITE : Reach.PUBLIC;
    }

    private static boolean isExact(Config.Registry table) {
        return !RegistryPattern.hasWildcard(table.name());
    }

    private static RegistryPools.Key key(Optional<Config.Registry> table, Reach reach, Tls tls) {
        return new RegistryPools.Key(
                table.map(Config.Registry::name).orElse(""),
                table.map(Registries::hosts).orElse(Set.of()),
                reach,
                tls,
                table.flatMap(Config.Registry::proxy));
    }

    private RegistryClient client(String registry, Optional<Config.Registry> table, List<Route> routes) {
        Set<String> realms = new HashSet<>(registry.equals(DOCKER_HUB) ? Set.of(DOCKER_HUB_REALM) : Set.of());
        table.flatMap(Config.Registry::tokenRealm)
                .ifPresent(url -> realms.add(HttpUrl.of(url).site()));
        RegistryCredentials credentials =
                table.map(own -> RegistryCredentials.of(registry, own)).orElse(RegistryCredentials.NONE);
        List<RegistryEndpoint> endpoints = new ArrayList<>();
        for (Route route : routes) {
            HttpPool pool = pools.get(route.pool);
            RegistryLogin login = new RegistryLogin(
                    route.settings.api(),
                    realms,
                    route.withCredentials ? credentials : RegistryCredentials.NONE,
                    pool,
                    rejections,
                    httpEnvironment.clock());
            endpoints.add(new RegistryEndpoint(
                    route.settings,
                    pool,
                    login,
                    path -> site.grantors().hasRefused(new Repository(registry, path)),
                    httpEnvironment.clock()));
        }
        Config.Access access = table.map(Config.Registry::access).orElse(Config.Access.AUTO);
        boolean basic = access == Config.Access.AUTO ? ECR.matcher(registry).matches() : access == Config.Access.BASIC;
        return new RegistryClient(endpoints, sizes, basic, site.grantors(), httpEnvironment);
    }

    /** Every host by which a table names a registry. */
    private static Set<String> hosts(Config.Registry table) {
        Set<String> hosts = new HashSet<>();
        if (isExact(table)) {
            hosts.add(HttpUrl.parse("https://" + table.name()).host());
            hosts.add(standardEndpoint(table.name()).host());
        }
        endpoints(table).forEach(url -> hosts.add(url.host()));
        table.tokenRealm().ifPresent(url -> hosts.add(HttpUrl.of(url).host()));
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
        return endpoints;
    }

    private static HttpUrl standardEndpoint(String registry) {
        return Repository.registryName(registry).equals(DOCKER_HUB)
                ? DOCKER_HUB_API
                : HttpUrl.parse("https://" + registry);
    }
}
