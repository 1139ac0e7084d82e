package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.Cluster.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/** {@code ringpull pull --into containerd}: containers start from the image when nobody can be asked any more. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class ImportTest extends ClusterFixture {
    private SampleImage image;
    private NodeProcess node;

    @BeforeEach
    void start() throws IOException, InterruptedException {
        image = cluster.push(List.of(new Layer(24 * MIB, Compression.GZIP), new Layer(2 * MIB, Compression.NONE)));
        node = cluster.start(cluster.config("n1"));
    }

    @Test
    void row28KubeletFindsTheImageWithoutARequest() throws IOException, InterruptedException {
        Containerd containerd = cluster.containerd("c1", Cluster.NOBODY, Cluster.NOBODY, true);

        Programs.Outcome outcome = pull(containerd, "--into", "containerd");
        node.close();

        assertThat(outcome.exit()).as(outcome.output()).isZero();
        assertThat(outcome.output()).contains("containerd has " + IMAGE);
        Cluster.assertHas(containerd, image);
        String id = image.platforms().getFirst().config().digest().toString();
        try (CriClient cri = new CriClient(containerd.socket())) {
            for (String name : List.of(IMAGE.toString(), Cluster.byDigest(image).toString(), id)) {
                Cluster.await(
                        "kubelet's service to know " + name,
                        () -> cri.idOf(name).equals(id));
            }
        }
        assertStarts(containerd, "k8s.io", IMAGE.toString());
        assertThat(ctr(containerd, "k8s.io", "leases", "ls", "-q")).doesNotContain("ringpull");
    }

    @Test
    @LongRun
    void whatIsThereIsNotWrittenAgain() throws IOException, InterruptedException {
        Containerd containerd = cluster.containerd("c1", node.mirror(), Cluster.NOBODY);
        containerd.pull(IMAGE);

        JsonNode same = json(pull(containerd, "--into", "containerd:default", "--json"));
        assertThat(same.path("blobs").asInt()).isEqualTo(5);
        assertThat(same.path("blobs_written").asInt()).isZero();

        JsonNode other = json(pull(containerd, "--into", "containerd:other", "--json"));
        assertThat(other.path("names").path(0).asText()).isEqualTo(IMAGE.toString());
        node.close();
        assertStarts(containerd, "other", IMAGE.toString());
    }

    /** kubelet's service has a name for each image that it knows, which the old one must not keep. */
    @Test
    @LongRun
    void aTagThatHasMovedMeansTheNewImageAndKeepsItsLabels() throws IOException, InterruptedException {
        Containerd containerd = cluster.containerd("c1", Cluster.NOBODY, Cluster.NOBODY, true);
        pull(containerd, "--into", "containerd");
        ctr(containerd, "k8s.io", "images", "label", IMAGE.toString(), "io.cri-containerd.pinned=pinned", "team=a");
        SampleImage second = cluster.pushAnother(2, List.of(new Layer(MIB, Compression.GZIP)));

        Programs.Outcome outcome = pull(containerd, "--into", "containerd");

        assertThat(outcome.exit()).as(outcome.output()).isZero();
        String id = second.platforms().getFirst().config().digest().toString();
        try (CriClient cri = new CriClient(containerd.socket())) {
            Cluster.await(
                    "the tag to mean the new image",
                    () -> cri.idOf(IMAGE.toString()).equals(id));
            Cluster.await("the new image's id", () -> cri.idOf(id).equals(id));
        }
        assertThat(ctr(containerd, "k8s.io", "images", "ls", "name==" + IMAGE))
                .contains("io.cri-containerd.pinned=pinned", "team=a");
        Cluster.await(
                "the record of the new image's ID",
                () -> ctr(containerd, "k8s.io", "images", "ls", "-q").contains(id));
    }

    @Test
    @LongRun
    void whoIsInterruptedLeavesNothingAndWhoIsKilledFinishesLater() throws IOException, InterruptedException {
        SampleImage large = cluster.pushAnother(2, List.of(new Layer(256 * MIB, Compression.NONE)));
        Cluster.ringpull(node, "pull", IMAGE.toString());
        Containerd containerd = cluster.containerd("c1", Cluster.NOBODY, Cluster.NOBODY);

        Process interrupted = begun(containerd, containerd.socket());
        interrupted.destroy();
        interrupted.waitFor();
        assertThat(interrupted.exitValue()).isNotZero();
        Cluster.await(
                "containerd to have nothing",
                () -> containerd.verifiedContent().isEmpty() && Cluster.unfinishedBytes(containerd) == 0);

        Path stalling = temp.resolve("s.sock");
        try (StallingRelay _ = new StallingRelay(stalling, containerd.socket(), 8 * MIB)) {
            begun(containerd, stalling).destroyForcibly().waitFor();
        }
        assertThat(Cluster.unfinishedBytes(containerd)).isPositive();

        Programs.Outcome outcome = pull(containerd, "--into", "containerd:default");
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        Cluster.assertHas(containerd, large);
        assertThat(Cluster.unfinishedBytes(containerd)).isZero();
    }

    /** A command that has written a part of the first layer. The config, which comes before, is also unfinished for a moment. */
    private Process begun(Containerd containerd, Path address) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command(address, "--into", "containerd:default"))
                .redirectErrorStream(true)
                .redirectOutput(temp.resolve("begun.out").toFile())
                .start();
        Cluster.await("a part of a layer", () -> Cluster.unfinishedBytes(containerd) > MIB);
        return process;
    }

    private Programs.Outcome pull(Containerd containerd, String... options) throws IOException, InterruptedException {
        Path output = Files.createTempFile(temp, "pull", ".out");
        return Programs.run(output, Cluster.CEILING, command(containerd.socket(), options));
    }

    private List<String> command(Path address, String... options) throws IOException {
        List<String> arguments = new ArrayList<>(List.of("pull", IMAGE.toString()));
        arguments.addAll(List.of("--socket", node.socket().toString()));
        arguments.addAll(List.of("--address", address.toString()));
        arguments.addAll(List.of(options));
        return NodeProcess.command(arguments);
    }

    private static JsonNode json(Programs.Outcome outcome) throws IOException {
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        String json = outcome.output()
                .lines()
                .filter(line -> line.startsWith("{"))
                .findFirst()
                .orElseThrow();
        return new ObjectMapper().readTree(json).path("containerd");
    }

    /** All that is done for a container before its first process runs: containerd unpacks the image. */
    private static void assertStarts(Containerd containerd, String namespace, String image)
            throws IOException, InterruptedException {
        ctr(containerd, namespace, "containers", "create", "--snapshotter", "native", image, "box");
        assertThat(ctr(containerd, namespace, "containers", "ls")).contains(image);
    }

    private static String ctr(Containerd containerd, String namespace, String... arguments)
            throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(List.of("--namespace", namespace));
        all.addAll(List.of(arguments));
        Programs.Outcome outcome = containerd.ctr(Cluster.CEILING, all.toArray(String[]::new));
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }
}
