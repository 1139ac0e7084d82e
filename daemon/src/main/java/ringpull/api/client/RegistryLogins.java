package ringpull.api.client;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.files.TextFile;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Mapper;
import ringpull.origin.OriginReply;

/**
 * This user's logins from {@code docker login} or {@code podman login}. A credential helper runs only if the registry refuses or limits the
 * pull, so it neither delays nor fails an ordinary public pull. Thread-safe.
 */
public final class RegistryLogins {
    private static final int FILE_BYTES_MAX = 1 << 20;

    /** Has the content of a Docker configuration. CI systems set it. */
    private static final String VARIABLE = "DOCKER_AUTH_CONFIG";

    /** Docker's key for Docker Hub. podman uses the registry's name. */
    private static final String DOCKER_HUB = "https://index.docker.io/v1/";

    private final Map<String, String> environment;
    private final Consumer<String> warning;
    private final Map<String, Login> logins = new HashMap<>();

    /** @param dockerConfig has only the entries of one registry; empty if there are none */
    private record Login(String dockerConfig, List<CredentialHelper> helpers) {}

    /** Resolves a name. See {@code ResolveRequest.has_credential_helper}. */
    public interface Lookup<T> {
        T with(String dockerConfig, boolean hasHelper) throws CommandFailed;
    }

    /** @param warning receives the reason why a file or a helper gives no login */
    public RegistryLogins(Map<String, String> environment, Consumer<String> warning) {
        this.environment = environment;
        this.warning = warning;
    }

    /**
     * Makes the call with the known login for an image, and after a refusal or a rate limit once more, with a helper's if there is one. Only
     * then does the registry's last answer take the place of a limit. Other names get no login.
     */
    public <T> T resolve(String name, Lookup<T> lookup) throws CommandFailed {
        Optional<String> registry = registryOf(name);
        String known = registry.map(this::of).orElse("");
        if (registry.filter(this::hasHelper).isEmpty()) {
            return lookup.with(known, false);
        }
        try {
            return lookup.with(known, true);
        } catch (CommandFailed e) {
            Optional<String> login = newLogin(registry.get(), known, e);
            if (login.isEmpty() && !e.is(Reason.BUSY)) {
                throw e;
            }
            return lookup.with(login.orElse(known), false);
        }
    }

    /** Returns the login for a call that cannot be repeated. The trial runs only if there is a helper that a refusal would start. */
    String after(String name, Lookup<?> trial) {
        Optional<String> registry = registryOf(name);
        if (registry.filter(this::hasHelper).isPresent()) {
            try {
                var _ = resolve(name, trial);
            } catch (CommandFailed e) {
                // The call itself reports the failure.
            }
        }
        return registry.map(this::of).orElse("");
    }

    private boolean hasHelper(String registry) {
        return !login(registry).helpers.isEmpty();
    }

    /** A helper's login, if one may overcome this failure and differs from the one that has met it. */
    private Optional<String> newLogin(String registry, String tried, CommandFailed failure) throws CommandFailed {
        return Stream.of(Reason.values())
                        .filter(failure::is)
                        .anyMatch(reason -> OriginReply.of(reason).permitsLogin())
                ? askHelpers(registry).filter(fresh -> !fresh.equals(tried))
                : Optional.empty();
    }

    /** Returns a Docker configuration with only this registry's entries, or an empty text. Runs no helper. */
    public String of(String registry) {
        return login(registry).dockerConfig;
    }

    private static Optional<String> registryOf(String name) {
        try {
            Reference reference = Reference.parseName(name);
            Reference whole = reference
                    .versioned()
                    .filter(Reference.Versioned::isAbbreviated)
                    .<Reference>map(Reference.Versioned::name)
                    .orElse(reference);
            return whole instanceof Reference.Image image && image.isInRegistry()
                    ? Optional.of(image.name().repository().registry())
                    : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // the daemon explains what is wrong with the name
        }
    }

    private synchronized Login login(String registry) {
        return logins.computeIfAbsent(registry, this::read);
    }

    /** A helper that gave a login is asked again after the next refusal, because logins expire. The others are not. */
    private synchronized Optional<String> askHelpers(String registry) throws CommandFailed {
        Login known = login(registry);
        logins.put(registry, new Login(known.dockerConfig, List.of()));
        List<String> problems = new ArrayList<>();
        for (CredentialHelper helper : known.helpers) {
            try {
                Optional<ObjectNode> entry = helper.get(environment, Timeouts.STANDARD.of(Wait.CREDENTIAL_HELPER));
                if (entry.isPresent()) {
                    String config = dockerConfig(entry.get().objectNode().set(registry, entry.get()));
                    logins.put(registry, new Login(config, List.of(helper)));
                    return Optional.of(config);
                }
                // Amazon's helper reports every error in this way.
                problems.add(helper.program() + " has none for " + helper.server() + ", or its own login has expired");
            } catch (IOException e) {
                problems.add(helper.program() + " failed (" + e.getMessage() + "). Check it with: echo "
                        + helper.server() + " | " + helper.program() + " get");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CommandFailed(ExitCode.FAILED, "interrupted");
            }
        }
        problems.forEach(warning);
        return Optional.empty();
    }

