package ringpull.host.setup;

import static java.nio.file.attribute.PosixFilePermission.GROUP_EXECUTE;
import static java.nio.file.attribute.PosixFilePermission.GROUP_READ;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_EXECUTE;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_READ;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import ringpull.core.config.RegistryHosts.Host;

/**
 * Checks that the rules in a registry's subdirectory of {@code certs.d} still hold with the mirror in front of them. The commands and the
 * chart's Pods all use this check. A daemon that cannot follow the rules would ask other hosts than containerd does, or ask where containerd
 * must not.
 *
 * @param logins the hosts for which containerd's {@code config.toml} has a login
 * @param isDaemon whether this process is the daemon, which then needs no permission to read a file that it has read
 */
record SiteRules(Precedence precedence, Set<String> logins, boolean isDaemon) {
    static final SiteRules NONE = new SiteRules(Precedence.NONE, Set.of(), false);

    private static final String DAEMON_GROUP = "ringpull";
    private static final String OWN_TABLE = "in a [[registry]] table, set endpoints to the cache's URL";

    /** Returns why the mirror must not be added to this directory, with the fix. */
    Optional<String> obstacle(Path directory, String registry) throws IOException {
        return Files.isSymbolicLink(directory.resolve(HostsDirectory.FILE))
                ? Optional.of("its hosts.toml is a symbolic link; replace that with a copy")
                : obstacleInCopy(directory, registry);
    }

    /** The same for a copy of this directory. */
    Optional<String> obstacleInCopy(Path directory, String registry) throws IOException {
        Path file = directory.resolve(HostsDirectory.FILE);
        List<Host> hosts = CertsDirectories.read(directory, new ArrayList<>());
        if (hosts.stream().noneMatch(Host::resolves) || hosts.stream().noneMatch(Host::pulls)) {
            return Optional.of("its capabilities forbid pulls, or pulls by tag, which the mirror would allow; list the"
                    + " registry in [mirror] exclude, or allow both");
        }
        if (precedence.hasEndpoints().test(registry)) {
            return Optional.empty();
        }
        if (!isDaemon && Files.exists(file) && !mayDaemon(file, OTHERS_READ, GROUP_READ)) {
            return Optional.of("the daemon cannot read its hosts.toml; let the group " + DAEMON_GROUP + " read that");
        }
        if (!isDaemon && Files.exists(file) && !mayDaemon(directory, OTHERS_EXECUTE, GROUP_EXECUTE)) {
            return Optional.of("the daemon cannot enter it; let the group " + DAEMON_GROUP + " read that directory");
        }
        if (HostsFile.rewritesNames(HostsDirectory.read(file).orElse(""))) {
            return Optional.of("it has rewrite rules, which the daemon does not apply; " + OWN_TABLE
                    + " with the path that the rules add, such as https://cache.example/v2/proxy");
        }
        if (!precedence.hasCertificate().test(registry) && hosts.stream().anyMatch(Host::hasCredentials)) {
            return Optional.of("it has a client certificate or headers; if every client of every node may read what"
                    + " they grant, set inherit_credentials = true in a [[registry]] table");
        }
        return cacheWithLogin(hosts, registry)
                .map(cache -> "containerd logs in to the cache " + cache + ", which the daemon cannot; if every client"
                        + " of every node may read what that login grants, then " + OWN_TABLE
                        + ", and set username and password");
    }

    /** A login for the registry itself is no obstacle: what the daemon is refused there, containerd pulls from the same host. */
    private Optional<String> cacheWithLogin(List<Host> hosts, String registry) {
        String server = hosts.getLast()
                .api()
                .map(URI::getRawAuthority)
                .orElse(registry.equals("docker.io") ? "registry-1.docker.io" : registry);
        return hosts.stream()
                .flatMap(host -> host.api().stream())
                .map(URI::getRawAuthority)
                .filter(host -> !host.equals(server) && logins.contains(host))
                .findFirst();
    }

    private static boolean mayDaemon(Path file, PosixFilePermission asOther, PosixFilePermission inGroup)
            throws IOException {
        PosixFileAttributes attributes = Files.readAttributes(file, PosixFileAttributes.class);
        return attributes.permissions().contains(asOther)
                || (attributes.permissions().contains(inGroup)
                        && attributes.group().getName().equals(DAEMON_GROUP));
    }
}
