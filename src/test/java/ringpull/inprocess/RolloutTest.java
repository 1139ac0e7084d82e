package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.ls;
import static ringpull.inprocess.NamesTest.names;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.signature.TestSigner;
import ringpull.transport.Await;

/** {@code pull}, {@code pin}, {@code unpin}, {@code rm} and {@code ls} for selected nodes. */
@Slow
class RolloutTest extends HubRingFixture {
    private static final int MIB = LocalRing.MIB;
    private static final String IMAGE = APP + ":v1";

    private LocalNode node(String name, String more) throws IOException, InterruptedException {
        return ring.join(ring.config(name).more("[hub]\nendpoints = ['" + hub.url() + "']\n" + more));
    }

    private KnownBlob image() {
        KnownBlob layer = ring.blob(3 * MIB);
        var _ = ring.image("v1", List.of(ring.blob(20), layer));
        return layer;
    }

    private Ran pullWithToken(LocalNode node, String... arguments) {
        return Ran.pull(node.socket(), Map.of("HF_TOKEN", "hf_good", "HOME", temp.toString()), arguments);
    }

    private static List<String> causes(Ran ran) {
        return ran.json()
                .path("missed")
                .valueStream()
                .map(node ->
                        node.path("node").asText() + " " + node.path("reason").asText())
                .toList();
    }

    @Test
    void allNodesGetAnImageAndAModelFromOneCopy() throws Exception {
        List<LocalNode> nodes = grow(3);
        KnownBlob layer = image();

        assertEnds(nodes.getFirst().run("pull", "--everywhere", IMAGE, NAME), 0, "complete on 3 of 3 nodes: n[1-3]");

        for (LocalNode node : nodes) {
            assertThat(ls(node))
                    .filteredOn(entry -> entry.path("complete").asBoolean())
                    .map(entry -> entry.path("name").asText())
                    .containsExactly(NAME, IMAGE);
            assertThat(node.storedFile(layer.digest())).exists();
        }
        assertThat(ring.registry().valve().sentBytes()).isLessThan(2L * layer.sizeBytes());
        assertThat(hub.storageBytes()).isLessThan(2L * WEIGHTS.length);
        assertThat(ring.registry().requests("v1"))
                .as("the tag is resolved once")
                .hasSize(1);
        JsonNode again = nodes.getLast()
                .ringpull("pull", "--everywhere", "--json", IMAGE, NAME)
                .json();
        assertThat(again.path("downloaded_bytes").asLong()).isZero();
        assertThat(again.fieldNames())
                .toIterable()
                .containsExactlyInAnyOrder(
                        "contents",
                        "selected",
                        "done",
                        "nodes",
                        "lacking",
                        "left",
                        "missed",
                        "failed",
                        "unpacked",
                        "missing_bytes",
                        "downloaded_bytes",
                        "seconds",
                        "dry_run");
    }

    @Test
    void aSelectorLimitsEveryCommandToItsNodes() throws Exception {
        LocalNode login = node("login", "");
        LocalNode first = node("gpu-01", "[node.labels]\ngpu = 'h100'");
        LocalNode second = node("gpu-02", "[node.labels]\ngpu = 'a100'");
        KnownBlob layer = image();

        assertEnds(
                login.run("pin", "--on", "gpu-[01-02]", "--dry-run", IMAGE),
                0,
                "already on 0 of 2 nodes",
                "would download 6.0 MiB in all, to 2 nodes: gpu-[01-02]");
        assertThat(ring.registry().requests(layer.digest())).isEmpty();
        assertThat(first.run("status").out()).contains("labels               gpu=h100");
        assertEnds(login.run("pin", "--on", "gpu=h100", IMAGE), 0, "pinned on 1 of 1 node: gpu-01");

        assertThat(ls(first).getFirst().path("pinned_by")).hasToString("[\"operator\"]");
        assertThat(login.storedFile(layer.digest())).doesNotExist();
        assertThat(second.storedFile(layer.digest())).doesNotExist();
        assertEnds(login.run("ls", "--everywhere", IMAGE), 0, "1 of 3 (gpu-01)", "is not complete on: gpu-02,login");
        assertEnds(login.run("pull", "--on", "gpu=b200", IMAGE), 1, "no node matches gpu=b200");
        assertEnds(login.run("rm", "--on", "gpu=b200", IMAGE), 1, "no node matches gpu=b200");
        assertEnds(login.run("pull", "--on", "gpu-[02-03]", IMAGE), 1, "1 of 2 nodes", "gpu-03: unknown");

        for (String mistyped : List.of("gpu!=h10", "gpus!=h100", "node!=gpu-01.example", "rack!=r1")) {
            assertEnds(login.run("unpin", "--on", mistyped, IMAGE), 1, mistyped + " excludes no node");
            assertEnds(login.run("rm", "--force", "--on", mistyped, IMAGE), 1, mistyped + " excludes no node");
        }
        assertEnds(login.run("rm", "--on", "rack=", IMAGE), 2, "not a node selector");
        assertEnds(login.run("unpin", "--on", "gpu!=h100", IMAGE), 5, "is not pinned on any selected node");
        assertEnds(login.run("unpin", "--everywhere", IMAGE), 0, "unpinned " + IMAGE, "on 1 node: gpu-01");
        assertEnds(first.run("rm", "--on", "gpu=a100", IMAGE), 0, "gpu-02: removed");
        assertThat(names(first)).contains(IMAGE);
        assertEnds(login.run("ls", "--on", "gpu-02", IMAGE), 5, "is not on any selected node");
    }

