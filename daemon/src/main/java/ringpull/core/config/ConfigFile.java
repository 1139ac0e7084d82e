package ringpull.core.config;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.tomlj.Toml;
import org.tomlj.TomlParseError;
import org.tomlj.TomlParseResult;
import ringpull.core.files.TextFile;

/** Reads the configuration file. Thread-safe. */
public final class ConfigFile {
    /** The default path. */
    public static final Path STANDARD = Path.of("/etc/ringpull/ringpull.toml");

    private static final int MAX_BYTES = 1 << 20;

    private ConfigFile() {}

    /**
     * @throws ConfigException if the file is unreadable, or has an unknown key, a wrong type or a value out of range
     */
    public static Config load(Path file) throws ConfigException {
        return settings(file, false).config();
    }

    /**
     * Like {@link #load}.
     *
     * @param optional whether a missing file stands for the defaults
     */
    public static Settings settings(Path file, boolean optional) throws ConfigException {
        String text = optional && Files.notExists(file) ? "" : read(file);
        return settings(new Problems(file.toString(), true), text, System.getenv());
    }

    /** Parses text that is not in the file yet. Its problems therefore have no line numbers. */
    public static Config draft(Path file, String text) throws IOException {
        String normalized = TextFile.ascii(text.getBytes(StandardCharsets.UTF_8));
        return settings(new Problems(file.toString(), false), normalized, System.getenv())
                .config();
    }

    /** Returns the configuration of an empty file. The node's name is the host name. */
    public static Config defaults() {
        try {
            return parse("defaults", "");
        } catch (ConfigException e) {
            throw new IllegalStateException("the built-in defaults are inconsistent", e);
        }
    }

    /** Returns one line for each setting that is valid but unsafe. The daemon logs them at startup. */
    public static List<String> warnings(Path file, Config config) {
        List<String> warnings = new ArrayList<>();
        if (!InetAddress.ofLiteral(config.mirror().address()).isLoopbackAddress()) {
            warnings.add(file + ": [mirror] address " + config.mirror().address()
                    + " is not loopback: any client that can reach it can read every image that this node may"
                    + " download, without credentials; use \"127.0.0.1\" unless the network is closed");
        }
        if (config.peer().insecure()) {
            warnings.add(file + ": [peer] insecure: every host that reaches the peer ports can read this node's blobs;"
                    + " set [peer] secret_file instead");
        }
        for (Config.Registry registry : config.registries()) {
            boolean clear = registry.endpoints().stream().anyMatch(endpoint -> "http".equals(endpoint.getScheme()));
            boolean secret =
                    registry.credential().isPresent() || registry.dockerConfig().isPresent();
            if (clear && secret) {
                warnings.add(file + ": [[registry]] " + registry.name()
                        + " sends its credential over an http:// endpoint, unencrypted: use https://");
            }
        }
        return warnings;
    }

    static Config parse(String file, String text) throws ConfigException {
        return parse(file, text, System.getenv());
    }

    static Config parse(String file, String text, Map<String, String> environment) throws ConfigException {
        return settings(new Problems(file, true), text, environment).config();
    }

    private static Settings settings(Problems problems, String text, Map<String, String> environment)
            throws ConfigException {
        TomlParseResult toml = toml(problems, text);
        Map<String, List<Object>> values = new HashMap<>();
        Config config = new ConfigReader(new Keys("", toml, problems, values), environment).read();
        problems.throwIfAny();
        Map<String, Object> written = new HashMap<>();
        toml.dottedEntrySet().forEach(entry -> written.put(entry.getKey(), entry.getValue()));
        return new Settings(config, values, written);
    }

    private static TomlParseResult toml(Problems problems, String text) throws ConfigException {
        TomlParseResult toml = Toml.parse(text);
        for (TomlParseError error : toml.errors()) {
            problems.add(error.position(), TomlMistake.explain(text, error));
        }
        problems.throwIfAny();
        return toml;
    }

    /** Reads {@code [prefetch] file}, which has only the lists of that table. */
    public static PrefetchLists prefetchLists(Path file) throws ConfigException {
        Problems problems = new Problems(file.toString(), true);
        Keys root = new Keys("", toml(problems, read(file)), problems, new HashMap<>());
        Keys keys = root.table("prefetch");
        if (!keys.exists()) { // a file that is being written may be empty for a moment
            throw new ConfigException(List.of(file + " has no [prefetch] table: write one, also for empty lists"));
        }
        PrefetchLists lists = PrefetchReader.lists(keys);
        keys.end();
        root.end();
        problems.throwIfAny();
        return lists;
    }

    private static String read(Path file) throws ConfigException {
        try {
            return TextFile.read(file, MAX_BYTES);
        } catch (IOException e) {
            throw new ConfigException(List.of(String.valueOf(e.getMessage())));
        }
    }
}
