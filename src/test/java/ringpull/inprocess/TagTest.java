package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;
import static ringpull.inprocess.NamesTest.assertEnds;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** Promoting, rolling back and listing the versions of published names, and the selection of their files. */
class TagTest extends LocalRingFixture {
    private static final String POLICY = "ring://acme/policy";
    private static final String CANARY = "ring://acme/canary";

    private int steps;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private Path step(int sizeBytes) throws IOException {
        Path folder = Files.createDirectory(temp.resolve("step" + ++steps));
        Files.write(
                folder.resolve("weights"), KnownBlob.random(steps, sizeBytes).bytes());
        return folder;
    }

    private String publish(LocalNode node, String name, int sizeBytes, String... more) throws IOException {
        Stream<String> command = Stream.of("add", step(sizeBytes).toString(), "--name", name, "--keep", "1", "--json");
        return node.ringpull(Stream.concat(command, Stream.of(more)).toArray(String[]::new))
                .json()
                .path("root")
                .asText();
    }

    private static String current(LocalNode node, String name) {
        return node.ringpull("pull", name, "--json").json().path("root").asText();
    }

    private static List<String> pinned(LocalNode node, String name) {
        return node.ringpull("ls", name, "--json")
                .json()
                .path("entries")
                .valueStream()
                .filter(entry -> entry.path("pinned_by").toString().contains("publisher"))
                .map(entry -> entry.path("version").asText())
                .toList();
    }

    @Test
    void aPromotedVersionOutlivesItsFirstNameAndItsPublisher() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        String first = publish(nodes.get(0), CANARY, MIB);

        JsonNode tagged = nodes.get(1)
                .ringpull("tag", CANARY, "acme/policy", "--copies", "3", "--json")
                .json();
        publish(nodes.get(0), CANARY, MIB);