    @Test
    void eachNodeThatFailsIsNamedWithItsCauseAndARepetitionContinues() throws Exception {
        LocalNode first = node("first", "");
        LocalNode paused = node("paused", "");
        LocalNode dead = node("dead", "");
        ring.join(ring.config("full").quota("2 MiB"));
        Path key = new TestSigner().writePublicKey(temp.resolve("key.pub"));
        node("strict", "[[policy]]\nimages = ['registry.test/*']\nkeys = ['" + key + "']");
        image();
        paused.ringpull("pause");
        dead.kill();

        Ran ran = first.run("pull", "--everywhere", "--json", IMAGE);

        assertThat(ran.exitCode()).isOne();
        assertThat(ran.json().path("nodes")).hasToString("[\"first\"]");
        assertThat(causes(ran)).containsExactly("dead unreachable", "full full", "paused paused", "strict policy");
        assertThat(causes(first.run("pull", "--on", "full,paused", "--dry-run", "--json", IMAGE)))
                .containsExactly("full full", "paused paused");
        paused.ringpull("resume");
        assertEnds(first.run("pull", "--on", "node!=dead,node!=full,node!=strict", IMAGE), 0, "2 of 2 nodes");
    }

    @Test
    void aTimeoutNamesTheUnfinishedNodesWhoseDownloadsARepetitionJoins() throws Exception {
        List<LocalNode> nodes = grow(2);
        KnownBlob layer = image();
        ring.registry().valve().holdAfter(MIB);

        Ran ran = nodes.getFirst().run("pull", "--everywhere", "--timeout", "1s", "--json", IMAGE);

        assertThat(causes(ran)).containsExactly("n1 timeout", "n2 timeout");
        Future<Ran> again = ring.inBackground(() -> nodes.getFirst().run("pull", "--everywhere", IMAGE));
        ring.registry().valve().open();
        assertEnds(LocalRing.outcomeOf(again), 0, "2 of 2 nodes");
        assertThat(ring.registry().valve().sentBytes()).isLessThan(2L * layer.sizeBytes());
    }

    @Test
    void aGatedModelIsCopiedAndStaysClosedToClientsWithoutAToken() throws Exception {
        hub.gate();
        List<LocalNode> nodes = grow(3);
        assertEnds(Ran.pull(nodes.getFirst().socket(), Map.of(), "--everywhere", NAME), 5, "Set HF_TOKEN");

        assertEnds(pullWithToken(nodes.getFirst(), "--on", "n[2-3]", NAME), 0, ", private", "2 of 2 nodes");

        assertThat(hub.storageBytes()).isEqualTo(WEIGHTS.length);
        LocalNode last = nodes.getLast();
        assertThat(ls(last, NAME)).singleElement().satisfies(entry -> {
            assertThat(entry.path("private").asBoolean()).isTrue();
            assertThat(entry.path("complete").asBoolean()).isTrue();
        });
        assertThat(last.send("GET", AT_COMMIT + "weights/model.safetensors").statusCode())
                .isEqualTo(401);
        assertThat(last.run("pull", Digest.of(WEIGHTS).toString()).exitCode()).isEqualTo(5);
        long received = last.fromPeers() + last.fromOrigin();
        snapshot(last, TOKEN);
        assertThat(last.fromPeers() + last.fromOrigin() - received).isLessThan(WEIGHTS.length);
    }

