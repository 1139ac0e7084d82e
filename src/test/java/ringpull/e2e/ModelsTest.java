package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** Loaders of models whose hub is a daemon. */
@NeedsPrograms("docker-registry")
@BesideOthers
class ModelsTest extends ClusterFixture {
    private static final int NODES = 4;
    private static final byte[] WEIGHTS = OriginContract.random(5 * Cluster.MIB + 17);
    private static final byte[] CONFIG = "{\"hidden_size\": 8}".getBytes(StandardCharsets.UTF_8);
    private static final String FOLDER = "/hf/" + ModelHub.MODEL + "/resolve/main/";
    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    private ModelHub hub;
    private List<NodeProcess> nodes = List.of();

    @BeforeEach
    void start() throws IOException {
        hub = new ModelHub().with("weights/model.safetensors", WEIGHTS).with("config.json", CONFIG);
    }

    private void ring(int size) throws IOException, InterruptedException {
        nodes = cluster.ring(size, this::config);
    }

    private NodeConfig config(String name) {
        return cluster.config(name).more("[hub]\nendpoints = [\"" + hub.url() + "\"]");
    }

    @AfterEach
    void stop() {
        hub.close();
    }

    private static HttpResponse<byte[]> ask(String method, NodeProcess node, String path, String... headers)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(node.mirror().resolve(path))
                .header("User-Agent", "hf_hub/1.0")
                .method(method, HttpRequest.BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        List<HttpResponse<byte[]>> answers = new ArrayList<>();
        // The hub's clients also ask again after a Retry-After, which a busy machine may cause.
        Cluster.await("an answer for " + path, () -> {
            answers.add(CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofByteArray()));
            return answers.getLast().headers().firstValue("retry-after").isEmpty();
        });
        return answers.getLast();
    }

    private static HttpResponse<byte[]> get(NodeProcess node, String path, String... headers)
            throws IOException, InterruptedException {
        return ask("GET", node, path, headers);
    }

    @Test
    @NeedsPrograms({"docker-registry", "hf"})
    void aModelLeavesTheHubOnceForAllWhoLoadItTogether(@TempDir Path home) throws Exception {
        ring(NODES);
        List<Programs.Outcome> loads = cluster.atOnce(nodes.stream()
                .<Callable<Programs.Outcome>>map(node -> () -> load(node, home.resolve(node.name())))
                .toList());

        assertThat(loads)
                .allSatisfy(load -> assertThat(load.exit()).as(load.output()).isZero());
        for (NodeProcess node : nodes) {
            for (Map.Entry<String, byte[]> file : hub.files().entrySet()) {
                assertThat(home.resolve(node.name()).resolve(file.getKey())).hasBinaryContent(file.getValue());
            }
        }
        assertThat(Cluster.ringpull(nodes.getFirst(), "holders", "hf://" + ModelHub.MODEL))
                .containsPattern("weights/model.safetensors +" + Digest.of(WEIGHTS))
                .containsPattern("config.json +" + Digest.of(CONFIG));
        assertThat(hub.storageBytes())
                .as("bytes of the weights that left the hub")
                .isLessThan(WEIGHTS.length * 5L / 4);
        for (String file : hub.files().keySet()) {
            assertThat(hub.count("HEAD /" + ModelHub.MODEL + "/resolve/" + ModelHub.COMMIT + "/" + file))
                    .as("questions what %s is, of %d nodes", file, NODES)
                    .isBetween(1L, 2L); // 2: on a machine so busy that a home does not answer in time
        }
    }

    @Test
    @NeedsPrograms({"docker-registry", "hf"})
    void aPulledModelLoadsWhileTheHubIsDown(@TempDir Path home) throws Exception {
        ring(1);
        Cluster.ringpull(nodes.getFirst(), "pull", "hf://" + ModelHub.MODEL);
        hub.stop();

        Programs.Outcome load = load(nodes.getFirst(), home.resolve("model"));

        assertThat(load.exit()).as(load.output()).isZero();
        hub.files()
                .forEach((path, bytes) ->
                        assertThat(home.resolve("model").resolve(path)).hasBinaryContent(bytes));
    }

    /** Runs the hub's own client, with no settings of this machine. */
    private static Programs.Outcome load(NodeProcess node, Path folder) throws IOException, InterruptedException {
        return Programs.run(
                folder.resolveSibling(node.name() + ".log"),
                Cluster.CEILING,
                List.of(
                        "env",
                        "-i",
                        "HF_ENDPOINT=" + node.mirror().resolve("/hf"),
                        "HOME=" + folder.resolveSibling(node.name() + ".home"),
                        "HF_HUB_DISABLE_UPDATE_CHECK=1",
                        Programs.find("hf").orElseThrow().toString(),
                        "download",
                        ModelHub.MODEL,
                        "--local-dir",
                        folder.toString()));
    }

    @Test
    void aGatedModelLeavesTheHubOnceForAllWhomItLets() throws Exception {
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        nodes = cluster.ring(2, name -> config(name).peer("secret_file = \"" + secret + "\""));
        hub.gate();
        NodeProcess node = nodes.getFirst();
        String weights = FOLDER + "weights/model.safetensors";
        String[] token = {"Authorization", ModelHub.TOKEN};

        List<HttpResponse<byte[]>> readers = cluster.atOnce(nodes.stream()
                .<Callable<HttpResponse<byte[]>>>map(each -> () -> get(each, weights, token))
                .toList());
        HttpResponse<byte[]> head = ask("HEAD", node, weights, token);
        HttpResponse<byte[]> config = get(node, FOLDER + "config.json", token);
        List<HttpResponse<byte[]>> strangers = List.of(
                ask("HEAD", node, weights),
                get(node, weights, "Authorization", "Bearer hf_wrong"),
                get(node, FOLDER + "config.json"));
        hub.stop();

        assertThat(readers).allSatisfy(answer -> assertThat(answer.body()).isEqualTo(WEIGHTS));
        assertThat(hub.storageBytes()).as("bytes that left the hub").isLessThan(WEIGHTS.length * 5L / 4);
        assertThat(head.headers().map())
                .containsEntry("x-repo-commit", List.of(ModelHub.COMMIT))
                .containsEntry("etag", List.of('"' + Digest.of(WEIGHTS).hex() + '"'))
                .containsEntry("content-length", List.of(String.valueOf(WEIGHTS.length)))
                .containsEntry(
                        "location",
                        List.of(head.uri().toString().replace("/main/", "/" + ModelHub.COMMIT + "/")
                                + "?download=true"));
        assertThat(config.body()).isEqualTo(CONFIG);
        assertThat(strangers).allSatisfy(answer -> {
            assertThat(answer.statusCode()).isEqualTo(401);
            assertThat(answer.headers().firstValue("x-error-code")).contains("GatedRepo");
        });
        assertThat(get(node, weights, token).body())
                .as("what was granted, without the hub")
                .isEqualTo(WEIGHTS);
        assertThat(Files.readString(node.log())).doesNotContain("hf_good", "hf_wrong");
    }
}
