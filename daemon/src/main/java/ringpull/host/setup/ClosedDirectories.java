package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.core.limits.Caches;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Finds the registries whose settings in {@code certs.d} the daemon may not read. Those settings may name a cache or forbid pulls, so the
 * daemon leaves such a registry to the container runtime. Thread-safe.
 */
public final class ClosedDirectories {
    private static final int REGISTRIES_MAX = 512;
    private static final String DOCKER_ROOT = "docker/certs.d";
    private static final Duration REREAD = Duration.ofSeconds(2);

    private final CertsDirectories certs;
    private final Supplier<Precedence> precedence;
    private final Map<String, Boolean> declined;
    private final Map<Boolean, Optional<Path>> closedToDocker;

    /** Docker's folder is often closed on hosts where only other runtimes use the mirror. That is no problem. */
    private volatile boolean hasDeclinedDocker;

    public ClosedDirectories(CertsDirectories certs, Supplier<Precedence> precedence, InstantSource clock) {
        this.certs = certs;
        this.precedence = precedence;
        this.declined = Caches.map(REGISTRIES_MAX, REREAD, clock);
        this.closedToDocker = Caches.map(1, REREAD, clock);
    }

    /** @param registry in canonical form */
    public boolean declines(String registry) {
        return declined.computeIfAbsent(registry, _ -> find(registry).isPresent());
    }

    /** The same for a request of Docker, whose own directory may be closed too. */
    public boolean declinesDocker(String registry) {
        boolean declines = closedDockerRoot().isPresent()
                && !precedence.get().hasEndpoints().test(registry);
        if (declines) {
            hasDeclinedDocker = true;
        }
        return declines;
    }

    private Optional<Path> closedDockerRoot() {
        return closedToDocker.computeIfAbsent(
                true,
                _ -> certs.roots().stream()
                        .filter(root -> root.endsWith(DOCKER_ROOT))
                        .flatMap(root -> hiding(root).stream())
                        .findFirst());
    }

    private Optional<Path> find(String registry) {
        return precedence.get().hasEndpoints().test(registry)
                ? Optional.empty()
                : closedRoot().or(() -> certs.directory(registry).filter(ClosedDirectories::isClosed));
    }

    /** The folder that hides containerd's directory, which is the first. */
    private Optional<Path> closedRoot() {
        Path root = certs.roots().getFirst();
        return root.endsWith(DOCKER_ROOT) ? Optional.empty() : hiding(root);
    }

    /** The folder that hides all subdirectories of a directory: that directory, or one above it. */
    private static Optional<Path> hiding(Path root) {
        return Stream.iterate(root, Objects::nonNull, Path::getParent)
                .takeWhile(folder -> isDenied(folder.resolve(".")))
                .reduce((_, parent) -> parent);
    }

    public List<Problem> problems() {
        List<String> names = new ArrayList<>(List.of(HostsDirectory.DEFAULT));
        for (Path root : certs.roots()) {
            try {
                HostsDirectory.names(root).forEach(name -> names.add(HostsDirectory.registryName(name)));
            } catch (IOException e) {
                // See closedRoot.
            }
        }
        return Stream.concat(
                        names.stream()
                                .filter(precedence.get().excluded().negate())
                                .flatMap(name -> find(name).stream()),
                        closedDockerRoot().filter(_ -> hasDeclinedDocker).stream())
                .distinct()
                .map(directory -> new Problem(
                        ProblemType.SITE_RULE,
                        directory.toString(),
                        "the daemon cannot read the settings in " + directory + ", so the pulls that they apply to"
                                + " bypass the mirror: let the daemon's user read that directory and each hosts.toml in"
                                + " it, or list the registry in [mirror] exclude"))
                .toList();
    }

    /** Whether this process may not read a subdirectory's {@code hosts.toml}, or else the list of its certificates. */
    static boolean isClosed(Path directory) {
        Path file = directory.resolve(HostsDirectory.FILE);
        try {
            try {
                if (Files.readAttributes(file, BasicFileAttributes.class).isRegularFile()) {
                    Files.newByteChannel(file).close();
                }
            } catch (NoSuchFileException e) {
                var _ = HostsDirectory.names(directory);
            }
            return false;
        } catch (IOException e) {
            return e instanceof AccessDeniedException;
        }
    }

    private static boolean isDenied(Path path) {
        try {
            var _ = Files.readAttributes(path, BasicFileAttributes.class);
            return false;
        } catch (IOException e) {
            return e instanceof AccessDeniedException;
        }
    }
}
