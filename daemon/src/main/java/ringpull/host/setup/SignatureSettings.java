package ringpull.host.setup;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.collect.Iterables;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.schema.CoreSchema;
import ringpull.core.text.Mapper;

/**
 * Where podman and CRI-O look for signatures, according to {@code registries.d}. They look up the name of the host that served the
 * manifest, so a registry's settings do not apply to pulls through the mirror.
 *
 * @param invalid the files that cannot be parsed, each with the cause
 * @param gpgPolicies the scopes for which a policy requires GPG signatures, each with its file
 * @param policyScopes all scopes that a policy names
 */
record SignatureSettings(
        List<Entry> entries, List<String> invalid, Map<String, Path> gpgPolicies, List<String> policyScopes) {
    static final String ATTACHMENTS = "use-sigstore-attachments";

    /** The scope of the settings for all registries. */
    private static final String ALL = "";

    private static final Set<String> LOOKASIDE = Set.of("lookaside", "sigstore");
    private static final Set<String> TRUE = Set.of("true", "yes", "on", "y");

    /** One setting of a scope, which is a registry, a repository, a wildcard or {@link #ALL}. */
    record Entry(Path file, String scope, String key, String value) {}

    /**
     * @param files those of {@code registries.d}, without Ringpull's own
     * @param policies the {@code policy.json} files, which need not exist
     */
    static SignatureSettings read(List<Path> files, List<Path> policies) throws IOException {
        List<Entry> entries = new ArrayList<>();
        List<String> invalid = new ArrayList<>();
        for (Path file : files) {
            try {
                entries.addAll(parse(file, HostsDirectory.read(file).orElse("")));
            } catch (YamlEngineException e) {
                invalid.add(file + " is not valid: "
                        + String.valueOf(e.getMessage()).strip().replaceAll("\\s+", " "));
            }
        }
        Map<String, Path> gpg = new TreeMap<>();
        List<String> scopes = new ArrayList<>();
        for (Path file : policies) {
            requirements(file).forEach((scope, required) -> {
                scopes.add(scope);
                if (required.findValuesAsText("type").contains("signedBy")) {
                    gpg.put(scope, file);
                }
            });
        }
        return new SignatureSettings(entries, invalid, gpg, scopes);
    }

    /** Like podman, this reads only the first document. */
    private static List<Entry> parse(Path file, String text) {
        Load yaml = new Load(LoadSettings.builder()
                .setLabel(file.getFileName().toString())
                .setSchema(new CoreSchema())
                .build());
        Map<?, ?> document = mapping(Iterables.getFirst(yaml.loadAllFromString(text), null), "the document");
        Map<Object, @Nullable Object> scopes = new LinkedHashMap<>(mapping(document.get("docker"), "docker"));
        scopes.put(ALL, document.get("default-docker"));
        List<Entry> entries = new ArrayList<>();
        scopes.forEach((scope, settings) -> mapping(settings, "a scope").forEach((key, value) -> {
            if (value != null) {
                entries.add(new Entry(file, scalar(scope), scalar(key), scalar(value)));
            }
        }));
        return entries;
    }

    private static Map<?, ?> mapping(@Nullable Object node, String name) {
        return switch (node) {
            case null -> Map.of();
            case Map<?, ?> map -> map;
            default -> throw new YamlEngineException(name + " must be a mapping");
        };
    }

    private static String scalar(@Nullable Object node) {
        if (node instanceof Map || node instanceof Collection) {
            throw new YamlEngineException("a scope's name and its settings must be single values");
        }
        return String.valueOf(node);
    }

    private static Map<String, JsonNode> requirements(Path file) throws IOException {
        JsonNode policy;
        try {
            policy = Mapper.JSON.readTree(HostsDirectory.read(file).orElse("{}"));
        } catch (JsonProcessingException e) {
            throw new IOException(file + " is not valid JSON", e);
        }
        Map<String, JsonNode> scopes = new TreeMap<>(Map.of(ALL, policy.path("default")));
        policy.path("transports")
                .path("docker")
                .properties()
                .forEach(scope -> scopes.put(scope.getKey(), scope.getValue()));
        return scopes;
    }

    /** Returns why this registry's signatures would not be found through the mirror. */
    Optional<SetupFinding> obstacle(String registry) {
        if (!invalid.isEmpty()) {
            return Optional.of(SetupFinding.rule(
                    registry,
                    "the location of its signatures is unknown, because " + invalid.getFirst(),
                    "correct that file"));
        }
        Stream<String> lookaside = entries.stream()
                .filter(entry ->
                        LOOKASIDE.contains(entry.key) && !entry.value.isEmpty() && concerns(entry.scope, registry))
                .map(entry -> entry.file + " names a lookaside server for its signatures");
        Stream<String> gpg = gpgPolicies.entrySet().stream()
                .filter(policy -> concerns(policy.getKey(), registry))
                .map(policy -> policy.getValue() + " requires GPG signatures for it");
        return Stream.concat(lookaside, gpg)
                .findFirst()
                .map(why -> SetupFinding.rule(
                        registry,
                        why + ", which a pull through a mirror does not find",
                        "do not list this registry, or keep its signatures in the registry as sigstore attachments"));
    }

    private static boolean concerns(String scope, String registry) {
        return includes(scope, registry) || scope.startsWith(registry + "/");
    }

    private static boolean includes(String scope, String registry) {
        return scope.equals(ALL) || RegistryTables.covers(scope, registry);
    }

    /**
     * Returns the values of {@link #ATTACHMENTS} that give the mirror the settings of the registry, by scope. A scope that the site has
     * already is left out, because a second entry makes every pull fail.
     *
     * @param mirror the mirror's host and port
     */
    Map<String, Boolean> attachments(String registry, String mirror) {
        List<Entry> all =
                entries.stream().filter(entry -> entry.key.equals(ATTACHMENTS)).toList();
        Map<String, Boolean> values = new TreeMap<>();
        all.stream()
                .filter(entry -> includes(entry.scope, registry))
                .max(Comparator.comparing((Entry entry) -> entry.scope.equals(registry))
                        .thenComparingInt(entry -> entry.scope.length()))
                .filter(entry -> !entry.scope.equals(ALL))
                .ifPresent(entry -> values.put(mirror + "/" + registry, isTrue(entry)));
        all.stream()
                .filter(entry -> entry.scope.startsWith(registry + "/"))
                .forEach(entry -> values.put(mirror + "/" + entry.scope, isTrue(entry)));
        entries.forEach(entry -> values.remove(entry.scope));
        return values;
    }

    private static boolean isTrue(Entry entry) {
        return TRUE.contains(entry.value.toLowerCase(Locale.ROOT));
    }
}
