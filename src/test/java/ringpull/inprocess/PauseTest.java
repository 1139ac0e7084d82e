package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cluster.ring.Restriction;
import ringpull.transport.Await;

/** Nodes that are paused or under pressure. */
@Slow
class PauseTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private void awaitMarked(String state, int count) throws Exception {
        for (LocalNode node : ring.nodes()) {
            Await.until(
                    node + " to know " + count + " nodes as " + state,
                    () -> node.ringpull("members")
                                    .out()
                                    .lines()
                                    .filter(line -> line.contains("(" + state + ")"))
                                    .count()
                            == count);
        }
    }

    private KnownBlob heldBy(LocalNode... holders) throws Exception {
        KnownBlob blob = ring.blob(8 * MIB);
        for (LocalNode holder : holders) {
            holder.add(blob);
            ring.awaitHolder(holder, blob);
        }
        return blob;
    }

    @Test
    void aPausedNodeIsReadOnlyIfNothingElseHasTheBlob() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        LocalNode paused = nodes.getFirst();
        LocalNode reader = nodes.getLast();
        KnownBlob alsoElsewhere = heldBy(paused, nodes.get(1));
        KnownBlob atOrigin = heldBy(paused);
        KnownBlob inOutage = heldBy(paused);
        KnownBlob added = heldBy(paused);
        KnownBlob afterwards = heldBy(paused);
        assertEnds(paused.run("pause"), 0, "until ringpull resume");
        awaitMarked("paused", 1);

        reader.pull(alsoElsewhere);
        assertThat(reader.fromOrigin()).isZero();
        reader.pull(atOrigin);
        KnownBlob together = ring.blob(8 * MIB);
        ring.atOnce(nodes, node -> node.pull(together));
        assertThat(paused.toPeers()).isZero();

        ring.registry().stop();
        ring.whileTimePasses(() -> reader.pull(inOutage));
        reader.ringpull("pull", added.digest().toString());
        ring.registry().restart();

        assertEnds(paused.run("resume"), 0, "again");
        awaitMarked("paused", 0);
        reader.pull(afterwards);
        assertThat(ring.registry().requests(afterwards.digest())).isEmpty();
    }

    @Test
    void aNodeUnderPressureIsSparedOnlyIfAnotherHolderIsIdle() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        LocalNode pressed = nodes.getFirst();
        LocalNode reader = nodes.getLast();
        KnownBlob shared = heldBy(pressed, nodes.get(1));
        KnownBlob single = heldBy(pressed);
        pressed.ring().set(Restriction.PRESSURE, true);
        awaitMarked("pressure", 1);

        reader.pull(shared);
        assertThat(pressed.toPeers()).isZero();
        reader.pull(single);
        assertThat(reader.fromOrigin()).isZero();
    }

    @Test
    void aCordonedHolderThatIsKilledDoesNotHideOneUnderPressure() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        LocalNode leaving = nodes.get(1);
        LocalNode reader = nodes.getLast();
        KnownBlob blob = heldBy(nodes.getFirst(), leaving);
        nodes.getFirst().ring().set(Restriction.PRESSURE, true);
        leaving.ring().set(Restriction.CORDONED, true);
        awaitMarked("pressure", 1);
        awaitMarked("cordoned", 1);

        leaving.kill();

        reader.pull(blob);
        assertThat(reader.fromOrigin()).isZero();
    }

    @Test
    void aPauseOutlastsARestartAndHoldsPrefetchButNoClient() throws Exception {
        KnownBlob layer = ring.blob(MIB);
        ring.image("v1", List.of(ring.blob(20), layer));
        LocalNode first = ring.grow(1).getFirst();
        assertEnds(first.run("pause", "--for", "soon"), 2, "--for");
        assertEnds(first.run("pause", "--for", "0s"), 2, "--for");
        assertThat(first.ringpull("pause", "--for", "1h", "--json")
                        .json()
                        .path("until")
                        .asText())
                .endsWith("Z");
        first.stop();

        LocalNode node = ring.join(first.config().more("[prefetch]\nimages = ['" + APP + ":v1']"));

        Await.until("prefetch to wait", () -> node.run("status").out().contains("it waits while this node is paused"));
        assertEnds(node.run("status"), 3, "this node is paused until");
        assertThat(node.metric("ringpull_restrained", Map.of("reason", "paused")))
                .isEqualTo(1);
        node.pull(ring.blob(MIB));
        assertThat(node.storedFile(layer.digest())).doesNotExist();
        node.ringpull("pause", "--for", "1s");
        Await.until("the prefetch", () -> Files.exists(node.storedFile(layer.digest())));
    }
}
