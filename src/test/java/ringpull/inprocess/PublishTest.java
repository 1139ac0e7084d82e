package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.delta.Checkpoints;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.Await;

/** Folders under a name in the ring, from the command line. */
class PublishTest extends LocalRingFixture {
    private static final String NAME = "ring://team/policy";
    private static final String WEIGHTS = "model.safetensors";

    private final Random random = new Random(1);
    private byte[] tensor = Checkpoints.random(random, 2 * MIB + 7);
    private byte[] weights = {};
    private int steps;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    /** The folder of the next training step. Its header is longer than the last one's. */
    private Path step() throws IOException {
        tensor = Checkpoints.step(random, tensor);
        weights = Checkpoints.safetensors("x".repeat(++steps), Map.of("w", tensor));
        Path folder = Files.createDirectory(temp.resolve("step" + steps));
        Files.write(folder.resolve(WEIGHTS), weights);
        Files.writeString(folder.resolve("config.json"), "{\"layers\":1}");
        return folder;
    }

    private static JsonNode publish(LocalNode node, Path folder, String... more) {
        return node.ringpull(Stream.concat(
                                Stream.of("add", folder.toString(), "--name", "team/policy", "--copies=1", "--json"),
                                Stream.of(more))
                        .toArray(String[]::new))
                .json();
    }

    private static JsonNode pull(LocalNode node, Path folder, String... more) {
        return node.ringpull(
                        Stream.concat(Stream.of("pull", NAME, "--to", folder.toString(), "--json"), Stream.of(more))
                                .toArray(String[]::new))
                .json();
    }

    private static List<String> versions(LocalNode node, String owner) {
        return node.ringpull("ls", NAME, "--json")
                .json()
                .path("entries")
                .valueStream()
                .filter(entry -> entry.path("pinned_by").toString().contains(owner))
                .map(entry -> entry.path("version").asText())
                .toList();
    }

    @Test
    void nodesWithThePreviousVersionGetADeltaAndOthersTheWholeFile() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        Path folder = temp.resolve("served");
        assertThat(nodes.get(1).run("pull", NAME).exitCode()).isEqualTo(5);
        Future<JsonNode> first = ring.inBackground(() -> pull(nodes.get(1), folder, "--wait"));
        Path one = step();
        Files.writeString(Files.createDirectory(one.resolve("old")).resolve("gone"), "only in the first");
        String base = publish(nodes.get(0), one).path("root").asText();
        assertThat(LocalRing.outcomeOf(first).path("root").asText()).isEqualTo(base);
        Files.writeString(folder.resolve("notes"), "the user's");
        long before = nodes.get(1).fromPeers();

        Future<JsonNode> waiting = ring.inBackground(() -> pull(nodes.get(1), folder, "--wait"));
        JsonNode added = publish(nodes.get(0), step());
        JsonNode pulled = LocalRing.outcomeOf(waiting);

        assertThat(added.path("base").asText()).isEqualTo(base);
        assertThat(added.at("/files/1/delta_bytes").asLong())
                .isBetween(1L, MIB / 10L)
                .isEqualTo(added.path("moved_bytes").asLong());
        assertThat(pulled.path("root")).isEqualTo(added.path("root"));
        assertThat(pulled.path("bytes_reused").asLong())
                .isEqualTo(weights.length - added.path("moved_bytes").asLong());
        assertThat(nodes.get(1).fromPeers() - before).isLessThan(MIB / 10);
        assertThat(folder.resolve(WEIGHTS)).hasBinaryContent(weights);
        assertThat(folder.toFile().list((_, name) -> !name.endsWith(".state")))
                .containsExactlyInAnyOrder(WEIGHTS, "config.json", "notes");

        assertThat(pull(nodes.get(2), temp.resolve("new")).path("bytes_reused").asLong())
                .isZero();
        assertThat(temp.resolve("new").resolve(WEIGHTS)).hasBinaryContent(weights);
        nodes.get(2)
                .ringpull("pull", NAME + "@" + base, "--to", temp.resolve("new").toString());
        assertThat(temp.resolve("new").resolve(WEIGHTS)).hasSameBinaryContentAs(one.resolve(WEIGHTS));

        assertThat(nodes.get(2).run("pull", "ring://other@" + base).exitCode()).isEqualTo(5);

        // Another node takes the folder over, and a file becomes a folder.
        Path three = step();
        Files.delete(three.resolve("config.json"));
        Files.writeString(Files.createDirectory(three.resolve("config.json")).resolve("part"), "{}");
        publish(nodes.get(0), three);
        pull(nodes.get(0), folder);
        assertThat(folder.resolve("config.json/part")).hasContent("{}");
        publish(nodes.get(0), step());
        pull(nodes.get(0), folder, "--wait");
        assertThat(folder.resolve("config.json")).isRegularFile();
        assertThat(folder.resolve(WEIGHTS)).hasBinaryContent(weights);

