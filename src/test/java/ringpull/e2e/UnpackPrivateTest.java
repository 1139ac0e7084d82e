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
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.core.blob.ImageName;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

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
    }
}
