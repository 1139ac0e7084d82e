package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Detects whether this node's containerd bypasses the mirror. */
public final class Bypass {
    private static final String REMEDY = "run: ringpull setup containerd";

    private Bypass() {}

    /** Returns why containerd bypasses the mirror, or empty if it uses the mirror or is not running. */
    public static Optional<String> find(URI mirror) {
        return find(mirror, Setup.CONTAINERD_CONFIG, ContainerdProgram.find(), Setup.HOSTS_DIRECTORY);
    }

    static Optional<String> find(URI mirror, Path file, Optional<Path> containerd, Path hostsDirectory) {
        try {
            ContainerdPaths paths = ContainerdPaths.of(Path.of("/"), hostsDirectory, file, containerd);
            if (!Files.exists(paths.config().socket())) {
                return Optional.empty();
            }
            HostsDirectory hosts =
                    new HostsDirectory(paths.hosts(), List.of(), paths.hostsToml(mirror), new HostsChanges(true));
            if (!hosts.asks()) {
                return Optional.of("containerd is running, but is not configured to use the mirror: " + REMEDY);
            }
            return paths.distribution().generated()
                    ? Optional.empty()
                    : paths.config().findings(paths.hosts()).stream()
                            .findFirst()
                            .map(finding -> "containerd does not use the mirror: " + finding.problem() + "; " + REMEDY);
        } catch (IOException e) {
            return Optional.empty(); // only root may read its files
        }
    }
}
