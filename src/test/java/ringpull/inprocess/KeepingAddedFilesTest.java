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
import ringpull.core.blob.Digest;

/** Added files may exist nowhere else, so neither eviction nor {@code rm} takes them by accident. */
class KeepingAddedFilesTest extends LocalRingFixture {
    private static final String POLICY = "ring://policy";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private String file(int step) throws IOException {
        return Files.write(
                        temp.resolve("step" + step),
                        KnownBlob.random(step, 2 * MIB).bytes())
                .toString();
    }

    private String add(LocalNode node, int step, String... options) throws IOException {
        return node.ringpull(Stream.concat(Stream.of("add", file(step), "--json"), Stream.of(options))
                        .toArray(String[]::new))
                .json()
                .path("root")
                .asText();
    }

    private static List<String> pinned(LocalNode node) {
        return NamesTest.ls(node).stream()
                .filter(entry -> !entry.path("pinned_by").isEmpty())
                .map(entry -> entry.path("version").asText())
                .toList();
    }

    private static void assertRefused(Ran ran, String why) {
        assertThat(ran.exitCode()).as(ran.toString()).isOne();
        assertThat(ran.err()).contains(why);
    }

    @Test
    void addedFilesOutlastPullsAndARestartUntilRm() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("5 MiB")).getFirst();
        String kept = add(node, 1);
        add(node, 2, "--no-pin");
        node.stop();
        node = ring.join(node.config());

        for (int i = 0; i < 4; i++) {
            node.pull(ring.blob(2 * MIB));
        }

        assertThat(pinned(node)).containsExactly(kept);
        assertThat(node.storedFile(KnownBlob.random(1, 2 * MIB).digest())).exists();
        assertThat(node.storedFile(KnownBlob.random(2, 2 * MIB).digest())).doesNotExist();
        add(node, 3);
        assertRefused(node.run("add", file(4)), "ringpull rm");
        node.ringpull("rm", file(1));
        add(node, 4);
        node.ringpull("unpin", file(3));
        assertThat(pinned(node)).hasSize(1);
    }

    @Test
    void onlyAnExplicitPinNeedsForceEvenAfterADrain() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode leaving = nodes.getFirst();
        String byDefault = add(leaving, 1);
        String byOption = add(leaving, 2, "--pin");
        String byCommand = add(leaving, 3);
        leaving.ringpull("pin", file(3));

        leaving.ringpull("drain");

        for (LocalNode node : nodes) {
            assertThat(pinned(node)).containsExactlyInAnyOrder(byDefault, byOption, byCommand);
            node.ringpull("rm", byDefault);
            assertRefused(node.run("rm", byOption), "is pinned");
            assertRefused(node.run("rm", byCommand), "is pinned");
        }
    }

    @Test
    void noPinContradictsTheOptionsThatPin() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        for (String option : List.of("--pin", "--copies=1", "--name=policy")) {
            assertThat(node.run("add", file(1), "--no-pin", option).exitCode()).isEqualTo(2);
        }
    }

    @Test
    void theCurrentVersionOfANameIsRemovedOnlyWithForceOrWithTheName() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode trainer = nodes.getFirst();
        LocalNode server = nodes.getLast();
        String old = add(trainer, 1, "--name=policy");
        server.ringpull("pull", POLICY);
        add(trainer, 2);
        String current = add(trainer, 2, "--name=policy");

        trainer.ringpull("rm", "--everywhere", POLICY + "@" + old);
        trainer.ringpull("rm", "--everywhere", file(2));
        for (String typed : List.of(POLICY + "@" + current, POLICY + "@" + current.substring(7, 19), current)) {
            assertRefused(server.run("rm", "--everywhere", typed), "is the current version of " + POLICY);
        }

        server.ringpull("pull", POLICY);
        assertRefused(server.run("rm", current), "is the current version of " + POLICY);
        server.ringpull("rm", "--force", current);
        trainer.ringpull("rm", "--everywhere", POLICY, current);
        for (LocalNode node : nodes) {
            assertThat(node.storedFile(Digest.parse(current))).doesNotExist();
        }
    }

    @Test
    void aDigestThatOneNameRefusesStaysUnderAllNames() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        String shared = add(node, 1, "--name=policy");
        node.ringpull("tag", POLICY, "canary");
        String unrelated = add(node, 3);
        String later = add(node, 2, "--name=policy");

        assertRefused(node.run("rm", shared, unrelated), "is the current version of ring://canary");
        assertThat(pinned(node)).containsExactlyInAnyOrder(shared, shared, later);

        assertRefused(node.run("rm", shared, POLICY), "is the current version of ring://canary");
        assertThat(pinned(node)).containsExactly(shared);
    }
}
