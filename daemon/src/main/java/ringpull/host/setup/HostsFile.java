package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlInvalidTypeException;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlTable;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryHosts.Host;

/** Interprets a site's {@code hosts.toml} as containerd does. */
final class HostsFile {
    private static final int HOSTS_MAX = 16;
    private static final Pattern HEADER_NAME = Pattern.compile("[\\w!#$%&'*+.^`|~-]+");

    private final Path directory;

    private HostsFile(Path directory) {
        this.directory = directory;
    }

    /**
     * Returns the hosts in the order in which containerd tries them; the last one is the server.
     *
     * @throws IOException if the text is invalid; the message does not quote it, because it may have a password
     */
    static List<Host> parse(Path file, String text) throws IOException {
        TomlParseResult toml = Toml.parse(text);
        if (toml.hasErrors()) {
            throw new IOException(file + " is not valid TOML (line "
                    + toml.errors().getFirst().position().line() + ")");
        }
        HostsFile reader = new HostsFile(file.resolveSibling(""));
        try {
            List<Host> hosts = new ArrayList<>();
            TomlTable tables = toml.getTableOrEmpty("host");
            for (String url : tables.keySet().stream()
                    .sorted(Comparator.comparingInt(key -> Objects.requireNonNull(tables.inputPositionOf(List.of(key)))
                            .line()))
                    .limit(HOSTS_MAX)
                    .toList()) {
                hosts.add(reader.host(url, tables.getTableOrEmpty(List.of(url))));
            }
            hosts.add(reader.host(toml.getString("server", () -> ""), toml));
            return hosts;
        } catch (TomlInvalidTypeException | IllegalArgumentException e) {
            throw new IOException(file + " has a URL, a path or a header that is not valid", e);
        }
    }

    /** Whether the file has {@code rewrite} tables, with which the containerd of K3s and RKE2 asks a host for another repository. */
    static boolean rewritesNames(String text) {
        return Toml.parse(text).keyPathSet().stream()
                .anyMatch(path -> path.indexOf("rewrite") == (path.getFirst().equals("host") ? 2 : 0));
    }

    private Host host(String url, TomlTable keys) {
        List<String> capabilities = texts(keys.get("capabilities")).stream()
                .map(word -> word.toLowerCase(Locale.ROOT))
                .toList();
        Map<String, String> headers = new HashMap<>();
        keys.getTableOrEmpty("header")
                .toMap()
                .forEach((name, value) -> headers.put(name, String.join(", ", texts(value))));
        if (!headers.keySet().stream().allMatch(HEADER_NAME.asMatchPredicate())) {
            throw new IllegalArgumentException("not a header name");
        }
        return new Host(
                url.isEmpty() ? Optional.empty() : Optional.of(api(url, keys.getBoolean("override_path", () -> false))),
                capabilities.isEmpty() || capabilities.contains("resolve"),
                capabilities.isEmpty() || capabilities.contains("pull"),
                texts(keys.get("ca")).stream().map(directory::resolve).toList(),
                keys.getBoolean("skip_verify", () -> false),
                client(keys.get("client")),
                headers);
    }

    private static URI api(String text, boolean overridePath) {
        URI url = URI.create(text.contains("://") ? text : "https://" + text);
        String authority = Objects.toString(url.getRawAuthority(), "").replaceFirst("^.*@", "");
        if (authority.isEmpty() || !List.of("http", "https").contains(url.getScheme())) {
            throw new IllegalArgumentException("not an HTTP URL");
        }
        String path = url.normalize().getRawPath().replaceFirst("/+$", "");
        return URI.create(url.getScheme() + "://" + authority.toLowerCase(Locale.ROOT) + path
                + (overridePath || path.endsWith("/v2") ? "" : "/v2"));
    }

    /** The value is a file, or a list of files and of pairs of certificate and key. The first entry is used. */
    private Optional<Config.ClientCertificate> client(@Nullable Object value) {
        List<String> files = texts(value instanceof TomlArray list && !list.isEmpty() ? list.get(0) : value).stream()
                .filter(file -> !file.isEmpty())
                .toList();
        return files.isEmpty()
                ? Optional.empty()
                : Optional.of(new Config.ClientCertificate(
                        directory.resolve(files.getFirst()), directory.resolve(files.getLast())));
    }

    private static List<String> texts(@Nullable Object value) {
        return switch (value) {
            case null -> List.of();
            case String text -> List.of(text);
            case TomlArray list ->
                list.toList().stream().flatMap(item -> texts(item).stream()).toList();
            default -> throw new IllegalArgumentException("not a string");
        };
    }
}