        assertThat(tagged.path("root").asText()).isEqualTo(first);
        assertThat(tagged.path("copies")).hasSize(3);
        nodes.forEach(node -> assertThat(pinned(node, POLICY)).containsExactly(first));
        nodes.get(0).stop();
        nodes.get(1).stop();
        LocalNode late = ring.grow(1).getFirst();
        assertThat(current(late, POLICY)).isEqualTo(first);
    }

    @Test
    void followersSwitchBackAndEveryNodeListsTheHistory() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        String good = publish(nodes.get(0), POLICY, MIB, "--copies=1");
        String bad = publish(nodes.get(0), POLICY, MIB);
        String served = temp.resolve("served").toString();
        nodes.get(0).ringpull("pull", "--atomic", "--to", served, POLICY);
        Future<Ran> follower =
                ring.inBackground(() -> nodes.get(0).ringpull("pull", "--wait", "--atomic", "--to", served, POLICY));

        nodes.get(1).ringpull("tag", POLICY + "@" + good.substring(7, 19), "acme/policy");

        LocalRing.outcomeOf(follower);
        assertThat(Path.of(served, "weights")).hasSameBinaryContentAs(temp.resolve("step1/weights"));
        JsonNode listed = nodes.get(2).ringpull("ls", POLICY, "--json").json();
        assertThat(listed.path("entries")).isEmpty();
        assertThat(listed.path("versions"))
                .allMatch(version -> version.path("published").isTextual())
                .extracting(version -> version.path("version").asText() + " " + version.path("current") + " "
                        + version.path("publisher").asText())
                .containsExactly(
                        good + " true " + nodes.get(1).name(),
                        bad + " false " + nodes.get(0).name());
        assertThat(nodes.get(1).ringpull("ls", POLICY).out().lines().skip(1))
                .satisfiesExactly(
                        line -> assertThat(line).contains(good.substring(7, 19), "current, ", "pinned by publisher"),
                        line -> assertThat(line).contains(bad.substring(7, 19), "not on this node"));
        assertThat(nodes.get(2).run("ls", POLICY + "@" + good).exitCode()).isEqualTo(5);
    }

    @Test
    void aNameStaysIfItsSourceCannotBeHad() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode node = nodes.getFirst();
        String root = publish(node, POLICY, 100);
        String other = publish(node, CANARY, 100);
        KnownBlob file = KnownBlob.random(9, 100);
        node.add(file);

        assertThat(node.run("tag", "ring://unknown", "acme/policy").exitCode()).isEqualTo(5);
        assertThat(node.run("tag", POLICY + "@" + other, "acme/policy").exitCode())
                .isEqualTo(5);
        assertThat(node.run("tag", "hf://org/model", "acme/policy").exitCode()).isEqualTo(2);
        assertThat(node.run("tag", file.digest().toString(), "acme/policy").exitCode())
                .isEqualTo(2);
        assertThat(node.run("tag", CANARY, POLICY + "@" + other).exitCode()).isEqualTo(2);
        assertThat(node.run("tag", CANARY, "acme/policy", "--copies", "3").exitCode())
                .isOne();
        assertThat(current(nodes.getLast(), POLICY)).isEqualTo(root);

        nodes.getLast().ringpull("tag", other, "acme/policy");
        assertThat(current(node, POLICY)).isEqualTo(other);
    }

    @Test
    void aTagThatDoesNotFitBesideTheKeptVersionsNeedsALowerKeep() throws Exception {
        LocalNode trainer = ring.grow(1).getFirst();
        LocalNode small = ring.grow(1, config -> config.quota("5 MiB")).getFirst();
        for (int i = 0; i < 2; i++) {
            publish(trainer, CANARY, 2 * MIB, "--copies", "1");
            small.ringpull("tag", CANARY, "acme/policy");
        }
        String last = publish(trainer, CANARY, 2 * MIB);

        assertEnds(small.run("tag", CANARY, "acme/policy"), 1, "lower --keep", "ringpull rm");
        assertThat(pinned(small, POLICY)).hasSize(2);

        small.ringpull("tag", CANARY, "acme/policy", "--keep", "1");
        assertThat(pinned(small, POLICY)).containsExactly(last);
    }

    @Test
    void aFailedTagReleasesNoVersion() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.withStandard(Wait.NAME_HOLDERS));
        LocalNode trainer = ring.grow(1).getFirst();
        LocalNode small = ring.grow(1, config -> config.quota("5 MiB")).getFirst();
        small.ringpull("add", step(2 * MIB).toString(), "--name", POLICY, "--copies=1");
        small.ringpull("add", step(2 * MIB).toString(), "--name", POLICY);
        List<String> kept = pinned(small, POLICY);
        Path sharing = step(2 * MIB);
        Files.copy(temp.resolve("step1/weights"), sharing.resolve("more"));
        trainer.ringpull("add", sharing.toString(), "--name", "too-large", "--copies=1");
        publish(trainer, CANARY, 2 * MIB, "--copies=1");

        assertThat(small.run("tag", "too-large", POLICY).err()).contains("not enough space");
        assertThat(pinned(small, POLICY)).hasSize(2).isEqualTo(kept);

        small.ringpull("pause");
        assertThat(small.run("tag", CANARY, POLICY).err()).contains("paused");
        assertThat(pinned(small, POLICY)).isEqualTo(kept);
        small.ringpull("resume");

        small.ringpull("holders", CANARY);
        trainer.stop();
        assertThat(small.run("tag", CANARY, POLICY).err()).contains("a file of the version");
        assertThat(pinned(small, POLICY)).isEqualTo(kept);
    }

    @Test
    void aLoadersCommitNamesAVersion() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        String good = publish(nodes.getFirst(), POLICY, 100);
        publish(nodes.getFirst(), POLICY, 100);
        String commit = POLICY + "@" + good.substring(7, 47);

        assertThat(current(nodes.getLast(), commit)).isEqualTo(good);
        nodes.getLast().ringpull("pin", commit);
        nodes.getLast().ringpull("tag", commit, POLICY);

        assertThat(current(nodes.getFirst(), POLICY)).isEqualTo(good);
    }

    @Test
    void onlyLsTakesAPrefix() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        for (String name : List.of(POLICY, CANARY, "ring://acme2/policy")) {
            publish(nodes.getFirst(), name, 100);
        }

        for (LocalNode node : nodes) {
            assertThat(node.ringpull("ls", "ring://acme/").out())
                    .contains(POLICY, CANARY)
                    .doesNotContain("acme2");
        }
        assertThat(nodes.getLast()
                        .ringpull("ls", "--everywhere", "ring://acme/", "--json")
                        .json()
                        .path("entries"))
                .hasSize(2);
        assertThat(nodes.getFirst().run("ls", "ring://other/").exitCode()).isEqualTo(5);
        assertThat(nodes.getFirst().run("rm", "--force", "ring://acme/").exitCode())
                .isEqualTo(5);
        assertThat(pinned(nodes.getFirst(), POLICY)).hasSize(1);
    }

    @Test
    void addTakesOnlyTheSelectedFiles() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path folder = step(100);
        for (String path : List.of("optimizer.pt", "state/rank0", "sub/optimizer.pt")) {
            Files.createDirectories(folder.resolve(path).resolveSibling(""));
            Files.writeString(folder.resolve(path), path);
        }
        Files.createSymbolicLink(folder.resolve("optimizer.broken"), Path.of("nowhere"));
        Files.createSymbolicLink(folder.resolve("state/loop"), folder);
        Path to = temp.resolve("to");

        node.ringpull("add", folder.toString(), "--name", "x", "--exclude", "optimizer.*", "--exclude", "state/");
        node.ringpull("pull", "ring://x", "--to", to.toString());

        assertThat(to.toFile().list((_, name) -> !name.startsWith(".ringpull-")))
                .containsExactlyInAnyOrder("weights", "sub");
        assertThat(node.ringpull("add", folder.toString(), "--include", "*.pt", "--exclude", "s*", "--json")
                        .json()
                        .findValuesAsText("path"))
                .containsExactly("optimizer.pt");
        Ran none = node.run("add", folder.toString(), "--include", "model.*");
        assertThat(none.exitCode()).isOne();
        assertThat(none.err()).contains("the patterns select no file");
    }
}