    /** Reads the configurations up to the first one that has entries for the registry. The variable comes first if Docker would use it, and otherwise last. */
    private Login read(String registry) {
        Map<String, Text> sources = new LinkedHashMap<>();
        Optional<String> variable = variable(VARIABLE);
        variable.filter(text -> isUsedByDocker(text, registry)).ifPresent(text -> sources.put(VARIABLE, () -> text));
        files().forEach(file -> sources.put(file.toString(), () -> TextFile.read(file, FILE_BYTES_MAX)));
        variable.ifPresent(text -> sources.putIfAbsent(VARIABLE, () -> text));
        List<CredentialHelper> helpers = new ArrayList<>();
        for (Map.Entry<String, Text> source : sources.entrySet()) {
            try {
                JsonNode config = Mapper.JSON.readTree(source.getValue().read());
                helper(config, registry)
                        .filter(found -> !helpers.contains(found))
                        .ifPresent(helpers::add);
                ObjectNode selected = JsonNodeFactory.instance.objectNode();
                entries(config, "auths", registry)
                        .filter(entry -> !entry.getValue().isEmpty())
                        .forEach(entry -> selected.set(entry.getKey(), entry.getValue()));
                if (!selected.isEmpty()) {
                    return new Login(dockerConfig(selected), helpers);
                }
            } catch (JsonProcessingException e) { // its message may quote a password
                warning.accept(source.getKey() + " is not JSON");
            } catch (IOException e) {
                warning.accept(String.valueOf(e.getMessage()));
            }
        }
        return new Login("", helpers);
    }

    /** Docker needs the registry's exact key, and rejects any field but {@code auth}. */
    private static boolean isUsedByDocker(String variable, String registry) {
        try {
            JsonNode config = Mapper.JSON.readTree(variable);
            return config.size() == 1
                    && config.path("auths").has(dockerKey(registry))
                    && config.path("auths").valueStream().allMatch(entry -> entry.size() == 1 && entry.has("auth"));
        } catch (JsonProcessingException e) {
            return true; // so that the user is warned
        }
    }

    private static String dockerKey(String registry) {
        return registry.equals("docker.io") ? DOCKER_HUB : registry;
    }

    private interface Text {
        String read() throws IOException;
    }

    /** As in Docker, an entry of {@code credHelpers} overrides {@code credsStore}, also if it is empty. */
    private static Optional<CredentialHelper> helper(JsonNode config, String registry) {
        String key = dockerKey(registry);
        return entries(config, "credHelpers", registry)
                .max(Comparator.comparing(entry -> entry.getKey().equals(key)))
                .map(entry -> new CredentialHelper(entry.getValue().asText(""), entry.getKey()))
                .or(() -> Optional.of(
                        new CredentialHelper(config.path("credsStore").asText(""), key)))
                .filter(helper -> !helper.name().isEmpty());
    }

    private static Stream<Map.Entry<String, JsonNode>> entries(JsonNode config, String table, String registry) {
        return config.path(table).properties().stream()
                .filter(entry -> registry(entry.getKey()).equals(registry));
    }

    private static String dockerConfig(ObjectNode auths) {
        return auths.objectNode().set("auths", auths).toString();
    }

    private static String registry(String key) {
        return Repository.registryName(
                key.replaceFirst("^https?://", "").replaceFirst("/.*", "").toLowerCase(Locale.ROOT));
    }

    private List<Path> files() {
        // A client without an environment, such as the CSI driver, must get no login.
        boolean isRoot = !environment.isEmpty() && "root".equals(System.getProperty("user.name"));
        return Stream.of(
                        variable("REGISTRY_AUTH_FILE"),
                        variable("XDG_RUNTIME_DIR").map(folder -> folder + "/containers/auth.json"),
                        variable("DOCKER_CONFIG")
                                .or(() -> variable("HOME").map(home -> home + "/.docker"))
                                .map(folder -> folder + "/config.json"),
                        variable("XDG_CONFIG_HOME")
                                .or(() -> variable("HOME").map(home -> home + "/.config"))
                                .map(folder -> folder + "/containers/auth.json"),
                        // sudo sets no XDG_RUNTIME_DIR, so sudo podman login writes this file.
                        isRoot ? Optional.of("/run/containers/0/auth.json") : Optional.<String>empty())
                .flatMap(Optional::stream)
                .map(Path::of)
                .filter(Files::exists)
                .toList();
    }

    private Optional<String> variable(String name) {
        return Optional.ofNullable(environment.get(name)).filter(value -> !value.isBlank());
    }
}
