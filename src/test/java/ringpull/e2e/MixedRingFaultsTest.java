package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import java.io.IOException;
import java.io.OutputStream;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeProcess;
import ringpull.origin.http.HostileServer;
import ringpull.store.TestBlob;

/** A ring with a node of the last release, while the registry fails. The image has so many layers that each node is the home of some. */
@NeedsPrograms({"docker-registry", "git", "dpkg-deb"})
@BesideOthers
class MixedRingFaultsTest extends ClusterFixture {
    private static final String MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";
    private static final List<TestBlob> LAYERS =
            IntStream.range(0, 10).mapToObj(i -> TestBlob.of(i, 3 * MIB + i)).toList();

    private static PreviousRelease lastRelease;

    private final HttpClient http = HttpClient.newHttpClient();
    private final AtomicInteger refusals = new AtomicInteger();
    private volatile int blobStatus = 200;

    @BeforeAll
    static void buildRelease() throws IOException, InterruptedException {
        lastRelease = PreviousRelease.get();
    }

    @AfterEach
    void closeClient() {
        http.close();
    }

    private static String descriptor(String type, TestBlob blob) {
        return "{\"mediaType\":\"application/vnd.oci.image.%s\",\"digest\":\"%s\",\"size\":%d}"
                .formatted(type, blob.digest(), blob.size());
    }

    private void answer(HostileServer.Request request, OutputStream out) throws IOException {
        if (request.target().contains("/manifests/")) {
            byte[] manifest = "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"config\":%s,\"layers\":[%s]}"
                    .formatted(
                            MANIFEST_TYPE,
                            descriptor("config.v1+json", LAYERS.getFirst()),
                            LAYERS.stream()
                                    .map(layer -> descriptor("layer.v1.tar", layer))
                                    .collect(joining(",")))
                    .getBytes(UTF_8);
            HostileServer.send(
                    out,
                    200,
                    manifest,
                    "Content-Type: " + MANIFEST_TYPE,
                    "Docker-Content-Digest: " + Digest.of(manifest));
        } else if (blobStatus != 200) {
            refusals.incrementAndGet();
            HostileServer.send(out, blobStatus);
        } else {
            TestBlob wanted = LAYERS.stream()
                    .filter(layer -> request.target().contains(layer.digest().hex()))
                    .findAny()
                    .orElseThrow();
            HostileServer.send(out, 200, wanted.bytes());
        }
    }

    private HttpResponse<byte[]> get(NodeProcess node, String path) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(
                        node.mirror().resolve("/v2/team/app/" + path + "?ns=" + Cluster.REGISTRY))
                .header("Accept", MANIFEST_TYPE)
                .timeout(Cluster.CEILING)
                .build();
        return http.send(request, HttpResponse.BodyHandlers.ofByteArray());
    }

    /** Returns the mirror's status, and checks the bytes if it has sent any. */
    private int pull(NodeProcess node, TestBlob layer) throws IOException, InterruptedException {
        HttpResponse<byte[]> answer = get(node, "blobs/" + layer.digest());
        if (answer.statusCode() == 200) {
            assertThat(Digest.of(answer.body())).isEqualTo(layer.digest());
        }
        return answer.statusCode();
    }

    private List<Integer> pullAtOnce(List<NodeProcess> nodes, List<TestBlob> layers) throws InterruptedException {
        List<Callable<Integer>> pulls = new ArrayList<>();
        nodes.forEach(node -> layers.forEach(layer -> pulls.add(() -> pull(node, layer))));
        return cluster.atOnce(pulls);
    }

    @ParameterizedTest
    @ValueSource(ints = {503, 429})
    void heldLayersPassAndTheOthersFailUntilTheRegistryRecovers(int status) throws Exception {
        try (HostileServer registry = HostileServer.plain(this::answer)) {
            NodeProcess old = lastRelease.start(cluster, cluster.config("o1", registry.url()));
            NodeProcess current = cluster.withStandardTimeouts()
                    .start(cluster.config("n1", registry.url()).joining(old.control()));
            List<NodeProcess> ring = List.of(old, current);
            Cluster.awaitAllEligible(ring);
            List<TestBlob> held = LAYERS.subList(0, 2);
            List<TestBlob> missing = LAYERS.subList(2, LAYERS.size());
            for (int i = 0; i < 2; i++) {
                assertThat(pull(ring.get(i), held.get(i))).isEqualTo(200);
                Cluster.awaitHolder(
                        ring.get(1 - i), ring.get(i).name(), held.get(i).digest());
            }

            blobStatus = status;
            for (NodeProcess node : ring) {
                assertThat(get(node, "manifests/v1").statusCode()).isEqualTo(200);
            }
            assertThat(pullAtOnce(ring, missing)).containsOnly(424);
            assertThat(refusals).hasPositiveValue();
            assertThat(pullAtOnce(ring, held)).containsOnly(200);

            blobStatus = 200;
            Cluster.await(
                    "both nodes to serve all layers",
                    () -> pullAtOnce(ring, missing).stream().allMatch(answer -> answer == 200));
        }
    }
}
