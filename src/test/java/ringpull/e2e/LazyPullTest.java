package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.cli.demo.NodeConfig;
import ringpull.cli.demo.NodeProcess;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;
import ringpull.inprocess.BlobRegistry;

/** Clients that read a layer piece by piece, as stargz-snapshotter does: what they ask for is what moves. */
@BesideOthers
@EndToEnd
class LazyPullTest {
    private static final int MIB = 1 << 20;
    private static final int LAYER_BYTES = 40 * MIB - 999;
    private static final String MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";

    @TempDir
    private Path directory;

    private final byte[] layer = new byte[LAYER_BYTES];
    private final HttpClient client = HttpClient.newHttpClient();
    private TestCertificates members;
    private CountingRegistry registry;
    private NodeConfig.Registry named;
    private NodeProcess first;

    /** A registry with TLS that counts the bytes of blobs that it sends. */
    private static final class CountingRegistry extends BlobRegistry {
        private final LongAdder sent = new LongAdder();

        CountingRegistry(TestCertificates.Issued certificate) throws IOException {
            super(Optional.of(certificate));
        }

        @Override
        protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
            sent.add(bytes.length);
            super.send(bytes, from, body);
        }
    }

    @BeforeEach
    void start() throws IOException, InterruptedException {
        new Random(3).nextBytes(layer);
        members = new TestCertificates(directory, "ring");
        TestCertificates web = new TestCertificates(directory, "web");
        registry = new CountingRegistry(web.issue("registry", "IP:127.0.0.1"));
        registry.add(layer);
        named = new NodeConfig.Registry(
                "registry.test", List.of(registry.url()), Optional.empty(), Optional.empty(), Optional.of(web.ca()));
        first = NodeProcess.start(config("first"));
    }

    private NodeConfig config(String name) throws IOException {
        Config.Tls files = members.member("demo", name, Instant.now());
        return NodeConfig.first(directory.resolve(name), name, List.of(named))
                .certificates(files.cert(), files.key(), files.ca());
    }

    @AfterEach
    void stop() {
        first.close();
        registry.close();
        client.close();
    }

    private HttpResponse<byte[]> ask(NodeProcess node, String method, String range)
            throws IOException, InterruptedException {
        return ask(node, method, "blobs/" + Digest.of(layer), range);
    }

    private HttpResponse<byte[]> ask(NodeProcess node, String method, String what, String range)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        node.mirror().resolve("/v2/team/app/" + what + "?ns=registry.test"))
                .timeout(Cluster.CEILING)
                .method(method, HttpRequest.BodyPublishers.noBody());
        if (!range.isEmpty()) {
            request.header("Range", range);
        }
        return client.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
    }

    /** Asks for a part, and looks at what comes; returns its length. */
    private int read(NodeProcess node, int from, int end) throws IOException, InterruptedException {
        HttpResponse<byte[]> answer = ask(node, "GET", "bytes=" + from + "-" + (end - 1));
        assertThat(answer.statusCode()).isEqualTo(206);
        assertThat(answer.headers().firstValue("Content-Range"))
                .hasValue("bytes " + from + "-" + (end - 1) + "/" + LAYER_BYTES);
        assertThat(answer.body()).isEqualTo(Arrays.copyOfRange(layer, from, end));
        return end - from;
    }

    @Test
    void theRegistrySendsWhatTheSnapshotterReads() throws Exception {
        int asked = read(first, 0, 2);
        HttpResponse<byte[]> head = ask(first, "HEAD", "");
        assertThat(head.statusCode()).isEqualTo(200);
        assertThat(head.headers().firstValueAsLong("Content-Length")).hasValue(LAYER_BYTES);
        asked += read(first, LAYER_BYTES - 33_000, LAYER_BYTES);
        asked += read(first, 200_000, 450_000);
        asked += read(first, 7 * MIB - 100_000, 7 * MIB + 100_000);
        read(first, 7 * MIB - 50_000, 7 * MIB + 50_000);
        HttpResponse<byte[]> two = ask(first, "GET", "bytes=3000000-3000099,9000000-9000099");
        assertThat(two.statusCode()).isEqualTo(206);
        asked += 200;

        assertThat(ask(first, "GET", "bytes=" + LAYER_BYTES + "-" + (LAYER_BYTES + 9))
                        .statusCode())
                .isEqualTo(416);
        assertThat(registry.sent.sum()).isEqualTo(asked);
    }

    /** Names the layer as one whose reader checks each file. */
    private String manifest() {
        String config = "{}";
        registry.add(config.getBytes(UTF_8));
        String manifest = """
            {"schemaVersion": 2, "mediaType": "%s",
             "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": "%s", "size": 2},
             "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip", "digest": "%s", "size": %d,
                         "annotations": {"containerd.io/snapshot/stargz/toc.digest": "%s"}}]}
            """.formatted(
                        MANIFEST_TYPE,
                        Digest.of(config.getBytes(UTF_8)),
                        Digest.of(layer),
                        LAYER_BYTES,
                        Digest.of(config.getBytes(UTF_8)));
        return "manifests/" + registry.add(manifest.getBytes(UTF_8));
    }

    @Test
    void theSecondNodeTakesWhatTheFirstHasRead() throws Exception {
        String manifest = manifest();
        try (NodeProcess second = NodeProcess.start(config("second").joining(first.control()))) {
            Cluster.awaitAllEligible(List.of(first, second));
            List<NodeProcess> nodes = List.of(first, second);
            for (NodeProcess node : nodes) {
                Cluster.await(
                        node.name() + " to have the manifest",
                        () -> ask(node, "GET", manifest, "").statusCode() == 200);
            }
            AtomicInteger tries = new AtomicInteger(); // a busy machine may be slower than a client waits
            Cluster.await("both to get something that the registry sends once", () -> {
                int from = tries.incrementAndGet() * MIB - 100_000;
                long before = registry.sent.sum();
                for (NodeProcess node : nodes) {
                    read(node, from, from + 200_000);
                }
                return registry.sent.sum() - before == 200_000;
            });
            assertThat(Cluster.fromPeers(first) + Cluster.fromPeers(second)).isGreaterThanOrEqualTo(200_000);
        }
    }

    @Test
    void theEndComesFromTheNeighbourThatHoldsTheLayer() throws Exception {
        assertThat(ask(first, "GET", "").body()).isEqualTo(layer);
        long sent = registry.sent.sum();
        try (NodeProcess second = NodeProcess.start(config("second").joining(first.control()))) {
            Cluster.awaitHolder(second, "first", Digest.of(layer));

            read(second, LAYER_BYTES - 33_000, LAYER_BYTES);
            assertThat(ask(second, "HEAD", "").headers().firstValueAsLong("Content-Length"))
                    .hasValue(LAYER_BYTES);
            assertThat(registry.sent.sum()).isEqualTo(sent);
            assertThat(Cluster.fromPeers(second)).isEqualTo(LAYER_BYTES % MIB);

            read(second, 3 * MIB, 3 * MIB + 500);
            assertThat(registry.sent.sum())
                    .as("one neighbour alone cannot prove this")
                    .isEqualTo(sent + 500);
        }
    }
}