        Files.writeString(folder.resolve(WEIGHTS), "edited");
        assertThat(nodes.get(1).run("pull", NAME, "--to", folder.toString()).exitCode())
                .isEqualTo(1);
        assertThat(folder.resolve(WEIGHTS)).hasContent("edited");
    }

    @Test
    void aCopyTravelsAsADelta() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        nodes.getFirst().ringpull("add", step().toString(), "--name", NAME);
        long before = nodes.getLast().fromPeers();

        nodes.getFirst().ringpull("add", step().toString(), "--name", NAME);

        assertThat(nodes.getLast().storedFile(Digest.of(weights))).hasBinaryContent(weights);
        assertThat(nodes.getLast().fromPeers() - before).isLessThan(MIB / 10);
    }

    @Test
    void anUpdateChangesNothingIfAFileOfTheUserIsInTheWay() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path folder = temp.resolve("served");
        Path one = step();
        Files.writeString(one.resolve("removed"), "1");
        publish(node, one);
        pull(node, folder);
        Path two = step();
        Files.writeString(Files.createDirectory(two.resolve("added")).resolve("file"), "2");
        publish(node, two);

        for (String mine : List.of("config.json", "added")) {
            Files.writeString(folder.resolve(mine), "the user's");
            String[] before = folder.toFile().list((_, name) -> !name.endsWith(".state"));
            Ran refused = node.run("pull", NAME, "--to", folder.toString());

            assertThat(refused.exitCode()).isOne();
            assertThat(refused.err())
                    .contains("was changed: " + mine + " exists")
                    .doesNotContain("mix");
            assertThat(folder.toFile().list((_, name) -> !name.endsWith(".state")))
                    .containsExactlyInAnyOrder(before);
            assertThat(folder.resolve(WEIGHTS)).hasSameBinaryContentAs(one.resolve(WEIGHTS));
            Files.delete(folder.resolve(mine));
        }
        pull(node, folder, "--wait"); // the folder still has the first version, so this does not wait
        assertThat(folder.toFile().list((_, name) -> !name.endsWith(".state")))
                .containsExactlyInAnyOrder(WEIGHTS, "config.json", "added");

        Path three = step();
        Files.writeString(three.resolve("lost"), "3");
        publish(node, three);
        Files.delete(node.storedFile(Digest.of(Files.readAllBytes(three.resolve("lost")))));
        Ran stopped = node.run("pull", NAME, "--to", folder.toString());
        assertThat(stopped.exitCode()).isOne();
        assertThat(stopped.err()).contains("may now be a mix of two versions");
    }

    @Test
    void aWaitingPullSaysThatTheDaemonHasStopped() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        StringWriter err = new StringWriter();
        Future<Ran> waiting = ring.inBackground(() -> Ran.against(node.socket(), err, "pull", NAME, "--wait"));
        Await.until("the wait", () -> err.toString().contains("waiting for"));

        node.stop();

        assertThat(LocalRing.outcomeOf(waiting).err())
                .containsPattern("the daemon (has stopped|is stopping)|no daemon")
                .doesNotContain("RST_STREAM");
    }

    @Test
    void aRestartedNodeThatHasNotFoundItsRingServesOnlyWhatItPins() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path first = step();
        String exact =
                NAME + "@" + publish(nodes.getFirst(), first).path("root").asText();
        pull(nodes.getLast(), temp.resolve("to"));
        for (LocalNode node : nodes) {
            node.kill();
        }

        ring.useTimeouts(Timeouts.STRETCHED.withStandard(Wait.NAME_CALL));
        // The first has no seed and waits to be called. The seed of the second does not answer.
        List<LocalNode> alone = List.of(
                ring.start(nodes.getFirst().config()),
                ring.start(nodes.getLast().config()));

        List<Ran> pulled = ring.atOnce(alone, node -> node.run("pull", NAME));
        assertThat(pulled).extracting(Ran::exitCode).containsExactly(1, 1);
        assertThat(pulled.getLast().err()).contains("have not answered (n1)", exact);
        alone.getLast().ringpull("pin", exact);
        Ran pinned = alone.getLast().ringpull("pull", NAME);
        assertThat(pinned.out() + pinned.err()).contains("there may be a newer version");
        assertThat(ring.atOnce(
                        alone,
                        node -> node.run("add", first.toString(), "--name", "other")
                                .exitCode()))
                .containsExactly(3, 3);
    }

    @Test
    void theLatestVersionWinsAndOutlivesItsPublisher() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        Map<LocalNode, Path> folders = Map.of(nodes.get(0), step(), nodes.get(1), step());
        List<JsonNode> added = ring.atOnce(
                nodes.subList(0, 2),
                node -> publish(node, Objects.requireNonNull(folders.get(node))).path("root"));
        Set<JsonNode> seen = new HashSet<>(ring.atOnce(
                nodes, node -> pull(node, temp.resolve("at-" + node)).path("root")));
        assertThat(seen).hasSize(1).isSubsetOf(added);

        nodes.get(0).stop();
        JsonNode latest = publish(nodes.get(2), step());
        assertThat(latest.path("moved_bytes").asLong()).isLessThan(MIB / 4);
        pull(nodes.get(1), temp.resolve("kept"));
        nodes.get(2).stop();
        LocalNode back = ring.join(nodes.get(0).config());
        back.awaitHolder(nodes.get(1).name(), Digest.parse(latest.path("root").asText()));

        assertThat(pull(back, temp.resolve("back")).path("root")).isEqualTo(latest.path("root"));
        assertThat(temp.resolve("back").resolve(WEIGHTS)).hasBinaryContent(weights);
    }

    @Test
    void thePublisherKeepsItsLastVersions() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("9 MiB")).getFirst();
        List<String> roots = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            roots.addFirst(publish(node, step()).path("root").asText());
        }
        assertThat(versions(node, "publisher")).isEqualTo(roots.subList(0, 3));
        assertThat(node.storedFile(
                        Digest.of(Files.readAllBytes(temp.resolve("step1").resolve(WEIGHTS)))))
                .doesNotExist();
        node.stop();
        node = ring.join(node.config());

        roots.addFirst(publish(node, step(), "--keep", "9").path("root").asText());
        assertThat(versions(node, "publisher")).isEqualTo(roots.subList(0, 4));

        node.ringpull("unpin", NAME + "@" + roots.get(1));
        assertThat(versions(node, "publisher")).hasSize(3).doesNotContain(roots.get(1));
        node.ringpull("rm", NAME);
        assertThat(node.storedFile(Digest.of(weights))).doesNotExist();
        assertThat(node.run("ls", "--json").json().path("entries")).isEmpty();
    }

    @Test
    void unchangedFilesNeedNoSpaceAndOldVersionsGoBeforeOtherLastCopies() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("17 MiB")).getFirst();
        KnownBlob lastCopy = KnownBlob.random(9, MIB);
        node.add(lastCopy);
        for (int i = 0; i < 6; i++) {
            Path folder = step();
            for (int shard = 0; shard < 7; shard++) {
                Files.write(
                        folder.resolve("frozen" + shard),
                        KnownBlob.random(shard, MIB).bytes());
            }
            publish(node, folder, "--keep", "2");
        }

        assertThat(versions(node, "publisher")).hasSize(2);
        assertThat(node.storedFile(lastCopy.digest())).exists();
    }

    @Test
    void prefetchPinAndBaseTakeNames() throws Exception {
        LocalNode trainer = ring.grow(1).getFirst();
        Path start = step();
        trainer.ringpull("add", start.toString(), "--name", "start");
        Digest first = Digest.of(weights);
        LocalNode node = ring.grow(1, config -> config.more("[prefetch]\nmodels = ['ring://start']"))
                .getFirst();
        Await.until("the prefetch", () -> Files.exists(node.storedFile(first)));

        Path next = step();
        assertThat(trainer.run("add", next.toString(), "--name", "x", "--base", "unknown")
                        .exitCode())
                .isEqualTo(5);
        assertThat(trainer.run("add", next.toString(), "--name", "no spaces").exitCode())
                .isEqualTo(2);
        assertThat(trainer.run("add", next.toString(), "--base", "start").exitCode())
                .isEqualTo(2);
        assertThat(trainer.run("pull", "--wait", "debian").exitCode()).isEqualTo(2);
        assertThat(trainer.storedFile(Digest.of(weights))).doesNotExist();
        String root =
                publish(trainer, next, "--base", "ring://start").path("root").asText();
        node.ringpull("pin", NAME);

        assertThat(versions(node, "operator")).containsExactly(root);
        assertThat(node.ringpull("trace", NAME).out()).contains("reused");
        assertThat(node.ringpull("ls", "ring://start").out()).contains("prefetch");
        assertThat(node.ringpull("ls", "--json").json().path("entries")).hasSize(2);
    }
}