    @Test
    void aNodeWithAPolicyTakesAPrivateCopyOnlyFromANodeThatHasVerifiedIt() throws Exception {
        TestSigner signer = new TestSigner();
        hub.with("model.sig", signer.bundle(TestSigner.statement(hub.files()))).gateFiles();
        String policy = "[[policy]]\nmodels = ['hf://team/*']\nkeys = ['"
                + signer.writePublicKey(temp.resolve("key.pub")) + "']";
        LocalNode lax = node("lax", "");
        LocalNode strict = node("strict-1", policy);
        LocalNode target = node("strict-2", policy);

        assertThat(causes(pullWithToken(lax, "--on", "strict-2", "--json", NAME)))
                .containsExactly("strict-2 policy");
        KnownBlob layer = ring.blob(100);
        var _ = ring.image("v1", List.of(ring.blob(20), layer));
        assertThat(causes(pullWithToken(lax, "--on", "strict-2", "--json", NAME, IMAGE)))
                .containsExactly("strict-2 policy");
        assertThat(names(target)).containsExactly(IMAGE);
        assertThat(target.storedFile(layer.digest())).exists();
        assertEnds(pullWithToken(strict, "--on", "strict-2", NAME), 0, "1 of 1 node");
    }

    @Test
    void aPrivateImageIsPulledWithTheCallersLoginOnItsNodeOnly() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            KnownBlob layer = registry.add(ring.blob(2 * MIB));
            KnownBlob manifest = registry.add(ring.image("v1", List.of(registry.add(ring.blob(20)), layer)));
            registry.tag("v1", manifest.bytes());
            LocalNode first = ring.join(ring.config("first", registry.url()));
            LocalNode other = ring.join(ring.config("other", URI.create("http://127.0.0.1:9")));
            Path logins = Files.writeString(
                    temp.resolve("auth.json"),
                    "{\"auths\": {\"registry.test\": {\"auth\": \""
                            + Base64.getEncoder().encodeToString("user:right".getBytes(UTF_8)) + "\"}}}");

            assertEnds(
                    Ran.pull(first.socket(), Map.of("REGISTRY_AUTH_FILE", logins.toString()), "--everywhere", IMAGE),
                    0,
                    ", private",
                    "2 of 2 nodes");

