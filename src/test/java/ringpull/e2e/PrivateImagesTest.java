package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.e2e.Cluster.CEILING;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.Cluster.MIB;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.pki.RingSecret;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/** Images that a registry gives only to Pods with a secret, pulled as kubelet does. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class PrivateImagesTest extends ClusterFixture {
    private static final String TEAM = "team-user";
    private static final String PASSWORD = "team-password";
    private static final String REPOSITORY = IMAGE.repository().path();

    private final RingSecret secret = RingSecret.create();
    private final TokenServer tokens = new TokenServer();
    private SampleImage image;

    @Override
    Cluster make(Path directory) {
        return new Cluster(directory, RealRegistry.tlsWithTokens(directory.resolve("registry"), tokens));
    }

    @BeforeEach
    void push() throws IOException {
        tokens.allow(TEAM, PASSWORD, REPOSITORY);
        image = cluster.push(List.of(new Layer(6 * MIB, Compression.GZIP), new Layer(MIB, Compression.NONE)));
    }

    @AfterEach
    void closeTokens() {
        tokens.close();
    }

    private List<NodeProcess> ring() throws IOException, InterruptedException {
        Path file = Files.writeString(temp.resolve("secret"), secret.text());
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        return cluster.ring(2, name -> cluster.config(name).peer("secret_file = \"" + file + "\""));
    }

    private CriClient pod(Containerd containerd) {
        return new CriClient(containerd.socket());
    }

    @Test
    void podsWithTheRightShareOneCopy() throws IOException, InterruptedException {
        List<NodeProcess> nodes = ring();
        long bytes = image.platforms().getFirst().blobs().stream()
                .mapToLong(SampleImage.Blob::bytes)
                .sum();
        Containerd first = cluster.containerd("c1", nodes.getFirst().mirror(), Cluster.NOBODY, true);
        Containerd second = cluster.containerd("c2", nodes.getLast().mirror(), Cluster.NOBODY, true);

        try (CriClient pod = pod(first)) {
            pod.pull(IMAGE, TEAM, PASSWORD, CEILING);
        }
        assertThat(cluster.blobBytesRead()).isEqualTo(bytes);
        try (CriClient pod = pod(second)) {
            pod.pull(IMAGE, TEAM, PASSWORD, CEILING);
        }

        assertThat(cluster.blobBytesRead()).as("not one byte more").isEqualTo(bytes);
        Cluster.assertHas(first, image);
        Cluster.assertHas(second, image);
        for (NodeProcess node : nodes) {
            assertThat(Files.readString(node.log())).doesNotContain(PASSWORD, "Bearer ", "eyJ");
        }
    }

    @Test
    void whoHasNoRightGetsNothing() throws IOException, InterruptedException {
        List<NodeProcess> nodes = ring();
        NodeProcess node = nodes.getFirst();
        Containerd containerd =
                cluster.containerd("c1", node.mirror(), cluster.registry().url(), true);
        try (CriClient pod = pod(containerd)) {
            pod.pull(IMAGE, TEAM, PASSWORD, CEILING);
        }
        String otherRepository = "other/app";
        tokens.allow("other", "other-password", otherRepository);

        Containerd fresh =
                cluster.containerd("c2", node.mirror(), cluster.registry().url(), true);
        try (CriClient pod = pod(fresh)) {
            assertThatThrownBy(() -> pod.pull(IMAGE, CEILING)).isInstanceOf(StatusRuntimeException.class);
            assertThatThrownBy(() -> pod.pull(IMAGE, "other", "other-password", CEILING))
                    .isInstanceOf(StatusRuntimeException.class);
            tokens.allow(TEAM, PASSWORD);
            assertThatThrownBy(() -> pod.pull(IMAGE, TEAM, PASSWORD, CEILING))
                    .as("a right that was taken away")
                    .isInstanceOf(StatusRuntimeException.class);
        }

        SampleImage.Blob layer = image.platforms().getFirst().blobs().getLast();
        for (NodeProcess each : nodes) {
            assertThat(status(each, REPOSITORY, layer.digest(), "")).isEqualTo(401);
            assertThat(status(each, REPOSITORY, layer.digest(), tokens.token(otherRepository, "pull")))
                    .as("never a second challenge")
                    .isEqualTo(403);
            assertThat(status(each, otherRepository, layer.digest(), tokens.token(otherRepository, "pull")))
                    .as("a layer that is somebody else's")
                    .isEqualTo(404);
            assertThat(status(each, REPOSITORY, layer.digest(), tokens.token(REPOSITORY, "pull")))
                    .isEqualTo(200);
        }
    }

    @Test
    @LongRun
    void aPullWhoseTokenWasAcceptedGoesOnWithoutTheRegistry() throws IOException, InterruptedException {
        List<NodeProcess> nodes = ring();
        Containerd first = cluster.containerd("c1", nodes.getFirst().mirror(), Cluster.NOBODY, true);
        try (CriClient pod = pod(first)) {
            pod.pull(IMAGE, TEAM, PASSWORD, CEILING);
        }
        NodeProcess second = nodes.getLast();
        SampleImage.Platform platform = image.platforms().getFirst();
        String token = tokens.token(REPOSITORY, "pull");
        Map<SampleImage.Blob, Long> before =
                platform.blobs().stream().collect(Collectors.toMap(blob -> blob, this::questions));
        assertThat(status(second, REPOSITORY, platform.manifest().digest(), token))
                .isEqualTo(200);
        for (SampleImage.Blob blob : platform.blobs()) {
            Cluster.await(
                    "the second node to ask who may read " + blob,
                    () -> questions(blob) > before.getOrDefault(blob, 0L));
        }
        awaitInventory(second, nodes.getFirst());

        cluster.registry().stop();

        for (SampleImage.Blob blob : platform.blobs()) {
            assertThat(status(second, REPOSITORY, blob.digest(), token)).isEqualTo(200);
            assertThat(status(second, REPOSITORY, blob.digest(), tokens.token(REPOSITORY, "pull")))
                    .as("a token that the registry has not seen")
                    .isEqualTo(424);
        }
    }

    /** No command names a private blob. But a member announces its blobs in order, so a later public one shows that they are known. */
    private void awaitInventory(NodeProcess asked, NodeProcess holder) throws IOException, InterruptedException {
        Cluster.awaitIdle(holder);
        Path later = Files.writeString(temp.resolve("later"), "added after the image");
        List<String> add = NodeProcess.command(
                List.of("add", later.toString(), "--socket", holder.socket().toString()));
        assertThat(Programs.run(temp.resolve("add.log"), CEILING, add).exit()).isZero();
        Cluster.awaitHolder(asked, holder.name(), Digest.of(Files.readAllBytes(later)));
    }

    /** How often the registry was asked whether somebody may read this. */
    private long questions(SampleImage.Blob blob) {
        return cluster.registry().accesses().stream()
                .filter(access -> access.method().equals("HEAD"))
                .filter(access -> access.path().contains(blob.digest().toString()))
                .count();
    }

    /** Asks as containerd does; an answer with content has the right one. */
    private int status(NodeProcess node, String repository, Digest digest, String token)
            throws IOException, InterruptedException {
        boolean manifest =
                image.manifests().stream().anyMatch(each -> each.digest().equals(digest));
        HttpRequest.Builder request = HttpRequest.newBuilder(node.mirror()
                .resolve("/v2/" + repository + (manifest ? "/manifests/" : "/blobs/") + digest + "?ns="
                        + Cluster.REGISTRY));
        if (!token.isEmpty()) {
            request.header("Authorization", "Bearer " + token);
        }
        try (HttpClient client = HttpClient.newHttpClient()) {
            HttpResponse<byte[]> answer = client.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
            if (answer.statusCode() == 200) {
                assertThat(Digest.of(answer.body())).isEqualTo(digest);
            }
            return answer.statusCode();
        }
    }
}
