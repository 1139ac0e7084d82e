package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/** {@code ringpull pull --into containerd} with several images. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class ImportManyTest extends ClusterFixture {
    @Test
    @LongRun
    void theImagesNeedNotFitIntoTheStoreTogether() throws IOException, InterruptedException {
        List<Layer> layers = List.of(new Layer(10 * MIB, Compression.NONE));
        List<String> images = List.of(
                Cluster.byDigest(cluster.push(layers)).toString(),
                Cluster.byDigest(cluster.pushAnother(2, layers)).toString());
        NodeProcess node = cluster.start(cluster.config("n1").quota("16 MiB"));
        Containerd containerd = cluster.containerd("c1", Cluster.NOBODY, Cluster.NOBODY);
        List<String> arguments = new ArrayList<>(List.of("pull", "--into", "containerd:default"));
        arguments.addAll(List.of("--socket", node.socket().toString()));
        arguments.addAll(List.of("--address", containerd.socket().toString()));
        arguments.addAll(images);

        Programs.Outcome outcome =
                Programs.run(temp.resolve("pull.out"), Cluster.CEILING, NodeProcess.command(arguments));

        assertThat(outcome.exit()).as(outcome.output()).isZero();
        assertThat(containerd
                        .ctr(Cluster.CEILING, "--namespace", "default", "images", "ls", "-q")
                        .output())
                .contains(images);
    }
}
