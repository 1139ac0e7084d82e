package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.e2e.Cluster.CEILING;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.Cluster.MIB;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;
import ringpull.host.unpack.MissingLayer;
import ringpull.host.unpack.UnpackerClient;
import ringpull.transport.Await;

/** Private images are unpacked with the rights of the Pod that pulls them. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class UnpackPrivateTest extends ClusterFixture {
    private final TokenServer tokens = new TokenServer();

    @Override
    Cluster make(Path directory) {
        return new Cluster(directory, RealRegistry.tlsWithTokens(directory.resolve("registry"), tokens));
    }

    @AfterEach
    void closeTokens() {
        tokens.close();
    }

    @Test
    void aTenantGetsNoSnapshotOfAStoredLayerThatItsManifestOnlyNames() throws IOException, InterruptedException {
        tokens.allow("team", "team-password", IMAGE.repository().path());
        tokens.allow("other", "other-password", "other/app");
        SampleImage image = cluster.push(List.of(new Layer(MIB, Compression.GZIP), new Layer(MIB, Compression.NONE)));
        SampleImage.Platform platform = image.platforms().getFirst();
        UnpackingNode node = new UnpackingNode(cluster, temp.resolve("u"), cluster.config("n1"));
        try (CriClient kubelet = new CriClient(node.containerd.socket())) {
            String id = kubelet.pull(IMAGE, "team", "team-password", CEILING);
            assertThat(node.layers("unpacked")).isEqualTo(2);
            assertThat(node.downloaded(image)).containsOnly(false);
            node.awaitClean();
            node.ctr(
                    "images",
                    "rm",
                    "--sync",
                    IMAGE.toString(),
                    Cluster.byDigest(image).toString(),
                    id);
            assertThat(node.snapshots(image)).containsOnly(false);

            // The same manifest and config, in a repository that does not have the layers.
            platform.blobs().forEach(blob -> cluster.registry().push("other/app", blob.file()));
            byte[] manifest = Files.readAllBytes(platform.manifest().file());
            cluster.registry()
                    .pushManifest("other/app", "v1", platform.manifest().mediaType(), manifest);
            for (SampleImage.Blob layer : platform.layers()) {
                Files.delete(cluster.registry()
                        .storage()
                        .resolve("docker/registry/v2/repositories/other/app/_layers/sha256")
                        .resolve(layer.digest().hex() + "/link"));
            }
            ImageName forged = ImageName.parse(Cluster.REGISTRY + "/other/app:v1");
            assertThatThrownBy(() -> kubelet.pull(forged, "other", "other-password", CEILING))
                    .isInstanceOf(StatusRuntimeException.class);
        }
        assertThat(node.layers("not_downloaded")).isOne();
        assertThat(node.snapshots(image)).containsOnly(false);
        node.awaitClean();
        assertThat(Files.readString(node.daemon.log())).doesNotContain("password", "Bearer ", "eyJ");

        // An administrator's import reads the private blobs over the control socket.
        Path logins = Files.writeString(
                temp.resolve("auth.json"),
                "{'auths': {'%s': {'username': 'team', 'password': 'team-password'}}}"
                        .formatted(Cluster.REGISTRY)
                        .replace('\'', '"'));
        Ran into = Ran.pull(
                node.daemon.socket(),
                Map.of("REGISTRY_AUTH_FILE", logins.toString()),
                "--into=containerd",
                "--address=" + node.containerd.socket(),
                IMAGE.toString());
        assertThat(into.exitCode()).as(into.toString()).isZero();
        assertThat(node.downloaded(image)).containsOnly(true);
        assertThat(node.snapshots(image)).containsOnly(true);
    }

    @Test
    @LongRun
    void theLayersOfAPullReachTheContentStoreLaterUnlessContainerdDiscardsThem() throws Exception {
        tokens.allow("team", "team-password", IMAGE.repository().path());
        SampleImage image = cluster.push(List.of(new Layer(MIB, Compression.GZIP), new Layer(MIB, Compression.ZSTD)));
        cluster.withStandardTimeouts();
        UnpackingNode keeping = new UnpackingNode(cluster, temp.resolve("u1"), cluster.config("n1"));
        UnpackingNode discarding = new UnpackingNode(
                cluster,
                temp.resolve("u2"),
                cluster.config("n2"),
                Programs.find("containerd").orElseThrow(),
                "[plugins.'io.containerd.grpc.v1.cri'.containerd]\ndiscard_unpacked_layers = true\n");
        for (UnpackingNode node : List.of(keeping, discarding)) {
            try (CriClient kubelet = new CriClient(node.containerd.socket())) {
                var _ = kubelet.pull(IMAGE, "team", "team-password", CEILING);
            }
            assertThat(node.downloaded(image)).containsOnly(false);
        }

        SampleImage.Blob top = UnpackingNode.layersOf(image).getLast();
        Await.until(
                "the layers",
                Duration.ofMinutes(3),
                () -> !keeping.downloaded(image).contains(false));
        Cluster.await("the decision", () -> discarding.trace(top).contains("containerd discards layers"));

        keeping.awaitClean();
        keeping.collectGarbage();
        keeping.ctr("images", "export", temp.resolve("image.tar").toString(), IMAGE.toString());
        assertThat(discarding.downloaded(image)).containsOnly(false);
    }

    @Test
    @LongRun
    void theLayersOfAPullReachTheContentStoreAfterARestartOfTheDaemon() throws Exception {
        tokens.allow("team", "team-password", IMAGE.repository().path());
        SampleImage image = cluster.push(List.of(new Layer(MIB, Compression.GZIP), new Layer(MIB, Compression.ZSTD)));
        cluster.withStandardTimeouts();
        NodeConfig config = cluster.config("n1");
        UnpackingNode node = new UnpackingNode(cluster, temp.resolve("u"), config);
        try (CriClient kubelet = new CriClient(node.containerd.socket())) {
            var _ = kubelet.pull(IMAGE, "team", "team-password", CEILING);
        }
        node.daemon.kill();
        assertThat(node.downloaded(image)).containsOnly(false);

        node.startDaemon(config);

        Await.until(
                "the layers",
                Duration.ofMinutes(3),
                () -> !node.downloaded(image).contains(false));
        node.awaitClean();
        node.collectGarbage();
        node.ctr("images", "export", temp.resolve("image.tar").toString(), IMAGE.toString());
    }

    @Test
    void onlyALayerThatAPullWasGrantedCountsAsMissing() throws Exception {
        tokens.allow("team", "team-password", IMAGE.repository().path());
        SampleImage image = cluster.push(List.of(new Layer(MIB, Compression.GZIP), new Layer(MIB, Compression.ZSTD)));
        UnpackingNode node = new UnpackingNode(cluster, temp.resolve("u"), cluster.config("n1"));
        try (CriClient kubelet = new CriClient(node.containerd.socket())) {
            var _ = kubelet.pull(IMAGE, "team", "team-password", CEILING);
        }
        node.daemon.kill();
        Digest manifest = image.platforms().getFirst().manifest().digest();
        Digest onlyNamed = Digest.of(new byte[1]);
        node.ctr("content", "label", manifest.toString(), "containerd.io/gc.ref.content.l.9=" + onlyNamed);

        try (UnpackerClient unpacker = UnpackerClient.connect(node.socket())) {
            assertThat(unpacker.missingLayers(10))
                    .containsExactlyInAnyOrderElementsOf(UnpackingNode.layersOf(image).stream()
                            .map(layer -> new MissingLayer("k8s.io", manifest, layer.digest()))
                            .toList());
        }
    }

    @Test
    void aRolloutUnpacksAPrivateImageOnlyOnRequestAndAPullStillNeedsALogin() throws IOException, InterruptedException {
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        tokens.allow("team", "team-password", IMAGE.repository().path());
        SampleImage image = cluster.push(List.of(new Layer(MIB, Compression.GZIP), new Layer(MIB, Compression.NONE)));
        NodeConfig config = cluster.config("n1").peer("address = '127.0.0.1'", "secret_file = '" + secret + "'");
        UnpackingNode node = new UnpackingNode(cluster, temp.resolve("u"), config);
        Path login = Files.writeString(
                temp.resolve("auth.json"),
                "{\"auths\": {\"" + Cluster.REGISTRY
                        + "\": {\"username\": \"team\", \"password\": \"team-password\"}}}");
        List<String> rollout = new ArrayList<>(List.of("env", "REGISTRY_AUTH_FILE=" + login));
        rollout.addAll(NodeProcess.command(
                List.of("pull", "--on", "n1", "--socket=" + node.daemon.socket(), IMAGE.toString())));

        assertThat(Programs.run(temp.resolve("plain"), CEILING, rollout).output())
                .contains(", private", "complete on 1 of 1", "add --unpack");
        assertThat(node.snapshots(image)).containsOnly(false);

        rollout.add("--unpack");
        assertThat(Programs.run(temp.resolve("unpack"), CEILING, rollout).output())
                .contains("complete and unpacked on 1 of 1")
                .doesNotContain("remains");
        assertThat(node.snapshots(image)).containsOnly(true);
        assertThat(node.ctr("images", "ls", "-q")).doesNotContain(Cluster.REGISTRY);

        try (CriClient kubelet = new CriClient(node.containerd.socket())) {
            assertThatThrownBy(() -> kubelet.pull(IMAGE, CEILING)).isInstanceOf(StatusRuntimeException.class);
            var _ = kubelet.pull(IMAGE, "team", "team-password", CEILING);
        }
        assertThat(node.downloaded(image)).containsOnly(false);

        assertThat(node.ctr("leases", "ls")).contains("ringpull/key");
        node.restartUnpacker("--min-free=100");
        rollout.add("--dry-run"); // probes the unpacker, as the daemon does periodically
        assertThat(Programs.run(temp.resolve("full"), CEILING, rollout).exit()).isZero();
        assertThat(node.ctr("leases", "ls")).doesNotContain("ringpull/key");

        // The pin stores what the login was granted, so a daemon that never had the login can unpack the image.
        for (String name : node.ctr("images", "ls", "-q").lines().toList()) {
            node.ctr("images", "rm", name);
        }
        rollout.removeLast();
        rollout.set(rollout.indexOf("pull"), "pin");
        assertThat(Programs.run(temp.resolve("pin"), CEILING, rollout).output()).contains("no_space");
        Cluster.await("the snapshots to go", () -> {
            node.collectGarbage();
            return !node.snapshots(image).contains(true);
        });
        node.daemon.kill();
        node.restartUnpacker("--min-free=0");
        node.startDaemon(config);
        Cluster.await("the snapshots", () -> !node.snapshots(image).contains(false));
    }
}
