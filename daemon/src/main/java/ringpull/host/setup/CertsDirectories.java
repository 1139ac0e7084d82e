package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.config.Config;
import ringpull.core.config.HostAndPort;
import ringpull.core.config.RegistryHosts;
import ringpull.core.config.RegistryHosts.Host;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Caches;

/**
 * Reads how containerd and Docker reach a registry from their {@code certs.d} directories. The first directory that has a
 * subdirectory for the registry decides, unless an earlier one has a {@code _default} with a cache. Otherwise the first
 * {@code _default} does. Needs no root. Thread-safe.
 */
public final class CertsDirectories {
    private static final Duration DETECTION_LASTS = Duration.ofSeconds(30);
    private static final Pattern LOCALHOST = Pattern.compile("(?:localhost|127(?:\\.\\d+){3}|\\[::1])(?::\\d+)?");

    private final Config.Mirror mirror;
    private final Map<Boolean, List<Path>> detected;

    public CertsDirectories(Config.Mirror mirror, InstantSource clock) {
        this.mirror = mirror;
        this.detected = Caches.map(1, DETECTION_LASTS, clock);
    }

    List<Path> roots() {
        return mirror.certsDirectories().isEmpty()
                ? detected.computeIfAbsent(true, _ -> detect())
                : mirror.certsDirectories();
    }

    private static List<Path> detect() {
        Set<Path> roots = new LinkedHashSet<>();
        try {
            ContainerdPaths paths =
                    ContainerdPaths.of(Path.of("/"), Setup.HOSTS_DIRECTORY, Setup.CONTAINERD_CONFIG, Optional.empty());
            roots.addAll(paths.directories());
            roots.addAll(paths.config().directoriesBeside(paths.hosts()));
        } catch (IOException | InvalidPathException e) {
            roots.add(Setup.HOSTS_DIRECTORY); // only root may read containerd's configuration
        }
        roots.add(DockerPaths.STANDARD.certs());
        return List.copyOf(roots);
    }

    /** Returns the names of the registries that have a subdirectory. */
    public List<String> registries() {
        List<String> registries = new ArrayList<>();
        for (Path root : roots()) {
            try {
                HostsDirectory.names(root).stream()
                        .filter(name -> HostsDirectory.isRegistry(root, name))
                        .map(HostsDirectory::registryName)
                        .forEach(registries::add);
            } catch (IOException e) {
                // Only root may read this directory.
            }
        }
        return registries;
    }

    /** @param registry in canonical form */
    public RegistryHosts hosts(String registry) {
        List<Path> roots = roots();
        Optional<Path> own = own(roots, registry);
        Optional<Path> directory = own.or(() -> first(roots, HostsDirectory.DEFAULT));
        if (directory.isEmpty()) {
            return RegistryHosts.NONE;
        }
        List<String> problems = new ArrayList<>();
        List<Host> hosts = new ArrayList<>(read(directory.get(), problems));
        Host server = hosts.removeLast();
        hosts.removeIf(host -> host.api().filter(this::isThisDaemon).isPresent());
        if (server.api().filter(this::isThisDaemon).isPresent()) {
            server = Host.STANDARD; // the site leaves containerd no way past the mirror
        }
        if (own.isPresent() && server.api().isEmpty()) {
            server = withApi(server, standard(registry, server));
        }
        // Sites often list the registry itself as a host, with the settings that the server lacks.
        URI api = server.api().orElse(standard(registry, server));
        if (!hosts.isEmpty() && replaces(hosts.getLast(), api) && !server.hasCredentials()) {
            server = withAuthorities(hosts.removeLast(), server.authorities());
        }
        return new RegistryHosts(hosts, server, problems);
    }

    /** Returns the subdirectory whose settings apply to a registry. */
    Optional<Path> directory(String registry) {
        List<Path> roots = roots();
        return own(roots, registry).or(() -> first(roots, HostsDirectory.DEFAULT));
    }

    private Optional<Path> own(List<Path> roots, String registry) {
        return first(roots.subList(0, untilDefaultCache(roots)), registry);
    }

