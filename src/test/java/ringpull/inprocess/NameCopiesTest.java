package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;
import static ringpull.inprocess.NamesTest.assertEnds;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.Await;
import ringpull.v1.PublishedVersion;

/** A published name keeps its copies, and a node that may have missed a publication gives no old version. */
@Slow
class NameCopiesTest extends LocalRingFixture {
    private static final String NAME = "ring://acme/policy";
    private static final String FILE = "/acme/policy/resolve/%s/weights";

    /** A whole absence outlasts every test. A witness that has seen neither a holder nor its absence waits for a tenth of it. */
    private static final Timeouts TIMEOUTS = Timeouts.STRETCHED
            .withStandard(Wait.NAME_CALL, Wait.SUSPICION_MIN)
            .with(Wait.NAME_ABSENCE, Duration.ofSeconds(140));

    @Override
    LocalRing make(Path directory) throws IOException {
        LocalRing made = LocalRing.withSecret(directory);
        made.useTimeouts(TIMEOUTS);
        return made;
    }

    private List<LocalNode> grow(int count) throws IOException, InterruptedException {
        return ring.grow(count, config -> config.more("[hub]\npublished = ['acme/*']"));
    }

    private Ran add(LocalNode node, int step, int sizeBytes, String... options) throws IOException {
        Path folder = Files.createDirectories(temp.resolve("step" + step));
        Files.write(folder.resolve("weights"), KnownBlob.random(step, sizeBytes).bytes());
        return node.ringpull(
                Stream.concat(Stream.of("add", folder.toString(), "--name", NAME, "--json"), Stream.of(options))
                        .toArray(String[]::new));
    }

    private String publish(LocalNode node, int step, String... options) throws IOException {
        return add(node, step, 100, options).json().path("root").asText();
    }

    private static List<String> pinned(LocalNode node) {
        return NamesTest.ls(node).stream()
                .filter(entry -> entry.path("pinned_by").toString().contains("publisher"))
                .map(entry -> entry.path("version").asText())
                .toList();
    }

    private List<LocalNode> holders(String root) {
        return ring.nodes().stream().filter(node -> pinned(node).contains(root)).toList();
    }

    private static void awaitProblem(LocalNode node, String text, boolean isListed) throws InterruptedException {
        Await.until(
                node + (isListed ? " to report " : " to withdraw ") + text,
                () -> node.run("status").out().contains(text) == isListed);
    }

    private static void forget(LocalNode caller, LocalNode absent) throws InterruptedException {
        Await.until(
                absent + " to be forgotten",
                () -> caller.run("members", "--forget", absent.name()).exitCode() == 0);
    }

