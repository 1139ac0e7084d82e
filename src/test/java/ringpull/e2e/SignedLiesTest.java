package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.LongRun;
import ringpull.cli.ControlClient;
import ringpull.cli.demo.NodeConfig;
import ringpull.cli.demo.NodeProcess;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;

/** Members that sign false chunks of a blob that all want at once: real daemons, and an origin that lies to some. */
@BesideOthers
@EndToEnd
class SignedLiesTest {
    private static final Duration CEILING = Duration.ofMinutes(2);
    private static final String REGISTRY = "registry.test";

    private static final int SIZE = (24 << 20) + 5;

    /** Seven runs, for three readers of each of three holders: each holder is asked, whoever is quick. */
    private static final int SIZE_FOR_ALL = (48 << 20) + 5;

    @TempDir
    Path directory;

    private final HttpClient client = HttpClient.newHttpClient();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<NodeProcess> nodes = new ArrayList<>();
    private byte[] blob = {};
    private TestCertificates ring;
    private LyingOrigin origin;
    private Digest digest;

    @BeforeEach
    void start() throws IOException {
        ring = new TestCertificates(directory, "ring");
        TestCertificates web = new TestCertificates(directory, "web");
        origin = new LyingOrigin(web.issue("registry", "IP:127.0.0.1"));
        makeBlob(7, SIZE);
    }

    private void makeBlob(int seed, int size) {
        blob = new byte[size];
        new Random(seed).nextBytes(blob);
        digest = Digest.of(blob);
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        nodes.forEach(node -> {
            ProcessHandle.of(node.pid()).ifPresent(ProcessHandle::destroyForcibly);
            node.close();
        });
        origin.close();
        client.close();
    }

    private NodeConfig config(String name, URI endpoint) throws IOException {
        Config.Tls files = ring.member("demo", name, Instant.now());
        NodeConfig.Registry registry = new NodeConfig.Registry(
                REGISTRY,
                List.of(endpoint),
                Optional.empty(),
                Optional.empty(),
                Optional.of(directory.resolve("web/ca.pem")));
        return NodeConfig.first(directory.resolve(name), name, List.of(registry))
                .certificates(files.cert(), files.key(), files.ca());
    }

    /** Daemons that can bring a blob together; those named {@code liar…} read at the door with wrong bytes. */
    private void ring(String... names) throws IOException, InterruptedException {
        for (String name : names) {
            NodeConfig config = config(name, isLiar(name) ? origin.lying() : origin.honest());
            nodes.add(NodeProcess.start(
                    nodes.isEmpty() ? config : config.joining(nodes.getFirst().control())));
        }
        Cluster.awaitAllEligible(nodes);
    }

    private static boolean isLiar(String name) {
        return name.startsWith("liar");
    }

