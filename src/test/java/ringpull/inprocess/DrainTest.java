package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.ls;
import static ringpull.inprocess.NamesTest.names;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Future;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.api.client.ControlClient;
import ringpull.api.control.TestImages;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.v1.ResolveRequest;

/** {@code ringpull drain} and {@code ringpull resume}. */
@Slow
class DrainTest extends LocalRingFixture {
    private static final int MIB = LocalRing.MIB;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @Test
    void anotherNodeGetsLastCopiesPinsAndPrivateBlobsAndTheNodeRestsUntilItResumes() throws Exception {
        byte[] weights = TestImages.bytes(2 * MIB, 1);
        try (ModelHub hub = new ModelHub().with("a.bin", weights)) {
            hub.gate();
            List<LocalNode> nodes = ring.grow(2, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']"));
            LocalNode leaving = nodes.getLast();
            LocalNode staying = nodes.getFirst();
            List<KnownBlob> parts = List.of(ring.blob(20), ring.blob(2 * MIB));
            NamesTest.pullAsClient(leaving, "v1", ring.image("v1", parts), parts);
            KnownBlob unnamed = ring.blob(MIB);
            leaving.pull(unnamed);
            Path file = Files.write(temp.resolve("added"), TestImages.bytes(MIB, 2));
            leaving.ringpull("add", "--pin", file.toString());
            leaving.send("GET", "/hf/" + ModelHub.MODEL + "/resolve/main/a.bin", "Authorization", ModelHub.TOKEN);
            leaving.awaitIdle();
            ring.registry().stop();

            JsonNode drained = leaving.ringpull("drain", "--json").json();

            assertThat(drained.path("safe_bytes").asLong())
                    .isEqualTo(drained.path("total_bytes").asLong())
                    .isGreaterThan(6L * MIB);
            assertThat(ls(staying))
                    .allMatch(entry -> entry.path("present_bytes").equals(entry.path("size_bytes")))
                    .map(entry -> entry.path("name").asText() + entry.path("pinned_by") + entry.path("private"))
                    .containsExactly(
                            file + "[\"operator\"]false", "hf://" + ModelHub.MODEL + "[]true", APP + ":v1[]false");
            assertThat(staying.storedFile(unnamed.digest())).hasBinaryContent(unnamed.bytes());
            assertThat(staying.storedFile(Digest.of(weights))).doesNotExist();
            staying.awaitEligible(1);
            Await.until(
                    "the drained node is no holder",
                    () -> !staying.view().holders(unnamed.digest()).contains(leaving.name()));
            assertEnds(leaving.run("status"), 3, "this node is drained");
            leaving.pull(unnamed);

            leaving.ringpull("resume");
            ring.awaitSettled();
            ring.awaitHolder(leaving, unnamed);
        }
    }

    @Test
    void modelsAndTagsStillResolveInAnOutageAfterTheirOnlyNodeIsGone() throws Exception {
        try (ModelHub hub =
                new ModelHub().with("a.bin", TestImages.bytes(MIB, 1)).with("b.json", new byte[] {'1'})) {
            UnaryOperator<NodeConfig> withHub = config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']");
            LocalNode leaving = ring.grow(1, withHub).getFirst();
            leaving.ringpull("pull", "hf://" + ModelHub.MODEL);
            KnownBlob manifest = ring.image("v1", List.of(ring.blob(20), ring.blob(MIB)));
            leaving.ringpull("pull", APP + ":v1");
            LocalNode staying = ring.grow(1, withHub).getFirst();

            leaving.ringpull("drain");
            leaving.stop();
            hub.stop();
            ring.registry().stop();
            staying.stop();
            LocalNode restarted = ring.start(staying.config().joining());

            restarted.ringpull(
                    "pull",
                    "hf://" + ModelHub.MODEL,
                    "--to",
                    temp.resolve("model").toString());
            assertThat(temp.resolve("model/b.json")).hasContent("1");
            assertThat(restarted.resolve("v1").body()).isEqualTo(manifest.bytes());
        }
    }

    @Test
    void twoNodesThatDrainTogetherDoNotRelyOnEachOther() throws Exception {
        List<LocalNode> leaving = ring.grow(2);
        KnownBlob blob = ring.blob(MIB);
        for (LocalNode node : leaving) {
            node.pull(blob);
            ring.awaitHolder(node, blob);
        }
        LocalNode staying = ring.grow(1).getFirst();

        List<Integer> exitCodes = ring.atOnce(leaving, node -> node.run("drain").exitCode());

        assertThat(exitCodes).contains(0);
        assertThat(staying.storedFile(blob.digest())).hasBinaryContent(blob.bytes());
    }

    @Test
    void whatDoesNotFitIsReportedAndTheStateSurvivesARestart() throws Exception {
        LocalNode small = ring.grow(1, config -> config.quota("3 MiB")).getFirst();
        KnownBlob lastCopy = ring.blob(2 * MIB);
        small.add(lastCopy);
        LocalNode leaving = ring.grow(1).getFirst();
        Path file = Files.write(temp.resolve("added"), TestImages.bytes(2 * MIB, 7));
        leaving.ringpull("add", "--pin", file.toString());

        assertEnds(leaving.run("drain", "--timeout", "soon"), 2, "--timeout takes");
        assertEnds(
                leaving.run("drain"),
                1,
                "drain failed: ",
                "not saved: " + file + " (2.0 MiB): n1: its store has no space");
        assertThat(small.storedFile(lastCopy.digest())).exists();
        assertThat(names(small)).doesNotContain(file.toString());

        leaving.stop();
        LocalNode again = ring.start(leaving.config());
        assertEnds(again.run("status"), 3, "this node is drained");
        assertEnds(again.run("resume"), 0, "works for other nodes again");
        ring.awaitSettled();
    }

    @Test
    void inAFullRingAddedFilesDisplaceOnlyTheCacheAndTheRestOfTheCacheStaysBehind() throws Exception {
        LocalNode full = ring.grow(1, config -> config.quota("5 MiB")).getFirst();
        KnownBlob oldest = KnownBlob.random(100, 2 * MIB);
        full.add(oldest);
        full.pull(ring.blob(2 * MIB));
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob added = KnownBlob.random(101, 2 * MIB);
        leaving.add(added);
        leaving.pull(ring.blob(2 * MIB));

        Ran drain = leaving.run("drain", "--json");

        assertEnds(drain, 0, "2.0 MiB of the cache stay behind: n1: its store has no space");
        assertThat(drain.json().path("left_bytes").asLong()).isEqualTo(2L * MIB);
        assertThat(full.storedFile(added.digest())).exists();
        assertThat(full.storedFile(oldest.digest())).exists();
    }

    /** The blob looks replaceable, but the added file cannot be pulled without it. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anAddedFileKeepsABlobThatIsAlsoCachedOrInAnOldVersion(boolean isCached) throws Exception {
        LocalNode full = ring.grow(1, config -> config.quota("3 MiB")).getFirst();
        KnownBlob shared = ring.blob(2 * MIB);
        LocalNode leaving = ring.grow(1).getFirst();
        if (isCached) {
            ring.awaitHolder(full, full.pull(shared));
            leaving.add(shared);
            leaving.ringpull("drain");
            leaving.ringpull("resume");
        } else {
            full.add(shared);
            for (byte[] step : List.of(shared.bytes(), new byte[1], new byte[2])) {
                full.ringpull(
                        "add",
                        "--name=policy",
                        "--keep=1",
                        Files.write(temp.resolve("step"), step).toString());
            }
        }
        leaving.ringpull(
                "add",
                "--pin",
                Files.write(
                                temp.resolve("other"),
                                KnownBlob.random(101, 2 * MIB).bytes())
                        .toString());

        assertEnds(leaving.run("drain"), 1, "not saved: " + temp.resolve("other"));
        assertThat(full.storedFile(shared.digest())).exists();
    }

    /** A member that has only cached a blob of an added file may evict it for the rest of the handover. */
    @Test
    void anAddedFileIsConfirmedByTheMemberThatHasAllOfIt() throws Exception {
        List<LocalNode> staying = ring.grow(2, config -> config.quota("3 MiB")).stream()
                .sorted(Comparator.comparing(node -> node.ring().self().id()))
                .toList();
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob shared = staying.getFirst().pull(ring.blob(2 * MIB));
        staying.getLast().add(shared);
        ring.awaitHolder(staying.getFirst(), shared);
        ring.awaitHolder(staying.getLast(), shared);
        // Announcements arrive in order, so the file's list is known after this blob.
        ring.awaitHolder(staying.getLast(), staying.getLast().pull(ring.blob(MIB / 2)));
        leaving.add(shared);
        KnownBlob cached = leaving.pull(ring.blob(2 * MIB));

        leaving.ringpull("drain");

        assertThat(staying.getFirst().storedFile(cached.digest())).exists();
        assertThat(staying.getLast().storedFile(shared.digest())).exists();
    }

    /** No member has the name, and the second one lacks a file, so the first one must confirm the large blob. */
    @Test
    void aCachedCopyOfAnAddedFileIsNotEvictedForTheRestOfTheHandover() throws Exception {
        List<LocalNode> staying = ring.grow(2, config -> config.quota("3 MiB")).stream()
                .sorted(Comparator.comparing(node -> node.ring().self().id()))
                .toList();
        LocalNode first = staying.getFirst();
        LocalNode second = staying.getLast();
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob large = ring.blob(2 * MIB);
        KnownBlob small = ring.blob(MIB / 4);
        Path folder = Files.createDirectory(temp.resolve("added"));
        Files.write(folder.resolve("large"), large.bytes());
        Files.write(folder.resolve("small"), small.bytes());
        ring.awaitHolder(first, first.pull(large));
        ring.awaitHolder(first, first.pull(small));
        ring.awaitHolder(second, second.pull(large));
        String root = leaving.ringpull("add", "--no-pin", "--json", folder.toString())
                .json()
                .path("root")
                .asText();
        KnownBlob list = KnownBlob.blob(
                Files.readAllBytes(leaving.storedFile(Digest.tryParse(root).orElseThrow())));
        ring.awaitHolder(leaving, list);
        try (ControlClient client = ControlClient.open(second.socket())) {
            var _ = client.resolve(
                    ResolveRequest.newBuilder().setName(root).build(), _ -> {}); // downloads only the list
        }
        ring.awaitHolder(second, list);
        KnownBlob config = KnownBlob.blob(new byte[] {'{', '}'});
        ring.awaitHolder(leaving, config);
        ring.awaitHolder(first, first.pull(config));
        KnownBlob cached = leaving.pull(ring.blob(2 * MIB));
        ring.awaitHolder(leaving, cached);
        second.ringpull("pause");

        assertEnds(leaving.run("drain"), 0, "of the cache stay behind");

        assertThat(names(first)).as("no record protects the blob").isEmpty();
        assertThat(first.storedFile(large.digest())).exists();
        assertThat(first.storedFile(cached.digest())).doesNotExist();
    }

    @Test
    void aTimeoutDuringTheCacheDoesNotFailTheDrain() throws Exception {
        LocalNode leaving = ring.grow(1).getFirst();
        leaving.pull(ring.blob(SlowNode.BLOB_BYTES));
        SlowNode.join(ring);

        assertEnds(leaving.run("drain", "--timeout", "1s"), 0, "of the cache stay behind: the timeout has passed");
    }

    @Test
    @LongRun
    void theTimeoutEndsASlowHandover() throws Exception {
        ring.grow(1, config -> config.more("[limits]\ndownload = '1 MiB'"));
        LocalNode leaving = ring.grow(1).getFirst();
        leaving.ringpull(
                "add",
                Files.write(temp.resolve("added"), TestImages.bytes(32 * MIB, 1))
                        .toString());

        assertEnds(leaving.run("drain", "--timeout", "1s"), 1, "the timeout has passed");
    }

    @Test
    void aPathIsRemovedEverywhereOnlyAsTheFilesThatItStandsForHere() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path file = temp.resolve("checkpoint");
        for (int i = 0; i < 2; i++) {
            Files.write(file, TestImages.bytes(MIB, i));
            nodes.get(i).ringpull("add", file.toString());
        }

        nodes.getFirst().ringpull("rm", "--everywhere", file.toString());

        assertThat(NamesTest.names(nodes.getLast())).containsExactly(file.toString());
        assertEnds(nodes.getFirst().run("rm", "--everywhere", file.toString()), 5, "checkpoint");
    }

