package ringpull.core.config;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;

import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** Reads {@code [mirror]} and the {@code [[registry]]} tables. */
final class RegistryReader {
    private static final int MAX_REGISTRIES = 256;
    private static final int MAX_DIRECTORIES = 16;
    private static final Pattern NAME =
            Pattern.compile("(?:[A-Za-z0-9*][A-Za-z0-9._*-]{0,252}|\\[[0-9A-Fa-f:.]{2,45}])" + ConfigReader.PORT);

    /** Matching takes time that is exponential in the number of wildcards in a label. */
    private static final Pattern TWO_WILDCARDS = Pattern.compile("\\*[^.]*\\*");

    private RegistryReader() {}

    static Config.Mirror mirror(Keys keys) {
        String address = keys.get("address", "127.0.0.1", Values::ip);
        int port = keys.get("port", 7745, Values::port);
        Config.Mirror mirror = new Config.Mirror(
                address,
                port,
                keys.has("port"),
                keys.find("tag_stale_max", Values.duration(ZERO, ofDays(30))),
                keys.get("check_runtime", true, Values::flag),
                keys.get("private_addresses", PrivateAddresses.AUTO, Values.oneOf(PrivateAddresses.class)),
                keys.get("certs_dirs", List.of(), Values.list(MAX_DIRECTORIES, Values::path)),
                keys.get("exclude", List.of(), Values.list(MAX_REGISTRIES, RegistryReader::name)));
        keys.end();
        return mirror;
    }

    private static String name(Object value) {
        String name =
                Values.text(NAME, "a registry's host or host:port").apply(value).toLowerCase(Locale.ROOT);
        if (!RegistryPattern.isBounded(name) || TWO_WILDCARDS.matcher(name).find()) {
            throw new IllegalArgumentException(
                    "a name with at most one * in a label, and none in the last two, such as \"*.registry.example\"");
        }
        return name;
    }

    static List<Config.Registry> registries(Keys root) {
        List<Config.Registry> registries = new ArrayList<>();
        Set<String> names = new HashSet<>();
        for (Keys keys : root.tables("registry", MAX_REGISTRIES)) {
            Config.Registry registry = registry(keys);
            if (!names.add(registry.name()) && !registry.name().isEmpty()) {
                keys.problem("name", "\"" + registry.name() + "\" is listed twice");
            }
            registries.add(registry);
        }
        return registries;
    }

    private static Config.Registry registry(Keys keys) {
        String name = keys.get("name", "", RegistryReader::name);
        List<URI> endpoints = keys.get("endpoints", List.of(), Values.list(ConfigReader.MAX_ENDPOINTS, Values::url));
        if (name.isEmpty()) {
            keys.problem("name", "is missing: set it to the host (and port) as it appears in image names");
        } else if (RegistryPattern.hasWildcard(name) && !endpoints.isEmpty()) {
            keys.problem("endpoints", "needs a name without *: write a table for each registry");
        }
        Optional<String> username = keys.find("username", Values::text);
        Optional<String> password = keys.find("password", Values::text);
        Optional<Path> dockerConfig = keys.find("docker_config", Values::path);
        if (username.isPresent() != password.isPresent()) {
            keys.problem(username.isPresent() ? "username" : "password", "needs both username and password");
        }
        if (username.isPresent() && dockerConfig.isPresent()) {
            keys.problem("docker_config", "excludes username and password: set only one source of credentials");
        }
        Optional<Path> ca = keys.find("ca", Values::path);
        Optional<Path> cert = keys.find("cert", Values::path);
        Optional<Path> key = keys.find("key", Values::path);
        if (cert.isPresent() != key.isPresent()) {
            keys.problem(cert.isPresent() ? "cert" : "key", "needs both cert and key; one file may hold both");
        }
        Config.Registry registry = new Config.Registry(
                name,
                endpoints,
                username.flatMap(user -> password.map(secret -> new Config.Credential(user, secret))),
                dockerConfig,
                ca,
                cert.flatMap(certificate -> key.map(own -> new Config.ClientCertificate(certificate, own))),
                keys.find("token_realm", Values::url),
                keys.find("proxy", Values::proxy),
                keys.get("access", Config.Access.AUTO, Values.oneOf(Config.Access.class)),
                keys.get("inherit_credentials", false, Values::flag));
        keys.end();
        return registry;
    }
}
