package ringpull.host.setup;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.text.Mapper;

/**
 * Where podman and CRI-O look for signatures, according to {@code registries.d}. They look up the name of the host that served the
 * manifest, so a registry's settings do not apply to pulls through the mirror.
 *
 * @param unknown the files that use more of YAML than nested keys
 * @param gpgPolicies the scopes for which a policy requires GPG signatures, each with its file
 * @param policyScopes all scopes that a policy names
 */
record SignatureSettings(
        List<Entry> entries, List<Path> unknown, Map<String, Path> gpgPolicies, List<String> policyScopes) {
    static final String ATTACHMENTS = "use-sigstore-attachments";

    /** The scope of the settings for all registries. */
    private static final String ALL = "";

    private static final Set<String> LOOKASIDE = Set.of("lookaside", "sigstore");
    private static final Set<String> TRUE = Set.of("true", "yes", "on", "y");
    private static final Pattern LINE = Pattern.compile("( *)(\"[^\"]*\"|'[^']*'|[\\w.-]\\S*) *:(?: +(.*))?");

    /** One setting of a scope, which is a registry, a repository, a wildcard or {@link #ALL}. */
    record Entry(Path file, String scope, String key, String value) {}

    /**
     * @param files those of {@code registries.d}, without Ringpull's own
     * @param policies the {@code policy.json} files, which need not exist
     */
    static SignatureSettings read(List<Path> files, List<Path> policies) throws IOException {
        List<Entry> entries = new ArrayList<>();
        List<Path> unknown = new ArrayList<>();
        for (Path file : files) {
            if (!parse(file, HostsDirectory.read(file).orElse(""), entries)) {
                unknown.add(file);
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
        return new SignatureSettings(entries, unknown, gpg, scopes);
    }

    /** Returns false if a line is not understood. */
    private static boolean parse(Path file, String text, List<Entry> entries) {
        TreeMap<Integer, String> parents = new TreeMap<>();
        for (String whole : text.lines().toList()) {
            String content = whole.replaceFirst("(^|\\s)#.*", "").stripTrailing();
            if (content.isEmpty() || content.equals("---")) {
                continue;
            }
            Matcher line = LINE.matcher(content);
            if (!line.matches()) {
                return false;
            }
            int indent = line.group(1).length();
            parents.tailMap(indent).clear();
            List<String> path = List.copyOf(parents.values());
            String key = unquoted(line.group(2));
            String value = line.group(3) == null ? "" : unquoted(line.group(3).strip());
            if (value.matches("[{\\[&*|>!].*") && !value.equals("{}")) {
                return false;
            } else if (path.equals(List.of("default-docker"))) {
                entries.add(new Entry(file, ALL, key, value));
            } else if (path.size() == 2 && path.getFirst().equals("docker")) {
                entries.add(new Entry(file, path.getLast(), key, value));
            }
            parents.put(indent, key);
        }
        return true;
    }

    private static String unquoted(String text) {
        return text.replaceFirst("^([\"'])(.*)\\1$", "$2");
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
        if (!unknown.isEmpty()) {
            return Optional.of(SetupFinding.rule(
                    registry,
                    unknown.getFirst()
                            + " may say where its signatures are, in a form of YAML that Ringpull does not read",
                    "write that file with one key per line, and without braces or anchors"));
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
