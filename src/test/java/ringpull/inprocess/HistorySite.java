package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import ringpull.catalog.name.DefaultPins;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/** The nodes, the origin and the content of one {@link History}. Used by one thread, except for {@link #flood}. */
final class HistorySite implements AutoCloseable {
    static final int FILE_BYTES = 110_000;
    static final int NODES = 3;
    private static final int QUOTA_KIB = 3_072;
    private static final int FLOOD_BYTES = 500_000;

    final LocalRing ring;
    final HistoryOrigin origin = new HistoryOrigin();
    final List<LocalNode> nodes = new ArrayList<>();

    /** The files of each digest and commit. */
    final Map<String, Map<String, KnownBlob>> files = new LinkedHashMap<>();

    /** The versions that each name has had, the current one last. */
    final ListMultimap<String, String> versions = ArrayListMultimap.create();

    private int joined;

    /**
     * A row of {@code ls}. Added files all have the name {@link #ADDED}, because only one node knows their path.
     *
     * @param hasExplicitPin whether the operator has a pin that is not the default one of {@code add}
     */
    record Row(
            String node, String name, String version, boolean isComplete, List<String> owners, boolean hasExplicitPin) {
        static final String ADDED = "/";

        boolean isSame(Row other) {
            return name.equals(other.name) && version.equals(other.version);
        }

        boolean lacksOrigin() {
            return name.equals(ADDED) || name.startsWith("ring://");
        }
    }

    HistorySite(Path directory) throws IOException {
        ring = LocalRing.withSecret(directory);
    }

    /** Starts the nodes, with full stores. */
    void open() throws IOException, InterruptedException {
        for (int i = 0; i < NODES; i++) {
            nodes.add(ring.start(ring.seeded(newConfig())));
        }
        ring.awaitSettled();
        for (int i = 0; i < NODES; i++) {
            flood(nodes.get(i), -100 * (i + 1), QUOTA_KIB * 1_024 / FLOOD_BYTES);
        }
    }

    NodeConfig newConfig() {
        return ring.config("n" + ++joined, origin.url())
                .quota(QUOTA_KIB + " KiB")
                .more("[hub]\nendpoints = ['" + origin.url() + "']\n");
    }

    /** Has a client pull layers that nobody else wants. A store that is full of pins may refuse them. */
    void flood(LocalNode node, int seed, int layers) throws IOException, InterruptedException {
        for (int i = 0; i < layers; i++) {
            node.get(origin.add(KnownBlob.random(seed + i, FLOOD_BYTES)));
        }
        node.awaitIdle();
    }

    /** Versions often have files in common, and sometimes all of them. */
    Map<String, KnownBlob> newFiles(Random random) {
        if (!files.isEmpty() && random.nextInt(3) == 0) {
            List<Map<String, KnownBlob>> known = List.copyOf(files.values()).reversed();
            return known.get(random.nextInt(Math.min(3, known.size())));
        }
        return new TreeMap<>(Map.of(
                "base.bin",
                KnownBlob.random(random.nextInt(3), FILE_BYTES),
                "tuned.bin",
                KnownBlob.random(random.nextInt(), FILE_BYTES),
                "config.json",
                KnownBlob.random(random.nextInt(3), 40)));
    }

    void record(String name, String version, Map<String, KnownBlob> content) {
        files.put(version, content);
        versions.put(name, version);
    }

    Map<String, KnownBlob> filesOf(String version) {
        return Objects.requireNonNull(files.get(version), version);
    }

    List<Row> rows() {
        List<Row> rows = new ArrayList<>();
        for (LocalNode node : nodes) {
            List<NamedContent> explicit = node.store().pins().of(PinOwner.Kind.OPERATOR).stream()
                    .filter(pin -> !DefaultPins.isOne(pin))
                    .map(Pins.Pin::content)
                    .toList();
            for (JsonNode entry : NamesTest.ls(node)) {
                String name = entry.path("name").asText();
                String version = entry.path("version").asText();
                boolean isAdded = isAdded(name);
                List<String> owners = entry.path("pinned_by")
                        .valueStream()
                        .map(JsonNode::asText)
                        .toList();
                boolean hasExplicitPin = isAdded
                        ? explicit.stream()
                                .anyMatch(pinned -> isAdded(pinned.name())
                                        && pinned.version().equals(version))
                        : owners.contains("operator");
                rows.add(new Row(
                        node.name(),
                        isAdded ? Row.ADDED : name,
                        version,
                        entry.path("complete").asBoolean(),
                        owners,
                        hasExplicitPin));
            }
        }
        return rows;
    }

    private static boolean isAdded(String name) {
        return name.startsWith("/") || name.startsWith("sha256:");
    }

    /** The nodes whose pins exceed a lowered quota. They may evict a blob as soon as its pin ends. */
    Set<String> overfull() throws IOException, InterruptedException {
        Set<String> names = new HashSet<>();
        for (LocalNode node : nodes) {
            if (node.metric("ringpull_store_pinned_bytes", Map.of())
                    > node.metric("ringpull_store_limit_bytes", Map.of())) {
                names.add(node.name());
            }
        }
        return names;
    }

    /** Looks at the disk, and not at what the daemon says. */
    boolean has(String node, String version) {
        return filesOf(version).values().stream()
                .allMatch(file -> Files.exists(ring.node(node).storedFile(file.digest())));
    }

    /** What a name resolves to for a client of the mirror. */
    Optional<String> resolve(LocalNode node, String name) throws IOException, InterruptedException {
        boolean isModel = name.startsWith("hf://");
        HttpResponse<byte[]> answer = isModel
                ? node.send("GET", name.replace("hf://", "/hf/api/models/") + "/revision/main")
                : node.resolve(name.substring(name.indexOf(':') + 1));
        if (answer.statusCode() != 200) {
            return Optional.empty();
        }
        String version = isModel
                ? new ObjectMapper().readTree(answer.body()).path("sha").asText()
                : Digest.of(answer.body()).toString();
        assertThat(versions.get(name)).as("the versions of %s", name).contains(version);
        return Optional.of(version);
    }

    /** Loads a name as a client of the mirror, and compares the bytes. False if the node refuses anything. */
    boolean loads(LocalNode node, String name) throws IOException, InterruptedException {
        Optional<String> version = resolve(node, name);
        for (Map.Entry<String, KnownBlob> file :
                version.map(this::filesOf).orElse(Map.of()).entrySet()) {
            HttpResponse<byte[]> answer = name.startsWith("hf://")
                    ? node.send(
                            "GET",
                            name.replace("hf://", "/hf/") + "/resolve/" + version.orElseThrow() + "/" + file.getKey())
                    : node.get(file.getValue());
            if (answer.statusCode() != 200) {
                return false;
            }
            assertThat(Digest.of(answer.body())).isEqualTo(file.getValue().digest());
        }
        return version.isPresent();
    }

    @Override
    public void close() {
        ring.close();
        origin.close();
    }
}