    @Test
    void aReceiverMakesSpaceWithBlobsThatAnotherNodeHolds() throws Exception {
        LocalNode small = ring.grow(1, config -> config.quota("5 MiB")).getFirst();
        LocalNode paused = ring.grow(1).getFirst();
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob lastCopy = ring.blob(MIB);
        KnownBlob replicated = ring.blob(3 * MIB);
        KnownBlob handed = ring.blob(2 * MIB);
        small.pull(lastCopy);
        small.pull(replicated);
        paused.pull(replicated);
        leaving.pull(handed);
        ring.awaitHolder(paused, replicated);
        ring.awaitHolder(leaving, handed);
        paused.ringpull("pause");

        leaving.ringpull("drain");

        assertThat(small.storedFile(handed.digest())).exists();
        assertThat(small.storedFile(lastCopy.digest())).exists();
        assertThat(paused.storedFile(handed.digest())).doesNotExist();
    }

    @Test
    void whatIsPublishedAddedOrPinnedDuringADrainIsHandedOverToo() throws Exception {
        LocalNode leaving = ring.grow(1).getFirst();
        Path early = Files.writeString(temp.resolve("early"), "early");
        leaving.ringpull("add", "--no-pin", early.toString());
        KnownBlob cached = leaving.pull(ring.blob(SlowNode.BLOB_BYTES));
        SlowNode staying = SlowNode.join(ring);
        Future<Ran> drain = ring.inBackground(() -> leaving.run("drain"));
        staying.awaitDownload();

        Path late = Files.writeString(temp.resolve("late"), "late");
        leaving.ringpull("add", "--no-pin", late.toString());
        leaving.ringpull(
                "add",
                "--name",
                "policy",
                "--copies=1", // a second copy would wait until the drain has ended
                Files.writeString(temp.resolve("step"), "step").toString());
        leaving.ringpull("pin", early.toString());
        staying.speedUp();

        assertEnds(LocalRing.outcomeOf(drain), 0, "drained: ");
        assertThat(ls(staying.node()))
                .map(entry -> entry.path("name").asText() + entry.path("pinned_by"))
                .containsExactly(early + "[\"operator\"]", late + "[]", "ring://policy[\"publisher\"]");
        assertThat(staying.node().storedFile(cached.digest())).exists();
    }

