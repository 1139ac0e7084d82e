package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeProcess;

/** Daemons that do not run for a while, as on a paused or overloaded machine, stay in their swarm. */
@LongRun
class SuspendedSwarmTest {
    /** Longer than the swarm's stall timeout. */
    private static final Duration SUSPENSION = Duration.ofSeconds(21);

    @Test
    void aSuspensionIsNotAStallOfTheSwarm(@TempDir Path directory) throws Exception {
        try (BlobRing ring = new BlobRing(directory);
                NodeProcess first = NodeProcess.start(ring.config("n1").quota("90 %"));
                NodeProcess second =
                        NodeProcess.start(ring.config("n2").quota("90 %").joining(first.control()))) {
            List<NodeProcess> nodes = List.of(first, second);
            Cluster.awaitAllEligible(nodes);
            byte[] blob = ring.blob(1, 32 * MIB);
            Digest digest = Digest.of(blob);
            ring.registry.valve().holdAfter(8 * MIB);
            for (NodeProcess node : nodes) {
                var _ = ring.pulling(node, blob); // this request may time out, but the download continues
            }
            Cluster.await(
                    "the registry to hold its answers",
                    () -> ring.registry.valve().sentBytes() >= 8 * MIB);

            for (NodeProcess node : nodes) {
                Cluster.signal(node, "STOP");
            }
            Thread.sleep(SUSPENSION);
            int requests = ring.registry.requests(digest).size();
            for (NodeProcess node : nodes) {
                Cluster.signal(node, "CONT");
            }
            Cluster.await("a new request", () -> ring.registry.requests(digest).size() > requests);
            ring.registry.valve().open();

            for (NodeProcess node : nodes) {
                Cluster.await("the blob", () -> ring.get(node, blob, true).statusCode() == 200);
                assertThat(ring.pull(node, blob, true)).isEqualTo(blob);
                assertThat(Cluster.ringpull(node, "trace", digest.toString())).doesNotContain("delivered no data");
            }
            assertThat(ring.registry.valve().sentBytes()).isLessThan(2L * blob.length);
        }
    }
}
