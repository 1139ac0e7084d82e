package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.files.TextFile;
import ringpull.host.setup.HostsToml.Certificates;

/**
 * The layout of containerd's hosts directory, with one subdirectory per registry. containerd uses the first of {@code host_port_},
 * {@code host:port} and {@code _default} that exists, even if it has no {@code hosts.toml}. It then ignores the later
 * directories of {@code config_path}, which is why {@link CopiedHosts} exist.
 */
final class HostsDirectory {
    static final String FILE = "hosts.toml";
    static final String DEFAULT = "_default";
    private static final int FILE_BYTES_MAX = 1 << 20;

    private HostsDirectory() {}

    /** Finds certificates by Docker's naming convention, which containerd follows if there is no {@code hosts.toml}. */
    static Certificates in(Path directory) throws IOException {
        List<String> authorities = new ArrayList<>();
        List<List<String>> clients = new ArrayList<>();
        List<String> names = names(directory);
        for (String name : names) {
            String key = name.replaceFirst("\\.cert$", ".key");
            if (name.endsWith(".crt")) {
                authorities.add(name);
            } else if (name.endsWith(".cert") && names.contains(key)) {
                clients.add(List.of(name, key));
            } else if (name.endsWith(".cert")
                    && read(directory.resolve(name)).orElse("").contains(" PRIVATE KEY-----")) {
                clients.add(List.of(name, name));
            }
        }
        return new Certificates(authorities, clients);
    }

    /** Returns the registry's subdirectory that containerd would find first. */
    static Optional<Path> directoryOf(Path root, String registry) {
        int colon = registry.endsWith("]") ? -1 : registry.lastIndexOf(':');
        if (colon > 0) {
            Path first = root.resolve(registry.substring(0, colon) + "_" + registry.substring(colon + 1) + "_");
            if (mayBeDirectory(first)) {
                return Optional.of(first);
            }
        }
        return Optional.of(root.resolve(registry)).filter(HostsDirectory::mayBeDirectory);
    }

    /** containerd runs as root, and can follow a link that the daemon cannot. */
    private static boolean mayBeDirectory(Path path) {
        return Files.isDirectory(path) || (Files.isSymbolicLink(path) && ClosedDirectories.isClosed(path));
    }

    static boolean isRegistry(Path root, String name) {
        return !name.equals(DEFAULT)
                && !name.equals(OldMirror.BACKUP)
                && !name.startsWith(".")
                && Files.isDirectory(root.resolve(name));
    }

    static String registryName(String directory) {
        return directory.replaceFirst("_(\\d+)_$", ":$1");
    }

    static List<String> names(Path directory) throws IOException {
        List<String> names = new ArrayList<>();
        if (Files.isDirectory(directory)) {
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
                for (Path entry : entries) {
                    names.add(String.valueOf(entry.getFileName()));
                }
            }
        }
        names.sort(null);
        return names;
    }

    static Optional<String> read(Path file) throws IOException {
        return Files.exists(file) ? Optional.of(TextFile.read(file, FILE_BYTES_MAX)) : Optional.empty();
    }
}
