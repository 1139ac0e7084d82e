package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.CEILING;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.Cluster.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;
import ringpull.inprocess.RingView;

/** A neighbour or the registry fails, and containerd's pull does not. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class NeighbourFaultsTest extends ClusterFixture {
    @Override
    Cluster make(Path directory) {
        return Cluster.plain(directory).withStandardTimeouts();
    }

    private SampleImage pushWithLayerOf(long bytes) throws IOException {
        return cluster.push(List.of(new Layer(bytes, Compression.GZIP), new Layer(2 * MIB, Compression.NONE)));
    }

    @Test
    void aNeighbourKilledInMidBlobLeavesTheRestToTheRegistry() throws IOException, InterruptedException {
        SampleImage image = pushWithLayerOf(48 * MIB);
        SampleImage.Blob layer = image.platforms().getFirst().layers().getFirst();
        // The first is slow to give: no machine has the whole layer from it before it is killed.
        List<NodeProcess> nodes = cluster.ring(
                2, name -> cluster.config(name).more(name.equals("n1") ? "[limits]\nupload = \"4 MiB\"" : ""));
        NodeProcess neighbour = nodes.getFirst();
        NodeProcess node = nodes.getLast();
        List<Containerd> containerds = cluster.containerds(nodes);
        containerds.getFirst().pull(IMAGE);
        Cluster.awaitHolder(node, neighbour, image.contentOf(image.platforms().getFirst()));

        Future<Programs.Outcome> pull = cluster.pulling(containerds.getLast(), IMAGE);
        // Only complete chunks outlast the neighbour, and several reads each have an incomplete one.
        try (RingView view = new RingView(node.socket())) {
            node.await("a part of the layer", CEILING, () -> view.presentBytes(layer.digest()) >= 3 * MIB);
        }
        neighbour.kill();
        assertThat(Cluster.fromPeers(node)).as("in mid-blob").isLessThan(layer.bytes());

        cluster.assertPulled(pull, containerds.getLast(), image);
        assertThat(Cluster.fromOrigin(node))
                .as("what the neighbour gave is not fetched again")
                .isBetween(1L, image.bytesOf(image.platforms().getFirst()) - 3 * MIB);
        assertThat(Cluster.fromOrigin(node) + Cluster.fromPeers(node))
                .isGreaterThanOrEqualTo(image.bytesOf(image.platforms().getFirst()));
    }

    @Test
    void aDeadRegistryIsNotMissedWhileTheRingHoldsTheImage() throws IOException, InterruptedException {
        SampleImage image = pushWithLayerOf(12 * MIB);
        NodeProcess old = cluster.start(cluster.config("n1"));
        cluster.containerd("c1", old.mirror(), Cluster.NOBODY).pull(IMAGE);
        cluster.registry().stop();

        NodeProcess fresh = cluster.start(cluster.config("n2").joining(old.control()));
        Cluster.awaitHolder(fresh, old, image.contentOf(image.platforms().getFirst()));
        Containerd byDigest =
                cluster.containerd("c2", fresh.mirror(), cluster.registry().url());
        byDigest.pull(Cluster.byDigest(image));
        Cluster.assertHas(byDigest, image);

        Containerd byTag =
                cluster.containerd("c3", old.mirror(), cluster.registry().url());
        byTag.pull(IMAGE);
        Cluster.assertHas(byTag, image);

        Programs.Outcome unresolved = byDigest.tryPull(IMAGE);
        assertThat(unresolved.exit())
                .as("without certificates a tag means what the registry answered this very node, and it never asked")
                .isNotZero();
    }

    @Test
    void aFlippedByteInANeighboursFileHarmsNobody() throws IOException, InterruptedException {
        SampleImage image = pushWithLayerOf(12 * MIB);
        SampleImage.Blob layer = image.platforms().getFirst().layers().getFirst();
        List<NodeProcess> nodes = cluster.ring(2);
        NodeProcess node = nodes.getLast();
        List<Containerd> containerds = cluster.containerds(nodes);
        containerds.getFirst().pull(IMAGE);
        Cluster.awaitHolder(
                node, nodes.getFirst(), image.contentOf(image.platforms().getFirst()));
        Cluster.flipByte(Cluster.storedFile(nodes.getFirst(), layer), 7 * MIB + 7);
        long asHomeOfSmallBlobs = Cluster.fromOrigin(node);

        containerds.getLast().pull(IMAGE);

        Cluster.assertHas(containerds.getLast(), image);
        assertThat(node.metric("ringpull_proof_failures_total", Map.of("source", "peer")))
                .isEqualTo(1);
        assertThat(Cluster.fromOrigin(node) - asHomeOfSmallBlobs).isEqualTo(layer.bytes());
        Cluster.awaitIdle(node);
        List<JsonNode> trace = trace(node, layer);
        assertThat(trace).anySatisfy(entry -> {
            assertThat(entry.path("event").asText()).isEqualTo("proof");
            assertThat(entry.path("source").asText()).isEqualTo(nodes.getFirst().name());
            assertThat(entry.path("detail").asText()).startsWith("failed");
        });
        assertThat(trace).anySatisfy(entry -> {
            assertThat(entry.path("event").asText()).isIn("origin", "swarm");
            assertThat(entry.path("bytes").asLong()).isEqualTo(layer.bytes());
        });
    }

    private List<JsonNode> trace(NodeProcess node, SampleImage.Blob blob) throws IOException, InterruptedException {
        String json = Cluster.ringpull(node, "trace", "--json", blob.digest().toString())
                .lines()
                .filter(line -> line.startsWith("{"))
                .findFirst()
                .orElseThrow();
        return StreamSupport.stream(
                        new ObjectMapper().readTree(json).path("entries").spliterator(), false)
                .toList();
    }
}
