package ringpull.host.containerd;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Finds out whether the containerd of this node is told to ask the mirror. */
public final class Bypass {
    private static final String CURE = "run: ringpull setup containerd";

    private Bypass() {}

    /** A sentence that says why containerd passes the mirror by; empty if it does not, or if there is none here. */
    public static Optional<String> find(URI mirror) {
        return find(mirror, Setup.CONTAINERD_CONFIG, ContainerdProgram.find(), Setup.HOSTS_DIRECTORY);
    }

    static Optional<String> find(URI mirror, Path file, Optional<Path> containerd, Path hostsDirectory) {
        try {
            Place place = Place.of(Path.of("/"), hostsDirectory, file, containerd);
            if (!Files.exists(place.config().socket())) {
                return Optional.empty();
            }
            HostsDirectory hosts =
                    new HostsDirectory(place.hosts(), List.of(), place.hostsToml(mirror), new HostsChanges(true));
            if (!hosts.asks()) {
                return Optional.of("containerd is running, but is not configured to use the mirror: " + CURE);
            }
            return place.distribution().generated()
                    ? Optional.empty()
                    : place.config().findings(place.hosts()).stream()
                            .findFirst()
                            .map(finding -> "containerd does not use the mirror: " + finding.problem() + "; " + CURE);
        } catch (IOException e) {
            return Optional.empty(); // its files are for root only
        }
    }
}
