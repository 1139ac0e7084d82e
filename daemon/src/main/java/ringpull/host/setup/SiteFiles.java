package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.core.config.RegistryHosts.Host;

/** Checks of a registry's subdirectory in {@code certs.d}, which belongs to the site. */
final class SiteFiles {
    private SiteFiles() {}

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
