package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.ls;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.api.control.TestImages;
import ringpull.cli.Ran;
import ringpull.cluster.ring.Restriction;
import ringpull.core.text.ProblemType;
import ringpull.demo.NodeConfig;
import ringpull.host.kubernetes.TestApiServer;
import ringpull.node.EmbeddedDaemon;
import ringpull.transport.Await;

/** The handover of a node that Kubernetes cordons. */
@Slow
class CordonTest extends LocalRingFixture {
    private static final String PUBLISHED = "ring://policy";

    private TestApiServer api;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @BeforeEach
    void startApi() throws IOException {
        api = new TestApiServer(temp.resolve("account"));
    }

    @AfterEach
    void stopApi() {
        api.close();
    }

    private List<LocalNode> watching(String... names) throws Exception {
        List<LocalNode> nodes = new ArrayList<>();
        for (String name : names) {
            api.cordon(name, false);
            NodeConfig config = ring.seeded(ring.config(name));
            EmbeddedDaemon.setEnvironment(config.directory(), api.environment(name));
            long watches = api.requests("watch");
            nodes.add(ring.start(config));
            Await.until(name + " watches its Node", () -> api.requests("watch") > watches);
        }
        ring.awaitSettled();
        return nodes;
    }

    private String add(LocalNode node, String name, String... options) throws IOException {
        Path file = Files.write(temp.resolve(name), TestImages.bytes(100_000, name.hashCode()));
        List<String> command = new ArrayList<>(List.of("add", file.toString()));
        command.addAll(List.of(options));
        node.ringpull(command.toArray(String[]::new));
        return file.toString();
    }

    private static List<String> pinned(LocalNode node) {
        return ls(node).stream()
                .filter(entry -> !entry.path("pinned_by").isEmpty())
                .map(entry -> entry.path("name").asText())
                .toList();
    }

    private static void awaitPinned(LocalNode node, String... names) throws InterruptedException {
        Await.until(
                () -> node + " has other pins than " + pinned(node),
                () -> pinned(node).equals(List.of(names)));
    }

