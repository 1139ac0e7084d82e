package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;

/** The versions that a publisher keeps when the next one fails, and how many it keeps. */
class KeptVersionsTest extends LocalRingFixture {
    private static final String NAME = "ring://policy";

    private int steps;

    /** A checkpoint that shares no file with another. */
    private Path step(int shards, int shardBytes) throws IOException {
        Path folder = Files.createDirectory(temp.resolve("step" + ++steps));
        for (int shard = 0; shard < shards; shard++) {
            Files.write(
                    folder.resolve("shard" + shard),
                    KnownBlob.random(100 * steps + shard, shardBytes).bytes());
        }
        return folder;
    }

    private static Ran add(LocalNode node, Path folder, String... more) {
        return node.run(Stream.concat(Stream.of("add", folder.toString(), "--name", NAME), Stream.of(more))
                .toArray(String[]::new));
    }

    private void publish(LocalNode node, String... more) throws IOException {
        assertThat(add(node, step(1, 100), more).exitCode()).isZero();
    }

    private static List<String> pinned(LocalNode node) {
        return node.ringpull("ls", NAME, "--json")
                .json()
                .path("entries")
                .valueStream()
                .filter(entry -> entry.path("pinned_by").toString().contains("publisher"))
                .map(entry -> entry.path("version").asText())
                .toList();
    }

    private void assertResolvesTo(LocalNode node, Path folder) {
        Path to = temp.resolve("pulled");
        node.ringpull("pull", NAME, "--to", to.toString());
        assertThat(to.toFile().list((_, name) -> !name.startsWith(".ringpull-")))
                .containsExactlyInAnyOrder(folder.toFile().list());
        assertThat(to.resolve("shard0")).hasSameBinaryContentAs(folder.resolve("shard0"));
    }

    @Test
    void aVersionThatDoesNotFitBesideTheCurrentOneIsRefused() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("6 MiB")).getFirst();
        Path current = step(4, MIB);
        assertThat(add(node, current).exitCode()).isZero();

        Path next = step(4, MIB);
        Ran atOnce = add(node, next);
        Path small = step(8, MIB / 2); // small files are not sampled
        Ran halfway = add(node, small);

        assertThat(atOnce.exitCode()).isOne();
        assertThat(atOnce.out()).as("no file was read").isEmpty();
        assertThat(atOnce.err()).contains("raise [store] quota", "ringpull rm", "lower --keep");
        assertThat(halfway.exitCode()).isOne();
        assertThat(halfway.err()).contains("ringpull rm", "lower --keep");
        assertThat(pinned(node)).hasSize(1);
        assertResolvesTo(node, current);

        assertThat(add(node, current).exitCode()).as("unchanged files").isZero();
        node.ringpull("unpin", NAME);
        assertThat(add(node, next).exitCode()).isZero();
    }

    @Test
    void noKeptVersionGivesWayUntilALowerKeepSaysSo() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("5 MiB")).getFirst();
        assertThat(add(node, step(4, MIB / 2)).exitCode()).isZero();
        assertThat(add(node, step(4, MIB / 2)).exitCode()).isZero();
        List<String> kept = pinned(node);
        Path third = step(4, MIB / 2);

        assertThat(add(node, third).exitCode()).isOne();
        assertThat(pinned(node)).hasSize(2).isEqualTo(kept);

        assertThat(add(node, third, "--keep", "1").exitCode()).isZero();
        assertResolvesTo(node, third);
    }

    @Test
    void theCurrentVersionStaysPinnedIfTheNextPinCannotBeWritten() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path current = step(1, 100);
        assertThat(add(node, current, "--keep", "1").exitCode()).isZero();
        List<String> before = pinned(node);
        Path pins = node.storedFile(KnownBlob.random(1, 1).digest())
                .resolve("../../../pins")
                .normalize();
        Files.createDirectories(pins.resolve("next/obstacle"));

        assertThat(add(node, step(1, 100), "--keep", "1").exitCode()).isOne();

        assertThat(pinned(node)).hasSize(1).isEqualTo(before);
        assertResolvesTo(node, current);
    }

    @Test
    void aPlainAddFailsIfItsNameCannotBeWritten() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path names = node.storedFile(KnownBlob.random(1, 1).digest())
                .resolve("../../../names")
                .normalize();
        Files.createDirectories(names.resolve("next/obstacle"));

        assertThat(node.run("add", step(1, 100).toString()).exitCode()).isOne();
    }

    @Test
    void keepIsRememberedAcrossCommandsAndRestarts() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        publish(node, "--keep", "4");
        for (int i = 0; i < 3; i++) {
            publish(node);
        }
        node.stop();
        node = ring.join(node.config());
        publish(node);
        assertThat(pinned(node)).hasSize(4);

        publish(node, "--keep", "3");
        publish(node);
        assertThat(pinned(node)).hasSize(3);

        publish(node, "--keep", "0");
        publish(node);
        assertThat(pinned(node)).isEmpty();
    }
}
