package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.core.config.RegistryHosts.Host;

/** Checks of a registry's subdirectory in {@code certs.d}, which belongs to the site. */
final class SiteFiles {
    private static final String DAEMON_GROUP = "ringpull";

    private SiteFiles() {}

    /**
     * Returns why the mirror should not be put in front of these settings, with the fix. A daemon that cannot use them would ask
     * other hosts than containerd does, where a tag may mean another image.
     *
     * @param mayUseCredentials whether the daemon has credentials for the registry, or may use the site's
     */
    static Optional<String> obstacle(Path directory, boolean mayUseCredentials) throws IOException {
        Path file = directory.resolve(HostsDirectory.FILE);
        if (Files.isSymbolicLink(file)) {
            return Optional.of("its hosts.toml is a symbolic link; replace that with a copy");
        }
        if (Files.exists(file) && !isReadableByDaemon(file)) {
            return Optional.of("the daemon cannot read its hosts.toml; let the group " + DAEMON_GROUP + " read that");
        }
        return !mayUseCredentials
                        && CertsDirectories.read(directory, new ArrayList<>()).stream()
                                .anyMatch(Host::hasCredentials)
                ? Optional.of("it has a client certificate or headers; if every client of every node may read what"
                        + " they grant, set inherit_credentials = true in a [[registry]] table")
                : Optional.empty();
    }

    private static boolean isReadableByDaemon(Path file) throws IOException {
        PosixFileAttributes attributes = Files.readAttributes(file, PosixFileAttributes.class);
        return attributes.permissions().contains(PosixFilePermission.OTHERS_READ)
                || (attributes.permissions().contains(PosixFilePermission.GROUP_READ)
                        && attributes.group().getName().equals(DAEMON_GROUP));
    }

    /** Whether a symbolic link gives the directory a second name, so that its files may apply to several registries. */
    static boolean isShared(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try (Stream<Path> siblings = Files.list(directory.resolveSibling(""))) {
            for (Path other : siblings.filter(Files::isDirectory).toList()) {
                if (!other.getFileName().equals(directory.getFileName()) && Files.isSameFile(other, directory)) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Whether a {@code hosts.toml} that Ringpull wrote lists other CAs than the directory has now. containerd ignores an unlisted
     * file, and fails if a listed one is missing.
     */
    static boolean listsOtherAuthorities(Path directory, String text) throws IOException {
        List<Host> hosts = HostsFile.parse(directory.resolve(HostsDirectory.FILE), text);
        List<Path> present = HostsDirectory.in(directory).authorities().stream()
                .map(directory::resolve)
                .toList();
        return !hosts.getLast().skipVerify()
                && !Set.copyOf(hosts.getLast().authorities()).equals(Set.copyOf(present));
    }
}
