package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;
import static ringpull.inprocess.NamesTest.assertEnds;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.transport.Await;

/** Pins that other nodes keep for a publisher, after {@code add --copies} and after a drain. */
@Slow
class AddCopiesTest extends LocalRingFixture {
    private static final String NAME = "ring://policy";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private static byte[] weights(int step) {
        return KnownBlob.random(step, MIB).bytes();
    }

    private Ran add(LocalNode node, int step, String... options) throws IOException {
        Path folder = Files.createDirectories(temp.resolve("step" + step));
        Files.write(folder.resolve("weights"), weights(step));
        return node.run(Stream.concat(Stream.of("add", folder.toString(), "--json"), Stream.of(options))
                .toArray(String[]::new));
    }

    private static String root(Ran added) {
        assertThat(added.exitCode()).as(added.err()).isZero();
        return added.json().path("root").asText();
    }

    private static List<String> pinned(LocalNode node, String owner) {
        return NamesTest.ls(node).stream()
                .filter(entry -> entry.path("pinned_by").toString().contains(owner))
                .map(entry -> entry.path("version").asText())
                .toList();
    }

    /** A client has its last byte before the blob is stored, and only a stored blob can be evicted. */
    private void cache(LocalNode node, KnownBlob blob) throws IOException, InterruptedException {
        node.pull(blob);
        ring.awaitHolder(node, blob);
    }

    private void assertResolvesTo(LocalNode node, int step) {
        Path to = temp.resolve("to-" + node);
        node.ringpull("pull", NAME, "--to", to.toString());
        assertThat(to.resolve("weights")).hasBinaryContent(weights(step));
    }

    @Test
    void theLastVersionsSurviveTheirPublisherAndOlderCopiesAreReleased() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        LocalNode trainer = nodes.getLast();
        root(add(trainer, 1, "--name", "policy", "--copies", "2", "--keep", "2"));
        String second = root(add(trainer, 2, "--name", "policy", "--copies", "2"));
        Ran third = add(trainer, 3, "--name", "policy", "--copies", "2");
        trainer.kill();

        List<String> holders =
                third.json().path("copies").valueStream().map(JsonNode::asText).toList();
        assertThat(holders).hasSize(2).startsWith(trainer.name());
        for (LocalNode node : ring.nodes()) {
            assertThat(pinned(node, "publisher"))
                    .hasSameElementsAs(holders.contains(node.name()) ? List.of(second, root(third)) : List.of());
        }
        assertResolvesTo(ring.node(holders.getLast()), 3);
    }

    @Test
    void theNameDoesNotMoveWithoutItsCopies() throws Exception {
        LocalNode small = ring.grow(1, config -> config.quota("1536 KiB")).getFirst();
        LocalNode trainer = ring.grow(1).getFirst();
        assertEnds(add(trainer, 1, "--name", "policy", "--copies", "3"), 1, "needs 2 other nodes, and 1 can");
        assertEnds(add(trainer, 1, "--name", "policy", "--copies", "2", "--keep", "0"), 2, "--keep 1 or more");
        assertEnds(add(trainer, 1, "--copies", "0"), 2, "between 1 and");
        String first = root(add(trainer, 1, "--name", "policy", "--copies", "2"));

        assertEnds(
                add(trainer, 2, "--name", "policy", "--copies", "2"),
                1,
                NAME + " was not changed",
                "n1: not enough space");

        assertThat(pinned(small, "publisher")).containsExactly(first);
        assertResolvesTo(trainer, 1);
    }

    @Test
    void aFullNodeGivesUpCachedBlobsForANewCopyButNoKeptOne() throws Exception {
        LocalNode small = ring.grow(1, config -> config.quota("2560 KiB")).getFirst();
        cache(small, ring.blob(2 * MIB));
        LocalNode trainer = ring.grow(1).getFirst();

        root(add(trainer, 11, "--name", "policy", "--copies", "2"));
        root(add(trainer, 12, "--name", "policy", "--copies", "2"));
        assertEnds(add(trainer, 13, "--name", "policy", "--copies", "2"), 1, "lower --keep");
        assertThat(pinned(small, "publisher")).hasSize(2);

        String third = root(add(trainer, 13, "--name", "policy", "--copies", "2", "--keep", "1"));

        assertThat(pinned(small, "publisher")).containsExactly(third);
    }

    @Test
    void aVersionThatCannotFitCostsNoOlderCopy() throws Exception {
        LocalNode small = ring.grow(1, config -> config.quota("2560 KiB")).getFirst();
        LocalNode trainer = ring.grow(1).getFirst();
        String first = root(add(trainer, 1, "--name", "policy", "--copies", "2"));
        String second = root(add(trainer, 2, "--name", "policy", "--copies", "2"));
        Files.write(Files.createDirectory(temp.resolve("step3")).resolve("more"), weights(4));

        assertEnds(add(trainer, 3, "--name", "policy", "--copies", "2"), 1, "not enough space");

        assertThat(pinned(small, "publisher")).containsExactlyInAnyOrder(first, second);
    }

    @Test
    void aDrainReportsTheVersionsThatDoNotFitAndGivesUpNoneThatItHasDelivered() throws Exception {
        LocalNode trainer = ring.grow(1).getFirst();
        for (int step = 11; step <= 13; step++) {
            root(add(trainer, step, "--name", "policy"));
        }
        LocalNode small = ring.grow(1, config -> config.quota("2560 KiB")).getFirst();
        cache(small, ring.blob(2 * MIB));

        Ran drained = trainer.run("drain", "--json");

        assertThat(drained.exitCode()).isEqualTo(1);
        assertThat(drained.json().path("unsaved_total").asInt()).isEqualTo(1);
        assertThat(pinned(small, "publisher")).hasSize(2);
    }

    @Test
    void aNodeThatTakesOverAsThePublisherKeepsAsManyVersions() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        root(add(nodes.getLast(), 1, "--name", "policy", "--copies", "2", "--keep", "1"));

        root(add(nodes.getFirst(), 2, "--name", "policy"));
        String third = root(add(nodes.getFirst(), 3, "--name", "policy"));

        assertThat(pinned(nodes.getFirst(), "publisher")).containsExactly(third);
    }

    @Test
    void filesWithoutANameArePinnedOnEachNode() throws Exception {
        List<LocalNode> nodes = ring.grow(2);

        String root = root(add(nodes.getFirst(), 1, "--copies", "2"));

        assertThat(nodes)
                .allSatisfy(node -> assertThat(pinned(node, "operator")).containsExactly(root));
    }

    @Test
    void aDrainHandsOverPublishedVersionsUntilLaterOnesReplaceThem() throws Exception {
        LocalNode trainer = ring.grow(1).getFirst();
        String first = root(add(trainer, 1, "--name", "policy", "--keep", "2"));
        String second = root(add(trainer, 2, "--name", "policy"));
        LocalNode staying = ring.grow(1).getFirst();

        trainer.ringpull("drain");
        trainer.stop();
        Await.until("the trainer to have left", () -> staying.view().membersAlive() == 1);

        assertThat(pinned(staying, "publisher")).containsExactlyInAnyOrder(first, second);
        assertThat(pinned(staying, "operator")).isEmpty();
        assertResolvesTo(staying, 2);

        String third = root(add(ring.grow(1).getFirst(), 3, "--name", "policy"));
        assertThat(pinned(staying, "publisher")).containsExactlyInAnyOrder(second, third);
    }
}