            assertThat(ls(other, IMAGE)).singleElement().satisfies(entry -> {
                assertThat(entry.path("private").asBoolean()).isTrue();
                assertThat(entry.path("complete").asBoolean()).isTrue();
            });
            assertThat(other.get(layer).statusCode()).isNotEqualTo(200);
        }
    }

    @Test
    void aNodeThatCannotReachTheOriginGetsACopyFromTheCaller() throws Exception {
        LocalNode first = node("first", "");
        LocalNode cut = ring.join(ring.config("cut", URI.create("http://127.0.0.1:9")));
        KnownBlob layer = image();

        assertEnds(first.run("pull", "--on", "cut", IMAGE), 0, "1 of 1 node");

        assertThat(cut.storedFile(layer.digest())).exists();
        assertThat(names(cut)).containsExactly(IMAGE);
    }

    @Test
    void aCommandRightAfterTheStartWaitsUntilTheNodeHasJoined() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED.with(Wait.ELIGIBLE_AFTER, Duration.ofSeconds(2)));

        assertEnds(ring.start(ring.config("new")).run("rm", "--everywhere", IMAGE), 5, "is not on any");
    }

    @Test
    void aNodeThatHasNotFoundItsRingRefusesToSpeakForIt() throws Exception {
        LocalNode lost = ring.start(ring.config("lost").joining("127.0.0.1:9"));
        image();

        assertEnds(lost.run("pull", "--everywhere", IMAGE), 1, "does not know the members of its ring yet");
    }

    @Test
    void publishedFilesAddedFilesAndUrlsAreRolledOut() throws Exception {
        try (WebServer server = new WebServer()) {
            server.file = CONFIG;
            String url = "http://" + server.host() + "/data.bin";
            LocalNode first = node(
                    "first",
                    "[[registry]]\nname = '" + server.host() + "'\nendpoints = ['http://" + server.host() + "']");
            LocalNode other = node("other", "");
            first.ringpull(
                    "add",
                    "--name",
                    "policy",
                    Files.write(temp.resolve("step"), WEIGHTS).toString());
            Path added = Files.write(temp.resolve("added"), new byte[] {1, 2, 3});
            first.ringpull("add", "--no-pin", added.toString());

            first.ringpull("pull", "--everywhere", "ring://policy");
            first.ringpull("pin", "--on", "other", added.toString());
            first.ringpull(
                    "pull", "--on", "other", "--sha256", Digest.of(CONFIG).hex(), url + "?signature=secret");

            assertThat(names(other)).containsExactly(added.toString(), url, "ring://policy");
            assertEnds(first.run("unpin", "--on", "other", added.toString()), 0, "on 1 node: other");
            assertEnds(first.run("rm", "--on", "other", added.toString()), 0, "other: removed");
            assertEnds(first.run("pull", "--everywhere", "--to", temp.toString(), url), 2, "only the stores");
        }
    }

    @Test
    void aGroupIsPrefetchedByItsNodesAndItsFileAppliesWithoutARestart() throws Exception {
        image();
        Path lists = Files.writeString(temp.resolve("lists.toml"), "[prefetch]\nimages = 7");
        String config = "[prefetch]\nfile = '" + lists + "'\n";
        LocalNode gpu = node("gpu", config + "[node.labels]\ngpu = 'h100'");
        LocalNode cpu = node("cpu", config);
        assertEnds(gpu.run("status"), 3, "[prefetch] file cannot be used");

        Files.writeString(
                lists,
                "[prefetch]\nimages = ['" + IMAGE + "']\n[[prefetch.group]]\nselector = 'gpu=h100'\nmodels = ['" + NAME
                        + "']");
        awaitPrefetched(gpu, 2);
        awaitPrefetched(cpu, 1);
        assertThat(cpu.ringpull("status", "--json").json().path("prefetch")).hasSize(1);

        Files.writeString(lists, "[prefetch]");
        awaitPrefetched(cpu, 0);
        Files.writeString(lists, "[prefetch]\nimages = ['" + IMAGE + "']\nmodels = ['" + NAME + "']");
        awaitPrefetched(cpu, 2);
        awaitPrefetched(gpu, 2);
        Files.writeString(lists, "");
        Await.until(
                "an empty file is refused", () -> gpu.run("status").out().contains("[prefetch] file cannot be used"));
        Files.writeString(lists, "[[prefetch.group]]\nselector = 'gpu=['");
        gpu.stop();
        LocalNode restarted = ring.join(gpu.config());
        assertThat(pinnedNames(restarted))
                .as("an invalid file releases nothing")
                .containsExactly(NAME, IMAGE);

        Files.writeString(lists, "[prefetch]\nimages = ['" + IMAGE + "', '" + APP + ":misspelt']");
        Await.until("the model is released", () -> pinnedNames(restarted).equals(List.of(IMAGE)));
        Await.until(
                "the failure is counted",
                () -> restarted.metric("ringpull_prefetch_names", Map.of("state", "failed")) == 1);
    }

    private static void awaitPrefetched(LocalNode node, int count) throws Exception {
        Await.until(
                node + " has prefetched its names",
                () -> node.metric("ringpull_prefetch_names", Map.of("state", "here")) == count);
    }

    private static List<String> pinnedNames(LocalNode node) {
        return ls(node).stream()
                .filter(entry -> !entry.path("pinned_by").isEmpty())
                .map(entry -> entry.path("name").asText())
                .toList();
    }

    /** Starts a rollout, and returns when it has recorded the image on the fast node. */
    private Future<Ran> rollOutUntilOnlySlowLacks(KnownBlob layer, LocalNode fast, SlowNode slow) throws Exception {
        var _ = ring.image("v1", List.of(ring.blob(20), layer));
        fast.pull(layer);
        Future<Ran> rollout = ring.inBackground(() -> slow.node().run("pull", "--everywhere", "--json", IMAGE));
        Await.until("the fast node is done", () -> names(fast).contains(IMAGE));
        return rollout;
    }

    @Test
    void aFinishedNodeHoldsTheContentUntilTheCommandEnds() throws Exception {
        LocalNode fast = ring.join(ring.config("fast").quota("34 MiB"));
        SlowNode slow = SlowNode.join(ring);
        KnownBlob layer = ring.blob(SlowNode.BLOB_BYTES);
        Future<Ran> rollout = rollOutUntilOnlySlowLacks(layer, fast, slow);
        var _ = ring.image("v2", List.of(ring.blob(20), ring.blob(4 * MIB)));

        assertThat(causes(fast.run("pull", "--on", "fast", "--json", APP + ":v2")))
                .containsExactly("fast full");
        slow.speedUp();

        assertThat(causes(LocalRing.outcomeOf(rollout))).isEmpty();
        assertThat(fast.storedFile(layer.digest())).exists();
        fast.ringpull("pull", "--on", "fast", APP + ":v2");
    }

    @Test
    void aFinishedNodeThatStopsBeforeTheEndIsReported() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED
                .with(Wait.ROLLOUT_RESTART, Duration.ofSeconds(1))
                .withStandard(Wait.ADMIN_CALL));
        LocalNode fast = node("fast", "");
        SlowNode slow = SlowNode.join(ring);
        Future<Ran> rollout = rollOutUntilOnlySlowLacks(ring.blob(SlowNode.BLOB_BYTES), fast, slow);

        fast.stop();
        slow.speedUp();

        assertThat(causes(LocalRing.outcomeOf(rollout)))
                .singleElement()
                .asString()
                .startsWith("fast ");
    }
}
