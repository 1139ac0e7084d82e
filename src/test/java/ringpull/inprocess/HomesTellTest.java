package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.transport.Await;

/** The home of a manifest or a small blob asks the registry once, and answers all members that want it. Each member checks the tag. */
class HomesTellTest extends LocalRingFixture {
    private static final int NODES = 4;

    private List<LocalNode> nodes;

    @BeforeEach
    void start() throws IOException, InterruptedException {
        nodes = ring.grow(NODES);
        // The first request of a daemon is slow, and a member does not wait long for a home.
        ring.atOnce(nodes, node -> node.resolve("none"));
    }

    /** The registry answers only when all members are waiting for it. */
    private List<Integer> resolveTogether(String tag) throws IOException, InterruptedException {
        ring.registry().valve().holdAnswers();
        List<Future<Integer>> statuses =
                ring.begin(nodes, node -> node.resolve(tag).statusCode());
        for (LocalNode node : nodes) {
            Await.until("a node to wait for the tag", () -> node.metric("ringpull_tags_waiting", Map.of()) == 1);
        }
        ring.registry().valve().open();
        return LocalRing.outcomesOf(statuses);
    }

    @Test
    void whatAllAskForTogetherIsDownloadedOnce() throws Exception {
        KnownBlob config = ring.blob(300);
        KnownBlob manifest = ring.image("v1", List.of(config, ring.blob(2_000)));

        assertThat(resolveTogether("v1")).containsOnly(200);
        for (KnownBlob blob : List.of(manifest, config)) {
            assertThat(ring.atOnce(nodes, node -> node.get(blob).body())).containsOnly(blob.bytes());
        }

        assertThat(ring.registry().requests("v1")).hasSize(NODES);
        assertDownloadedOnce(List.of(manifest, config));
    }

    /** The other requests are HEADs: checks of the manifest, and one that finds out whether the puller has to log in. */
    private void assertDownloadedOnce(List<KnownBlob> blobs) {
        List<BlobRegistry.Request> requests = blobs.stream()
                .flatMap(blob -> ring.registry().requests(blob.digest()).stream())
                .toList();
        assertThat(requests)
                .filteredOn(request -> request.method().equals("GET"))
                .hasSameSizeAs(blobs)
                .doesNotHaveDuplicates();
        assertThat(requests).hasSizeLessThanOrEqualTo(blobs.size() + NODES + 1);
    }

    @Test
    void eachMemberAsksAboutAMissingTag() throws Exception {
        assertThat(resolveTogether("missing")).containsOnly(404);

        assertThat(ring.registry().requests("missing"))
                .as("with HEAD, and then with GET: some registries answer 404 to every HEAD")
                .hasSize(2 * NODES);
    }

    @Test
    void smallBlobsComeWholeFromTheirHomes() throws Exception {
        List<KnownBlob> blobs =
                Stream.generate(() -> ring.blob(30_000)).limit(12).toList();
        KnownBlob manifest = ring.image("v1", blobs);
        ring.atOnce(nodes, node -> node.pull(manifest));
        double before = inlineBytes();

        for (KnownBlob blob : blobs) {
            ring.atOnce(nodes, node -> node.pull(blob));
        }

        assertDownloadedOnce(blobs);
        // A member that asks a moment later may find a holder, and reads from that.
        assertThat(inlineBytes() - before).as("bytes in the answers of homes").isPositive();
    }

    private double inlineBytes() throws IOException, InterruptedException {
        double bytes = 0;
        for (LocalNode node : nodes) {
            bytes += node.metric("ringpull_transport_received_bytes_total", Map.of("transport", "inline"));
        }
        return bytes;
    }
}