    private NodeProcess node(String name) {
        return nodes.stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** Pulls as containerd does: goes on behind what it has, and tries again for so long. */
    private byte[] pull(NodeProcess node, Duration maxWait) throws IOException, InterruptedException {
        ByteArrayOutputStream got = new ByteArrayOutputStream();
        URI url = node.mirror().resolve("/v2/team/app/blobs/" + digest + "?ns=" + REGISTRY);
        long began = System.nanoTime();
        do {
            HttpResponse<InputStream> answer = client.send(
                    HttpRequest.newBuilder(url)
                            .header("Range", "bytes=" + got.size() + "-")
                            .timeout(CEILING)
                            .build(),
                    HttpResponse.BodyHandlers.ofInputStream());
            if (answer.statusCode() / 100 == 2) {
                try (InputStream body = answer.body()) {
                    body.transferTo(got);
                } catch (IOException e) {
                    assertThat(got.size()).as("broken off, to go on there").isLessThan(blob.length);
                }
            } else {
                answer.body().close();
                TimeUnit.MILLISECONDS.sleep(200);
            }
        } while (got.size() < blob.length && System.nanoTime() - began < maxWait.toNanos());
        return got.toByteArray();
    }

    /** What its audit log has so far: the last line may be just being written. */
    private static List<JsonNode> audit(NodeProcess node) throws IOException {
        List<JsonNode> entries = new ArrayList<>();
        Path file = node.config().directory().resolve("state/audit.log");
        String text = Files.exists(file) ? Files.readString(file) : "";
        for (String line : text.substring(0, text.lastIndexOf('\n') + 1).lines().toList()) {
            entries.add(new ObjectMapper().readTree(line));
        }
        return entries;
    }

    private boolean tellsOfTheLie(JsonNode entry) {
        return entry.path("fault").asText().equals("false_statement")
                && entry.path("digest").asText().equals(digest.toString())
                && !entry.at("/statement/signature").asText().isEmpty()
                && !entry.at("/statement/certificates").asText().isEmpty()
                && entry.at("/rulings/0/ruling").asText().equals("quarantined");
    }

    private Future<byte[]> pulling(NodeProcess node, Duration maxWait) {
        return threads.submit(() -> pull(node, maxWait));
    }

    private void assertRight(Map<String, Future<byte[]>> pulls) throws Exception {
        for (Map.Entry<String, Future<byte[]>> pull : pulls.entrySet()) {
            byte[] got = pull.getValue().get(CEILING.toSeconds(), TimeUnit.SECONDS);
            assertThat(Arrays.equals(got, blob))
                    .as("what the client of " + pull.getKey() + " got")
                    .isTrue();
        }
    }

    /** Returns when each of these nodes has read false chunks of every liar, and its client has the right blob nevertheless. */
    private void lieTo(String... honest) throws Exception {
        origin.add(blob);
        List<NodeProcess> liars =
                nodes.stream().filter(node -> isLiar(node.name())).toList();
        for (NodeProcess liar : liars) {
            Future<byte[]> _ = pulling(liar, Duration.ZERO);
            liar.await("a false chunk", CEILING, () -> Cluster.fromOrigin(liar) >= Cluster.MIB);
        }
        Map<String, Future<byte[]>> pulls = new TreeMap<>();
        for (String name : honest) {
            pulls.put(name, pulling(node(name), CEILING));
        }
        for (String name : honest) {
            for (NodeProcess liar : liars) {
                node(name).await("a lie of " + liar.name(), CEILING, () -> hasReadOf(liar, node(name), liars));
            }
        }
        origin.openWide();
        assertRight(pulls);
    }

    /** Whether a victim has more than the other liars can have signed, even if a chunk came twice. */
    private static boolean hasReadOf(NodeProcess liar, NodeProcess victim, List<NodeProcess> liars)
            throws IOException, InterruptedException {
        long got = Cluster.fromPeers(victim);
        long ofOthers = 0;
        for (NodeProcess other : liars) {
            ofOthers += other == liar ? 0 : Cluster.fromOrigin(other);
        }
        return got >= ofOthers + 2 * Cluster.MIB;
    }

    private void awaitQuarantined(NodeProcess asked, String... liars) throws IOException, InterruptedException {
        asked.await(
                "every liar to be shut out",
                CEILING,
                () -> asked.metric("ringpull_members_quarantined", Map.of()) == liars.length);
        for (NodeProcess node : nodes) {
            assertThat(Cluster.standing(asked, node.name()))
                    .as(node.name() + " in the eyes of " + asked.name())
                    .isEqualTo(List.of(liars).contains(node.name()) ? "quarantined" : "");
        }
    }

    @Test
    void whoeverSignsFalseChunksIsShutOutByThoseThatFoundItOutAlsoAfterTheirRestart() throws Exception {
        ring("a", "b", "liar");

        lieTo("a", "b");

        for (NodeProcess node : List.of(node("a"), node("b"))) {
            awaitQuarantined(node, "liar");
            node.await(
                    "the lie in the audit log",
                    CEILING,
                    () -> audit(node).stream().anyMatch(entry -> tellsOfTheLie(entry)));
        }

        NodeProcess before = node("b");
        before.stop();
        nodes.remove(before);
        NodeProcess after =
                NodeProcess.start(before.config().joining(nodes.getFirst().control()));
        nodes.add(after);

        after.await("it to know the liar", CEILING, () -> knows(after, "liar"));
        assertThat(Cluster.standing(after, "liar")).isEqualTo("quarantined");
        assertThat(Cluster.ringpull(after, "members"))
                .contains("quarantined until")
                .contains("signed a wrong hash for chunk");
    }

    @Test
    @LongRun
    void twoThatLieTogetherAreBothFoundOut() throws Exception {
        ring("a", "liar1", "liar2");

        lieTo("a");

        awaitQuarantined(node("a"), "liar1", "liar2");
    }

    private static boolean knows(NodeProcess asked, String name) throws IOException {
        try (ControlClient control = ControlClient.open(asked.socket())) {
            return control.members().getMembersList().stream()
                    .anyMatch(member -> member.getName().equals(name));
        }
    }

    /** A bit of every chunk is wrong, or chunks lie where others belong: a disk, not a liar, so nobody is banned. */
    @Test
    void oneOfThreeHoldersWithABadDiskIsAskedAfterOthers() throws Exception {
        ring("a", "b", "c");
        origin.openWide();

        aBadDiskIsFoundOut("d", bytes -> {
            for (int i = 99; i < bytes.length; i += Chunk.SIZE_BYTES) {
                bytes[i] ^= 1;
            }
        });
        aBadDiskIsFoundOut(
                "e", bytes -> System.arraycopy(bytes, Chunk.SIZE_BYTES, bytes, 0, bytes.length - Chunk.SIZE_BYTES));
    }

    /** @param fresh a member that joins, and reads from the others */
    private void aBadDiskIsFoundOut(String fresh, Consumer<byte[]> reportCorruption) throws Exception {
        makeBlob(fresh.hashCode(), SIZE_FOR_ALL);
        origin.add(blob);
        Map<String, Future<byte[]>> pulls = new TreeMap<>();
        for (String holder : List.of("a", "b", "c")) {
            pulls.put(holder, pulling(node(holder), CEILING));
        }
        assertRight(pulls);
        Path file = node("c").config().directory().resolve("state/blobs/sha256").resolve(digest.hex());
        byte[] bytes = Files.readAllBytes(file);
        reportCorruption.accept(bytes);
        try (RandomAccessFile disk = new RandomAccessFile(file.toFile(), "rw")) {
            disk.write(bytes);
        }
        NodeProcess reader = NodeProcess.start(
                config(fresh, origin.honest()).joining(nodes.getFirst().control()));
        nodes.add(reader);
        reader.await("it to know all three", CEILING, () -> holders(reader) == 3);

        byte[] got = pull(reader, CEILING);

        assertThat(Arrays.equals(got, blob)).isTrue();
        reader.await(
                "the bad disk to be found out",
                CEILING,
                () -> Cluster.standing(reader, "c").equals("lowered"));
        assertThat(Cluster.standing(reader, "a")).isEmpty();
        assertThat(Cluster.standing(reader, "b")).isEmpty();
    }

    private int holders(NodeProcess asked) throws IOException {
        try (ControlClient control = ControlClient.open(asked.socket())) {
            return control.holders(digest.toString(), "").getBlobsList().stream()
                    .mapToInt(row -> row.getHoldersCount())
                    .sum();
        }
    }
}
