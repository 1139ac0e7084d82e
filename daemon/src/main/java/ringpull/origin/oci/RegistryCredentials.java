package ringpull.origin.oci;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryPattern;
import ringpull.core.files.TextFile;
import ringpull.core.text.Mapper;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpUrl;

/**
 * A registry's credentials: its own keys, or the {@code auths} of a docker config.json, which is read each time, as it may
 * change. Credential helpers are not run: they are other people's programs with other people's environments.
 */
final class RegistryCredentials {
    static final RegistryCredentials NONE = new RegistryCredentials("", Optional.empty(), Optional.empty());

    private static final Logger log = LoggerFactory.getLogger(RegistryCredentials.class);
    private static final int DOCKER_CONFIG_BYTES_MAX = 1 << 20;

    private final String registry;
    private final Optional<Config.Credential> configured;
    private final Optional<Path> dockerConfig;
    private final AtomicBoolean warnedOfHelpers = new AtomicBoolean();

    private RegistryCredentials(String registry, Optional<Config.Credential> configured, Optional<Path> dockerConfig) {
        this.registry = registry;
        this.configured = configured;
        this.dockerConfig = dockerConfig;
    }

    /** @param name the registry's name, which matches that of the table */
    static RegistryCredentials of(String name, Config.Registry registry) {
        return new RegistryCredentials(Repository.registryName(name), registry.credential(), registry.dockerConfig());
    }

    /** The credential for a repository at this endpoint. */
    Optional<RegistrySecret> secret(HttpUrl endpoint, RepositoryScope scope) throws OriginException.Denied {
        if (configured.isPresent()) {
            Config.Credential pair = configured.get();
            return Optional.of(new RegistrySecret.Password(pair.username(), pair.password()));
        }
        if (dockerConfig.isEmpty()) {
            return Optional.empty();
        }
        JsonNode config = read(dockerConfig.get());
        Optional<RegistrySecret> secret = find(config, registry, endpoint, scope, dockerConfig.get());
        if (secret.isEmpty()) {
            warnOfHelpers(config, dockerConfig.get());
        }
        return secret;
    }

    /** The credential for a repository in the text of a Pod's pull secret. */
    static RegistrySecret inPullSecret(String text, String registry, HttpUrl endpoint, RepositoryScope scope)
            throws OriginException.Denied {
        try {
            return find(Mapper.JSON.readTree(text), registry, endpoint, scope, Path.of(".dockerconfigjson"))
                    .orElseThrow(() -> new OriginException.Denied("the pull secret has no entry for " + registry));
        } catch (JsonProcessingException e) { // its message may quote a password
            throw new OriginException.Denied("the pull secret is not JSON");
        }
    }

    private static Optional<RegistrySecret> find(
            JsonNode config, String registry, HttpUrl endpoint, RepositoryScope scope, Path file)
            throws OriginException.Denied {
        // Try the keys that Docker writes: the endpoint's host, the registry's name, and docker.io's legacy name.
        String alias = registry.equals("docker.io") ? "index.docker.io" : registry;
        List<AuthKey> wanted = List.of(
                AuthKey.of(endpoint.hostAndPort() + "/" + scope.pathThere()),
                AuthKey.of(registry + "/" + scope.path()),
                AuthKey.of(alias + "/" + scope.path()));
        for (AuthKey repository : wanted) {
            Optional<RegistrySecret> secret = find(config, repository, file);
            if (secret.isPresent()) {
                return secret;
            }
        }
        return Optional.empty();
    }

    /** A local error says nothing about this node's access to a repository. */
    private static OriginException.Denied unusable(String problem) {
        return new OriginException.Denied("docker_config " + problem, OriginException.Extent.NONE);
    }

    private static JsonNode read(Path file) throws OriginException.Denied {
        try {
            return Mapper.JSON.readTree(TextFile.read(file, DOCKER_CONFIG_BYTES_MAX));
        } catch (JsonProcessingException e) { // its message may quote a password
            throw unusable(file + " is not JSON");
        } catch (IOException e) {
            throw unusable(String.valueOf(e.getMessage()));
        }
    }

    /** The most specific entry that covers the repository wins. Old pull secrets have no {@code auths}. */
    private static Optional<RegistrySecret> find(JsonNode config, AuthKey repository, Path file)
            throws OriginException.Denied {
        JsonNode auths = config.has("auths") ? config.path("auths") : config;
        List<Map.Entry<String, JsonNode>> fitting = auths.properties().stream()
                .filter(entry -> AuthKey.of(entry.getKey()).covers(repository))
                .sorted(Comparator.comparingInt(
                        entry -> -AuthKey.of(entry.getKey()).path().length()))
                .toList();
        for (Map.Entry<String, JsonNode> entry : fitting) {
            Optional<RegistrySecret> secret = secret(entry.getValue(), entry.getKey(), file);
            if (secret.isPresent()) {
                return secret;
            }
        }
        return Optional.empty();
    }

    private static Optional<RegistrySecret> secret(JsonNode entry, String key, Path file)
            throws OriginException.Denied {
        String identity = entry.path("identitytoken").asText("");
        if (!identity.isEmpty()) {
            return Optional.of(new RegistrySecret.IdentityToken(identity));
        }
        String user = entry.path("username").asText("");
        if (!user.isEmpty()) {
            return Optional.of(
                    new RegistrySecret.Password(user, entry.path("password").asText("")));
        }
        String pair = decode(entry.path("auth").asText(""), key, file);
        int colon = pair.indexOf(':');
        return colon <= 0
                ? Optional.empty()
                : Optional.of(new RegistrySecret.Password(pair.substring(0, colon), pair.substring(colon + 1)));
    }

    private static String decode(String base64, String key, Path file) throws OriginException.Denied {
        try {
            String pair = new String(Base64.getDecoder().decode(base64.replaceAll("\\s", "")), StandardCharsets.UTF_8);
            return pair.replace("\0", "");
        } catch (IllegalArgumentException e) {
            throw unusable(file + ": auth of " + key + " is not base64");
        }
    }

    private void warnOfHelpers(JsonNode config, Path file) {
        boolean helpers = config.has("credsStore") || config.path("credHelpers").has(registry);
        if (helpers && warnedOfHelpers.compareAndSet(false, true)) {
            log.warn(
                    "{} leaves {} to a credential helper, which only commands run, so the daemon asks without"
                            + " credentials. Write the login into the file only if every client may read its images",
                    file,
                    registry);
        }
    }

    /**
     * The registry, or the part of it, to which an entry of a docker config.json or a pull secret applies.
     *
     * @param host in lower case, with the port if there is one; may contain wildcards
     * @param path a repository or a prefix of repositories; empty for the whole registry
     */
    private record AuthKey(String host, String path) {
        /** Reads {@code registry.example/team}, and {@code https://registry.example/v1/} as docker writes it. */
        static AuthKey of(String text) {
            String plain = text.strip().replaceFirst("^https?://", "");
            int slash = plain.indexOf('/');
            String host = slash < 0 ? plain : plain.substring(0, slash);
            String path = slash < 0 ? "" : plain.substring(slash + 1).replaceFirst("/+$", "");
            return new AuthKey(host.toLowerCase(Locale.ROOT), path.matches("v[12]") ? "" : path);
        }

        boolean covers(AuthKey repository) {
            boolean inside = path.isEmpty() || (repository.path + "/").startsWith(path + "/");
            return inside && RegistryPattern.matches(host, repository.host);
        }
    }
}