    @Test
    void aPinnedCopyThatIsLostDuringADrainIsReported() throws Exception {
        LocalNode leaving = ring.grow(1).getFirst();
        String file = Files.writeString(temp.resolve("pinned"), "pinned").toString();
        leaving.ringpull("add", "--pin", file);
        leaving.pull(ring.blob(SlowNode.BLOB_BYTES));
        SlowNode staying = SlowNode.join(ring);
        Future<Ran> drain = ring.inBackground(() -> leaving.run("drain"));
        staying.awaitDownload();

        staying.node().ringpull("rm", "--force", file);
        staying.speedUp();

        assertEnds(LocalRing.outcomeOf(drain), 1, "not saved: " + file);
    }

    /** Removes the records of all names, as their limit does. */
    private void forgetNames(LocalNode node) throws IOException {
        try (Stream<Path> files = Files.list(node.config().directory().resolve("state/names"))) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
        }
    }

    @Test
    void aCheckpointDoesNotWaitForARunningTransferOfTheCache() throws Exception {
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob cached = leaving.pull(ring.blob(SlowNode.BLOB_BYTES));
        SlowNode staying = SlowNode.join(ring);
        // The slow node already has the bytes, which would otherwise queue at its rate limit.
        String step = Files.writeString(temp.resolve("step"), "step").toString();
        staying.node().ringpull("add", "--no-pin", step);
        Future<Ran> drain = ring.inBackground(() -> leaving.run("drain"));
        staying.awaitDownload();

        leaving.ringpull("add", "--pin", step);

        Await.until(
                "it is handed over", () -> staying.node().ringpull("ls").out().contains("pinned"));
        assertThat(staying.node().storedFile(cached.digest())).doesNotExist();
        staying.speedUp();
        assertEnds(LocalRing.outcomeOf(drain), 0, "drained: ");
        assertThat(ls(staying.node(), "--unnamed"))
                .singleElement()
                .matches(blob -> blob.path("has_origin").asBoolean());
    }

    @Test
    void addedFilesAreNotPostponedForLaterOnes() throws Exception {
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob first = KnownBlob.random(7, SlowNode.BLOB_BYTES);
        Path file = Files.write(temp.resolve("first"), first.bytes());
        leaving.ringpull("add", file.toString());
        SlowNode staying = SlowNode.join(ring);
        Future<Ran> drain = ring.inBackground(() -> leaving.run("drain", "--timeout", "8s"));
        staying.awaitDownload();

        leaving.ringpull(
                "add", Files.writeString(temp.resolve("later"), "later").toString());

        Ran ended = LocalRing.outcomeOf(drain);
        assertEnds(ended, 1, "not saved: " + file);
        assertEnds(ended, 1, "content that was added meanwhile");
    }

    @Test
    void anAddedBlobThatHasLostItsNameIsNotListedAsHavingAnOrigin() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        node.ringpull(
                "add",
                "--no-pin",
                Files.writeString(temp.resolve("only"), "only").toString());
        assertThat(ls(node)).hasSize(1);
        forgetNames(node);
        KnownBlob cached = node.pull(ring.blob(LocalRing.MIB));
        node.awaitIdle();

        assertThat(ls(node, "--unnamed"))
                .hasSizeGreaterThan(1)
                .filteredOn(blob -> blob.path("has_origin").asBoolean())
                .map(blob -> blob.path("version").asText())
                .containsExactly(cached.digest().toString());
    }

    @Test
    void aCopyThatArrivedWithoutItsOriginGetsItInTheHandover() throws Exception {
        LocalNode leaving = ring.grow(1).getFirst();
        KnownBlob blob = leaving.pull(ring.blob(LocalRing.MIB));
        LocalNode staying = ring.join(ring.config("staying"));
        ring.awaitHolder(leaving, blob);
        staying.ringpull("pull", blob.digest().toString());
        ring.awaitIdle();

        leaving.ringpull("drain");

        assertThat(ls(staying, "--unnamed"))
                .singleElement()
                .matches(copy -> copy.path("has_origin").asBoolean());
    }
}
