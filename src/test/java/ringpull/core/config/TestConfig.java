package ringpull.core.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Configurations as users would write them: a test says only what differs from the defaults. */
public final class TestConfig {
    private TestConfig() {}

    /** Read from these lines, such as {@code mirror.port = 0}. */
    public static Config of(String... lines) {
        try {
            return ConfigFile.parse("test", String.join("\n", lines));
        } catch (ConfigException e) {
            throw new IllegalArgumentException(e);
        }
    }

    public static Config.Ring ring(String cluster, String... seeds) {
        return of("ring.cluster = '" + cluster + "'", "ring.seeds = " + list(seeds))
                .ring();
    }

    /** Blobs may take so many bytes, however full the disk is. */
    public static Config.Store quota(long bytes) {
        return of("store.quota = '" + bytes + " B'", "store.min_free = 0").store();
    }

    public static Config.Tls tls(Path cert, Path key, Path ca) {
        return tls(cert, key, ca, "");
    }

    /** The same files, with a list of who is revoked. */
    public static Config.Tls revoking(Config.Tls files, Path revoked) {
        return tls(files.cert(), files.key(), files.ca(), "peer.revoked = '" + revoked + "'");
    }

    private static Config.Tls tls(Path cert, Path key, Path ca, String more) {
        return of("peer.cert = '" + cert + "'", "peer.key = '" + key + "'", "peer.ca = '" + ca + "'", more)
                .peer()
                .tls()
                .orElseThrow();
    }

    /** @param keys more lines of its table */
    public static Config.Registry registry(String name, String... keys) {
        List<String> lines = new ArrayList<>(List.of("[[registry]]", "name = '" + name + "'"));
        lines.addAll(List.of(keys));
        return of(lines.toArray(String[]::new)).registries().getFirst();
    }

    /** As the file writes it. */
    public static String list(String... texts) {
        return Stream.of(texts).map(text -> "'" + text + "'").collect(Collectors.joining(", ", "[", "]"));
    }
}