    private static String load(LocalNode node, String revision) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = node.send("HEAD", FILE.formatted(revision));
        return response.headers()
                .firstValue("x-error-code")
                .map(code -> response.statusCode() + " " + code)
                .orElseGet(() ->
                        response.headers().firstValue("x-repo-commit").orElse(String.valueOf(response.statusCode())));
    }

    private static String commit(String root) {
        return root.substring(7, 47);
    }

    @Test
    void aLostCopyIsReportedAndReplacedWhenItsNodeIsForgotten() throws Exception {
        List<LocalNode> nodes = grow(3);
        LocalNode desk = nodes.getFirst();
        String root = publish(nodes.getLast(), 1);
        assertThat(holders(root)).hasSize(2);
        assertThat(desk.ringpull("ls", NAME).out()).contains("COPIES", "2 of 2");

        nodes.getLast().kill();
        awaitProblem(desk, "has 1 of 2", true);
        assertThat(desk.metric("ringpull_published_versions", Map.of("state", "copies_missing")))
                .isOne();
        JsonNode version = desk.ringpull("ls", NAME, "--json").json().at("/versions/0");
        assertThat(List.of(
                        version.path("copies").asInt(),
                        version.path("wanted_copies").asInt()))
                .containsExactly(1, 2);
        assertThat(holders(root)).hasSize(1);

        forget(desk, nodes.getLast());
        Await.until("the new copy", () -> holders(root).size() == 2);
        awaitProblem(desk, NAME, false);
    }

    @Test
    void aVersionWithoutACopyFailsLoadersAndIsAProblemUntilItIsGivenUp() throws Exception {
        ring.useTimeouts(TIMEOUTS.with(Wait.NAME_FOR_LOADER, Duration.ofSeconds(1)));
        List<LocalNode> nodes = grow(3);
        LocalNode server = nodes.getFirst();
        String root = publish(nodes.getLast(), 1, "--copies", "1");

        nodes.getLast().kill();
        awaitProblem(server, "no live node has a copy of " + NAME, true);
        assertThat(server.metric("ringpull_published_versions", Map.of("state", "lost")))
                .isOne();
        assertThat(load(server, "main")).isEqualTo("404 RevisionNotFound");

        forget(server, nodes.getLast());
        server.ringpull("unpin", "--everywhere", NAME + "@" + root);
        awaitProblem(server, NAME, false);
    }

    @Test
    void aNodeThatHasOnlyServedALoaderRestoresALostVersion() throws Exception {
        List<LocalNode> nodes = grow(3);
        LocalNode server = nodes.getFirst();
        String root = publish(nodes.getLast(), 1, "--copies", "1");
        assertThat(server.send("GET", FILE.formatted("main")).statusCode()).isEqualTo(200);
        server.awaitIdle();
        nodes.get(1).awaitHolder(server.name(), KnownBlob.random(1, 100).digest());
        assertThat(server.ringpull("ls", NAME).out()).doesNotContain("incomplete");

        nodes.getLast().kill();
        awaitProblem(server, "no live node has a copy", true);
        forget(server, nodes.getLast());

        Await.until("the new copy", () -> holders(root).size() == 1);
    }

    @Test
    void aDefaultCopyLeavesRoomAndIsAddedWhenALargerNodeJoins() throws Exception {
        ring.useTimeouts(TIMEOUTS.with(Wait.NAME_ABSENCE, Duration.ofSeconds(2)));
        LocalNode trainer = grow(1).getFirst();
        assertThat(add(trainer, 1, 100, "--keep", "1").err())
                .as("a ring of one")
                .isEmpty();
        LocalNode small = ring.grow(1, config -> config.quota("3 MiB")).getFirst();

        Ran added = add(trainer, 2, 2 * MIB);

        assertThat(added.err()).contains("the version has one copy", "half of its store");
        assertThat(added.json().path("copies")).hasSize(1);
        LocalNode large = grow(1).getFirst();
        Await.until(
                "the second copy",
                () -> pinned(large).contains(added.json().path("root").asText()));
        assertThat(pinned(small)).isEmpty();
    }

    @Test
    void aDefaultCopyThatStallsDoesNotHoldUpThePublication() throws Exception {
        ring.useTimeouts(TIMEOUTS.with(Wait.COPY_STALL, Duration.ZERO));
        ring.grow(1, config -> config.more("[limits]\ndownload = '1 MiB'"));

        assertThat(add(grow(1).getFirst(), 1, 16 * MIB).err()).contains("the version has one copy", "stalled");
    }

    @Test
    void noCommandOnOneNodeCutsTheCopiesOrTheKeptVersions() throws Exception {
        List<LocalNode> nodes = grow(2);
        List<String> roots = new ArrayList<>(List.of(publish(nodes.getFirst(), 0, "--keep", "10")));
        for (int step = 1; step < 5; step++) {
            roots.add(publish(nodes.get(step % 2), step));
        }
        LocalNode desk = grow(1).getFirst();

        desk.ringpull("tag", NAME + "@" + roots.get(3), NAME);
        assertEnds(nodes.getFirst().run("rm", NAME + "@" + roots.get(1)), 1, "keeps a copy on this node");
        assertThat(nodes.getFirst()
                        .ringpull("rm", "--everywhere", "--dry-run", NAME + "@" + roots.get(1))
                        .out())
                .contains("would remove " + NAME + "@" + roots.get(1));
        assertThat(nodes.getFirst().ringpull("unpin", NAME).err()).contains("keeps a copy on this node");
        assertEnds(nodes.getFirst().run("unpin", NAME), 1, "keeps a copy on this node");

        roots.forEach(root -> assertThat(holders(root)).hasSize(2));

        desk.ringpull("unpin", "--everywhere", NAME);
        roots.forEach(root -> assertThat(holders(root)).isEmpty());
        assertThat(load(desk, "main")).isEqualTo(commit(roots.get(3)));
        assertThat(holders(publish(desk, 6)))
                .as("the next version inherits nothing")
                .hasSize(2);
    }

    @Test
    void aRemovedNameIsWithdrawnAsAModelAndOnANodeThatReturns() throws Exception {
        List<LocalNode> nodes = grow(3);
        LocalNode trainer = nodes.getFirst();
        LocalNode server = nodes.get(1);
        String root = publish(trainer, 1, "--copies", "3");
        trainer.ringpull("tag", NAME, "acme/other", "--copies", "1");
        server.ringpull("pull", "hf://acme/policy");
        assertThat(load(server, commit(root))).isEqualTo(commit(root));
        nodes.getLast().stop();

        assertEnds(trainer.run("rm", "--everywhere", NAME), 1, nodes.getLast().name());

        assertThat(server.storedFile(KnownBlob.random(1, 100).digest())).doesNotExist();
        LocalNode back = ring.join(nodes.getLast().config());
        Await.until(
                "the release on the node that has returned", () -> pinned(back).isEmpty());
        assertThat(back.storedFile(Digest.parse(root)))
                .as("a record deletes no file")
                .exists();
        for (LocalNode node : ring.nodes()) {
            assertEnds(node.run("pull", NAME), 5, "was removed");
            assertThat(List.of(load(node, "main"), load(node, commit(root)))).containsOnly("404 RevisionNotFound");
        }
        server.ringpull("pull", "ring://acme/other");
        trainer.ringpull("tag", "acme/other", NAME);
        assertThat(load(server, commit(root))).isEqualTo(commit(root));
    }

    @Test
    void nodesThatWereDownRefuseUntilTheOthersAreForgottenUnlessTheNameIsPinned() throws Exception {
        List<LocalNode> nodes = grow(5);
        String old = publish(nodes.getFirst(), 1);
        nodes.get(1).ringpull("pin", NAME);
        nodes.get(0).kill();
        nodes.get(1).kill();
        publish(nodes.getLast(), 2);
        for (LocalNode node : nodes.subList(2, 5)) {
            node.kill();
        }

        LocalNode first = ring.start(nodes.get(0).config());
        LocalNode pinning = ring.join(nodes.get(1).config());

        assertEnds(first.run("pull", NAME), 1, "n3, n4, n5", "members --forget", NAME + "@" + old);
        assertThat(load(first, "main")).isEqualTo("404 RevisionNotFound");
        assertThat(load(first, commit(old))).isEqualTo(commit(old));
        awaitProblem(first, "this node refuses " + NAME, true);
        Ran pulled = pinning.ringpull("pull", NAME);
        assertThat(pulled.out() + pulled.err()).contains("there may be a newer version");

        // The roster no longer has them.
        ring.skip(Duration.ofHours(25));
        first.ringpull("members", "--forget", "n[3-5]");
        assertThat(load(first, "main")).isEqualTo(commit(old));
    }

    @Test
    void aNodeThatHasBeenAwayForADayGivesUpNoCopyForTheRing() throws Exception {
        List<LocalNode> nodes = grow(2);
        String root = publish(nodes.getFirst(), 1);
        for (LocalNode node : nodes) {
            node.kill();
        }
        ring.skip(Duration.ofHours(25));
        LocalNode away = ring.start(nodes.getFirst().config());

        assertEnds(away.run("unpin", NAME), 1, "keeps a copy on this node");
        away.ringpull("rm", "--force", NAME);

        LocalNode other = ring.join(nodes.getLast().config());
        assertThat(other.ringpull("ls", NAME).out()).contains(" of 2");
        assertThat(pinned(other)).containsExactly(root);
    }

    @Test
    void theSurvivorOfTwoAnswersWithAWarning() throws Exception {
        List<LocalNode> nodes = grow(2);
        String root = publish(nodes.getLast(), 1);
        nodes.getLast().kill();

        awaitProblem(nodes.getFirst(), "may give an old version of " + NAME, true);
        Ran pulled = nodes.getFirst().ringpull("pull", NAME);

        assertThat(pulled.out() + pulled.err()).contains("there may be a newer version");
        assertThat(load(nodes.getFirst(), "main")).isEqualTo(commit(root));
    }

    @Test
    void aNameFromBeforeTheUpdateReleasesNothingAndGetsItsHoldersKeep() throws Exception {
        LocalNode holder = grow(1).getFirst();
        List<String> roots = new ArrayList<>();
        for (int step = 0; step < 5; step++) {
            roots.add(publish(holder, step, "--keep", "5"));
        }
        holder.stop();
        try (Stream<Path> files = Files.list(holder.config().directory().resolve("state/published"))) {
            Path file = files.findAny().orElseThrow();
            PublishedVersion record = PublishedVersion.parseFrom(Files.readAllBytes(file));
            Files.write(
                    file,
                    PublishedVersion.newBuilder()
                            .setName(NAME)
                            .setStamp(record.getStamp())
                            .setRoot(record.getRoot())
                            .addAllEarlierRoots(record.getEarlierRootsList())
                            .build()
                            .toByteArray());
        }
        LocalNode updated = ring.join(holder.config());

        LocalNode trainer = grow(1).getFirst();
        Await.until(
                "the count of the copies",
                () -> trainer.ringpull("ls", NAME).out().contains(" of 2"));

        roots.add(publish(trainer, 5));

        assertThat(pinned(updated)).containsExactlyInAnyOrderElementsOf(roots.subList(1, 6));
    }
}