    private static int readiness(LocalNode node) throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            URI uri = URI.create("http://" + node.address("metrics") + "/readyz");
            return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.discarding())
                    .statusCode();
        }
    }

    @Test
    void aNodeStaysReadyWhenItsOnlyPeerHasLeft() throws Exception {
        List<LocalNode> nodes = watching("seed", "survivor");
        LocalNode survivor = nodes.getLast();
        assertThat(readiness(survivor)).isEqualTo(200);

        nodes.getFirst().stop();

        Await.until(
                "the seed is missed",
                () -> survivor.ring().members().stream()
                        .anyMatch(member -> member.problemType() == ProblemType.SEED_UNREACHABLE));
        assertThat(readiness(survivor)).isEqualTo(200);
    }

    @Test
    void aPoolHandsOverToTheNodeThatStaysAndEachUncordonReleasesItsOwnPins() throws Exception {
        List<LocalNode> nodes = watching("a", "b", "staying");
        LocalNode a = nodes.get(0);
        LocalNode b = nodes.get(1);
        LocalNode staying = nodes.get(2);
        String both = add(a, "both", "--pin");
        add(b, "both", "--pin");
        String own = add(a, "own", "--pin");
        add(staying, "own", "--pin");
        add(a, "version", "--name", "policy", "--copies=1");
        KnownBlob cached = ring.blob(LocalRing.MIB);
        a.pull(cached);
        a.awaitIdle();

        api.taint("b", "karpenter.sh/disrupted");
        Await.until("b sees its taint", () -> b.ring().has(Restriction.CORDONED));
        api.cordon("a", true);

        awaitPinned(staying, both, own, PUBLISHED);
        assertEnds(a.run("drain", "--wait"), 0, "handed over: ");
        b.ringpull("drain", "--wait");
        assertThat(staying.storedFile(cached.digest())).hasBinaryContent(cached.bytes());
        assertThat(b.storedFile(cached.digest())).doesNotExist();
        assertThat(pinned(b)).containsExactly(both);
        assertThat(readiness(a)).isEqualTo(200);
        ring.awaitSettled();
        ring.awaitHolder(a, cached);

        api.cordon("a", false);
        awaitPinned(staying, both, own);
        api.taint("b");
        awaitPinned(staying, own);
        assertThat(pinned(a)).containsExactly(both, own, PUBLISHED);
    }

    @Test
    void aCordonOutlastsARestartAndADrainOutlastsTheCordon() throws Exception {
        List<LocalNode> nodes = watching("a", "staying");
        LocalNode a = nodes.getFirst();
        LocalNode staying = nodes.getLast();
        String first = add(a, "first", "--pin");
        api.cordon("a", true);
        a.ringpull("drain", "--wait");
        String second = add(a, "second", "--pin");

        a.stop();
        api.accept("no token");
        LocalNode again = ring.start(a.config().joining(staying.control()));
        assertThat(again.ring().has(Restriction.CORDONED))
                .as("before the API answers")
                .isTrue();
        api.rotateToken("new");
        ring.awaitSettled();
        again.ringpull("drain", "--wait", "--if-cordoned");

        assertThat(pinned(staying)).containsExactly(first, second);
        add(staying, "third", "--no-pin");
        assertEnds(staying.run("drain"), 1, "not saved");
        again.awaitEligible(1);
        staying.ringpull("resume");
        ring.awaitSettled();

        again.ringpull("unpin", first);
        again.ringpull("drain");
        api.cordon("a", false);

        awaitPinned(staying, second);
        assertEnds(again.run("status"), 3, "this node is drained");
    }

    @Test
    @LongRun
    void aNodeThatIsBeingRemovedHandsLateContentOverAndItsPinsPassToTheNextCordon() throws Exception {
        List<LocalNode> nodes = watching("a", "b");
        LocalNode a = nodes.getFirst();
        LocalNode b = nodes.getLast();
        api.taint("a", "karpenter.sh/disrupted");
        a.ringpull("drain", "--wait");
        String late = add(a, "late", "--pin");

        a.ringpull("drain", "--wait", "--if-cordoned");
        assertThat(pinned(b)).containsExactly(late);

        LocalNode c = watching("c").getFirst();
        a.stop();
        ring.awaitSettled();
        api.cordon("b", true);
        b.ringpull("drain", "--wait");
        assertThat(pinned(c)).containsExactly(late);
        api.cordon("b", false);
        awaitPinned(c);
        assertThat(pinned(b)).containsExactly(late);
    }

    @Test
    void aFailedHandoverContinuesWithANewNodeAndPinsFollowTheirCordon() throws Exception {
        LocalNode a = watching("a").getFirst();
        String file = add(a, "file", "--pin");
        a.ringpull("drain", "--wait", "--if-cordoned");
        api.cordon("a", true);
        assertEnds(a.run("drain", "--wait"), 1, "no other node is available");
        assertEnds(a.run("status"), 3, "has not handed over");
        assertThat(readiness(a)).isEqualTo(200);

        LocalNode replacement = watching("replacement").getFirst();
        awaitPinned(replacement, file);
        a.ringpull("drain", "--wait");
        LocalNode last = ring.grow(1).getFirst();
        replacement.ringpull("drain");
        replacement.stop();
        assertThat(pinned(last)).containsExactly(file);

        api.cordon("a", false);
        awaitPinned(last);
        assertEnds(a.run("drain", "--wait", "--timeout", "1s"), 1, "is not cordoned");
        assertEnds(last.run("drain", "--wait"), 1, "drain.onCordon");
        assertEnds(last.run("drain", "--if-cordoned"), 2, "needs --wait");
    }

    @Test
    void whatIsPublishedDuringOrAfterAHandoverFollowsWithoutACommand() throws Exception {
        LocalNode a = watching("a").getFirst();
        a.pull(ring.blob(SlowNode.BLOB_BYTES));
        SlowNode staying = SlowNode.join(ring);
        api.taint("a", "ToBeDeletedByClusterAutoscaler");
        staying.awaitDownload();

        add(a, "version", "--name", "policy");
        staying.speedUp();
        awaitPinned(staying.node(), PUBLISHED);
        a.ringpull("drain", "--wait");

        awaitPinned(staying.node(), add(a, "late", "--pin"), PUBLISHED);
    }

    @Test
    void theHolderWaitsForAReplacementOnlyWhileContentHasNoOrigin() throws Exception {
        LocalNode a = watching("a").getFirst();
        a.pull(ring.blob(LocalRing.MIB));
        api.taint("a", "karpenter.sh/disrupted");
        Await.until("a sees its taint", () -> a.ring().has(Restriction.CORDONED));
        assertEnds(
                LocalRing.outcomeOf(ring.inBackground(() -> a.run("drain", "--wait", "--if-cordoned"))),
                0,
                "of the cache stay behind");

        String file = add(a, "file", "--pin");
        Future<Ran> holder = ring.inBackground(() -> a.run("drain", "--wait", "--if-cordoned"));
        assertThat(a.run("drain", "--wait", "--if-cordoned", "--timeout", "1s").exitCode())
                .isOne();
        LocalNode replacement = watching("replacement").getFirst();

        assertEnds(LocalRing.outcomeOf(holder), 0, "handed over: ");
        assertThat(pinned(replacement)).containsExactly(file);
    }

    @Test
    void aDaemonThatStopsOrCannotSeeItsNodeTellsTheHolder() throws Exception {
        LocalNode a = watching("a").getFirst();
        add(a, "file");
        api.taint("a", "karpenter.sh/disrupted");
        Await.until("a sees its taint", () -> a.ring().has(Restriction.CORDONED));
        Future<Ran> holder = ring.inBackground(() -> a.run("drain", "--wait", "--if-cordoned"));
        assertEnds(a.run("drain", "--wait"), 1, "not saved");
        a.stop();
        assertThat(LocalRing.outcomeOf(holder).exitCode())
                .as("the code on which it retries")
                .isEqualTo(4);

        api.accept("no token");
        NodeConfig blind = ring.config("blind");
        EmbeddedDaemon.setEnvironment(blind.directory(), api.environment("blind"));
        assertEnds(ring.start(blind).run("drain", "--wait", "--if-cordoned", "--timeout", "1s"), 4, "cannot see");
    }

    @Test
    void aCordonedNodeIsExpectedBackUnlessItIsBeingRemoved() throws Exception {
        List<LocalNode> nodes = watching("staying", "repaired", "removed");
        LocalNode staying = nodes.getFirst();
        api.cordon("repaired", true);
        api.taint("removed", "karpenter.sh/disrupted");
        for (LocalNode node : nodes.subList(1, 3)) {
            Await.until(node + " sees its cordon", () -> node.ring().has(Restriction.CORDONED));
            node.ringpull("drain", "--wait", "--if-cordoned");
            node.stop();
        }
        staying.awaitEligible(1);

        assertEnds(
                staying.run("rm", "--everywhere", add(staying, "file")),
                1,
                "repaired: unreachable",
                "removed: not asked");
    }

    @Test
    void aSlowHandoverOfTheCacheDoesNotFailTheWait() throws Exception {
        LocalNode leaving = watching("leaving").getFirst();
        leaving.pull(ring.blob(SlowNode.BLOB_BYTES));
        SlowNode staying = SlowNode.join(ring);
        api.cordon("leaving", true);
        staying.awaitDownload();

        assertEnds(leaving.run("drain", "--wait", "--timeout", "16s"), 0, "of the cache stay behind");
    }
}