    /**
     * Returns how many directories count. Docker's CA for a registry must not hide the cache that containerd uses for all registries,
     * and an unreadable {@code _default} may name one.
     */
    private int untilDefaultCache(List<Path> roots) {
        for (int i = 0; i < roots.size() - 1; i++) {
            Optional<Path> directory = HostsDirectory.directoryOf(roots.get(i), HostsDirectory.DEFAULT);
            if (directory.filter(ClosedDirectories::isClosed).isPresent()
                    || directory.stream()
                            .flatMap(found -> read(found, new ArrayList<>()).stream())
                            .flatMap(host -> host.api().stream())
                            .anyMatch(api -> !isThisDaemon(api))) {
                return i + 1;
            }
        }
        return roots.size();
    }

    /** A server without TLS behind the same host with TLS is a fallback, and stays. */
    private static boolean replaces(Host host, URI server) {
        return host.resolves()
                && host.pulls()
                && host.api()
                        .filter(api -> api.getRawAuthority().equals(server.getRawAuthority()))
                        .filter(api -> api.getScheme().equals("http")
                                || server.getScheme().equals("https"))
                        .isPresent();
    }

    private static Optional<Path> first(List<Path> roots, String name) {
        return roots.stream()
                .flatMap(root -> HostsDirectory.directoryOf(root, name).stream())
                .findFirst();
    }

    /**
     * Returns the hosts without any {@link OldMirror}. Like containerd, falls back to the certificate files if {@code hosts.toml} names
     * neither hosts nor certificates, or is invalid.
     */
    static List<Host> read(Path directory, List<String> problems) {
        Path file = directory.resolve(HostsDirectory.FILE);
        Host server = Host.STANDARD;
        try {
            String text = HostsToml.without(HostsDirectory.read(file).orElse(""));
            List<Host> hosts = new ArrayList<>(HostsFile.parse(file, text));
            if (OldMirror.of(hosts.getLast(), directory, text).isPresent()) {
                hosts.set(hosts.size() - 1, Host.STANDARD);
            }
            hosts.removeIf(host -> OldMirror.of(host, directory, text).isPresent());
            if (!HostsToml.leavesCertificatesOpen(text)) {
                return hosts;
            }
            server = hosts.getLast();
        } catch (IOException e) {
            problems.add(String.valueOf(e.getMessage()));
        }
        try {
            HostsToml.Certificates files = HostsDirectory.in(directory);
            return List.of(new Host(
                    server.api(),
                    server.resolves(),
                    server.pulls(),
                    files.authorities().stream().map(directory::resolve).toList(),
                    server.skipVerify(),
                    files.clients().stream()
                            .findFirst()
                            .map(pair -> new Config.ClientCertificate(
                                    directory.resolve(pair.getFirst()), directory.resolve(pair.getLast()))),
                    server.headers()));
        } catch (IOException e) {
            problems.add(String.valueOf(FileProblem.reading(directory, e).getMessage()));
            return List.of(server);
        }
    }

    /** Saves a request. Under another name, the daemon would recognize the request as its own and refuse it. */
    private boolean isThisDaemon(URI api) {
        String authority = api.getRawAuthority();
        return api.getPort() == mirror.port()
                && (LOCALHOST.matcher(authority).matches()
                        || authority.equals(HostAndPort.urlHere(mirror.address(), mirror.port())
                                .getRawAuthority()));
    }

    /** containerd uses plain HTTP for a registry on this host that has a port and no TLS settings. */
    private static URI standard(String registry, Host server) {
        boolean tls = server.skipVerify()
                || !server.authorities().isEmpty()
                || server.client().isPresent();
        boolean plain = !tls && LOCALHOST.matcher(registry).matches() && registry.matches(".*:(?!443$)\\d+");
        return URI.create((plain ? "http://" : "https://")
                + (registry.equals("docker.io") ? "registry-1.docker.io" : registry) + "/v2");
    }

    private static Host withApi(Host host, URI api) {
        return new Host(
                Optional.of(api),
                host.resolves(),
                host.pulls(),
                host.authorities(),
                host.skipVerify(),
                host.client(),
                host.headers());
    }

    private static Host withAuthorities(Host host, List<Path> more) {
        List<Path> all = Stream.concat(host.authorities().stream(), more.stream())
                .distinct()
                .toList();
        return new Host(
                host.api(), host.resolves(), host.pulls(), all, host.skipVerify(), host.client(), host.headers());
    }
}
