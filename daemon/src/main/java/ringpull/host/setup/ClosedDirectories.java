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
    private static final Duration REREAD = Duration.ofSeconds(2);

    private final CertsDirectories certs;
    private final Supplier<Precedence> precedence;
    private final Map<String, Boolean> declined;

    public ClosedDirectories(CertsDirectories certs, Supplier<Precedence> precedence, InstantSource clock) {
        this.certs = certs;
        this.precedence = precedence;
        this.declined = Caches.map(REGISTRIES_MAX, REREAD, clock);
    }

    /** @param registry in canonical form */
    public boolean declines(String registry) {
        return declined.computeIfAbsent(registry, _ -> find(registry).isPresent());
    }

    private Optional<Path> find(String registry) {
        return precedence.get().hasEndpoints().test(registry)
                ? Optional.empty()
                : closedRoot().or(() -> certs.directory(registry).filter(ClosedDirectories::isClosed));
    }

    /**
     * The folder that hides all subdirectories of containerd's directory, which is the first: that directory, or one above it. Docker's is
     * often closed on hosts whose other runtimes use the mirror, so it does not count.
     */
    private Optional<Path> closedRoot() {
        Path root = certs.roots().getFirst();
        return root.equals(DockerPaths.STANDARD.certs())
                ? Optional.empty()
                : Stream.iterate(root, Objects::nonNull, Path::getParent)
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
        return names.stream()
                .filter(precedence.get().excluded().negate())
                .flatMap(name -> find(name).stream())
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
