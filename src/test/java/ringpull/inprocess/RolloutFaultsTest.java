package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.ls;
import static ringpull.inprocess.NamesTest.names;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.api.control.TestImages;
import ringpull.cli.Ran;
import ringpull.cluster.home.VerdictCodec;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.manifest.Platform;
import ringpull.demo.NodeConfig;
import ringpull.transport.Await;
import ringpull.v1.MemberRolloutsGrpc;
import ringpull.v1.TakeRecordsRequest;

/** Rollouts from a small or short-lived caller, with bad names, restarts and removals. */
@Slow
class RolloutFaultsTest extends HubRingFixture {
    private static final int MIB = LocalRing.MIB;
    private static final String IMAGE = APP + ":v1";

    private NodeConfig config(String name) {
        return ring.config(name).more("[hub]\nendpoints = ['" + hub.url() + "']");
    }

    private static List<String> complete(LocalNode node) {
        return ls(node).stream()
                .filter(entry -> entry.path("complete").asBoolean())
                .map(entry -> entry.path("name").asText())
                .toList();
    }

    private Map<String, String> login() throws IOException {
        String auth = Base64.getEncoder().encodeToString("user:right".getBytes(StandardCharsets.UTF_8));
        Path file = Files.writeString(
                temp.resolve("auth.json"), "{\"auths\": {\"registry.test\": {\"auth\": \"" + auth + "\"}}}");
        return Map.of("REGISTRY_AUTH_FILE", file.toString(), "HF_TOKEN", "hf_good", "HOME", temp.toString());
    }

    private void push(BlobRegistry registry, String tag, KnownBlob... layers) {
        List<KnownBlob> parts = Stream.concat(Stream.of(ring.blob(20)), Stream.of(layers))
                .map(registry::add)
                .toList();
        registry.tag(tag, registry.add(ring.image(tag, parts)).bytes());
    }

    @Test
    void namesResolveWithoutTheCallerAndTheOrigins() throws Exception {
        LocalNode gpu = ring.join(config("gpu"));
        LocalNode caller = ring.join(config("caller"));
        List<String> tags = List.of("a", "b", "c", "d", "e", "f"); // the target is the home of about half of them
        tags.forEach(tag -> push(ring.registry(), tag, ring.blob(100)));
        caller.ringpull(Stream.concat(
                        Stream.of("pull", "--on", "gpu", NAME), tags.stream().map(tag -> APP + ":" + tag))
                .toArray(String[]::new));

        caller.stop();
        ring.registry().stop();
        hub.stop();

        assertThat(LocalRing.outcomesOf(tags.stream()
                        .map(tag -> ring.inBackground(() -> gpu.resolve(tag).statusCode()))
                        .toList()))
                .containsOnly(200);
        assertThat(gpu.send("GET", FILES + "main/config.json").body()).isEqualTo(CONFIG);
    }

    @Test
    void aNodeThatRestartsIsWaitedFor() throws Exception {
        LocalNode caller = ring.join(config("caller"));
        SlowNode slow = SlowNode.join(ring);
        KnownBlob layer = ring.blob(SlowNode.BLOB_BYTES);
        push(ring.registry(), "v1", layer);
        Future<Ran> rollout = ring.inBackground(() -> caller.run("pull", "--on", "slow", IMAGE));
        slow.awaitDownload();

        slow.node().stop();
        LocalNode back = ring.join(ring.config("slow"));

        assertEnds(LocalRing.outcomeOf(rollout), 0, "1 of 1 node");
        assertThat(back.storedFile(layer.digest())).exists();
    }

    @Test
    void privateContentPassesThroughACallerThatIsTooSmallForIt() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            push(registry, "v1", ring.blob(MIB), ring.blob(MIB), ring.blob(MIB), ring.blob(MIB));
            for (int i = 0; i < 3; i++) {
                hub.with("shard-" + i, ring.blob(MIB).bytes());
            }
            hub.gate();
            LocalNode caller = ring.join(ring.config("caller", registry.url())
                    .quota("3 MiB")
                    .more("[hub]\nendpoints = ['" + hub.url() + "']"));
            List<LocalNode> targets = List.of(ring.join(config("gpu-1")), ring.join(config("gpu-2")));

            assertEnds(Ran.pull(caller.socket(), login(), "--on", "gpu-[1-2]", IMAGE, NAME), 0, "2 of 2 nodes");

            assertThat(targets).allSatisfy(node -> assertThat(complete(node)).containsExactly(NAME, IMAGE));
            assertThat(registry.valve().sentBytes()).isLessThan(8L * MIB);
            assertThat(hub.storageBytes()).isLessThan(8L * MIB);
        }
    }

    @Test
    void badNamesAreReportedAndTheOthersArrive() throws Exception {
        List<LocalNode> nodes = grow(2);
        push(ring.registry(), "v1", ring.blob(100));
        push(ring.registry(), "v2", ring.blob(100));
        push(ring.registry(), "v3", ring.blob(100));
        KnownBlob foreign = ring.image("child", List.of(ring.blob(20), ring.blob(100)));
        ring.registry()
                .tag(
                        "foreign",
                        KnownBlob.manifest("""
                            {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [
                            {"mediaType": "%s", "digest": "%s", "size": %d, "platform": {"os": "linux", "architecture": "s390x"}}]}
                            """.formatted(
                                                BlobRegistry.MANIFEST_TYPE, foreign.digest(), foreign.sizeBytes()))
                                .bytes());
        var _ = ring.image("broken", List.of(ring.blob(20), KnownBlob.random(-1, 77)));
        LocalNode caller = nodes.getFirst();

        Ran ran = caller.run("pull", "--on", "n2", "--json", APP + ":gone", IMAGE, APP + ":lost");

        assertEnds(ran, 1, "ringpull: " + APP + ":gone: ");
        assertThat(ran.json().path("failed").findValuesAsText("name")).containsExactly(APP + ":gone", APP + ":lost");
        assertEnds(caller.run("pull", "--on", "n2", APP + ":gone", APP + ":lost"), 1, "left out 2 of 2 names");
        assertEnds(
                caller.run("pull", "--on", "n2", APP + ":foreign", APP + ":v2"),
                1,
                "n2: failed",
                "it has: linux/s390x");
        assertEnds(caller.run("pull", "--on", "n2", APP + ":gone"), 5, APP + ":gone");
        assertEnds(caller.run("pull", "--everywhere", APP + ":foreign"), 5, "it has: linux/s390x");
        assertEnds(caller.run("pull", "--on", "n2", APP + ":broken", APP + ":v3"), 1, "n2: failed");
        assertThat(complete(nodes.getLast())).containsExactly(IMAGE, APP + ":v2", APP + ":v3");
        assertThat(names(nodes.getLast())).contains(APP + ":broken");
    }

    @Test
    void aLayerThatTheRegistryRefusesIsNotCopiedFromAnotherNode() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            List<KnownBlob> parts = Stream.of(20, MIB, MIB, MIB, MIB)
                    .map(ring::blob)
                    .map(registry::add)
                    .toList();
            registry.tag("v1", ring.image("v1", parts).bytes());
            LocalNode holder = ring.join(ring.config("holder", registry.url()));
            assertEnds(Ran.pull(holder.socket(), login(), IMAGE), 0, IMAGE);
            LocalNode caller = ring.join(ring.config("caller", registry.url()).quota("3 MiB"));
            LocalNode gpu = ring.join(ring.config("gpu", registry.url()));
            registry.clear();
            registry.tag("v1", ring.image("v1", parts).bytes());

            Ran ran = Ran.pull(caller.socket(), login(), "--on", "gpu", IMAGE);

            assertEnds(ran, 5, "Check the name");
            assertThat(names(gpu)).isEmpty();
        }
    }

    private KnownBlob imageConfig(KnownBlob layer) {
        return KnownBlob.blob("{'os': 'linux', 'architecture': '%s', 'rootfs': {'diff_ids': ['%s']}}"
                .formatted(Platform.host().architecture(), layer.digest())
                .replace('\'', '"')
                .getBytes(StandardCharsets.UTF_8));
    }

    private String noUnpacker() {
        return "[unpack]\nsocket = '" + temp.resolve("none") + "'";
    }

    @Test
    void aNodeWithoutAnUnpackerIsNamedAndKeepsTheImageAndItsTag() throws Exception {
        LocalNode gpu = ring.join(ring.config("gpu").more(noUnpacker()));
        LocalNode caller = ring.join(ring.config("caller"));
        KnownBlob layer = ring.blob(100);
        var _ = ring.image("v1", List.of(ring.registry().add(imageConfig(layer)), layer));
        String fix = "ringpull setup containerd --unpack";

        assertEnds(caller.run("pull", "--on", "gpu", "--unpack", "--dry-run", IMAGE), 1, "gpu: unpack", fix);
        assertThat(gpu.storedFile(layer.digest())).doesNotExist();
        assertEnds(caller.run("pull", "--on", "gpu", "--unpack", IMAGE), 1, "gpu: unpack", fix);

        assertThat(complete(gpu)).containsExactly(IMAGE);
        assertThat(caller.storedFile(layer.digest())).doesNotExist();
        caller.stop();
        ring.registry().stop();
        assertThat(gpu.resolve("v1").statusCode()).isEqualTo(200);
    }

    @Test
    void aPrivateImageThatAnIndexOnlyNamesIsNotUnpacked() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            KnownBlob layer = registry.add(ring.blob(100));
            KnownBlob secret = ring.image("v1", List.of(registry.add(imageConfig(layer)), layer));
            KnownBlob own =
                    registry.add(ring.image("own", List.of(registry.add(ring.blob(20)), registry.add(ring.blob(100)))));
            registry.tag("v1", secret.bytes());
            registry.tag(
                    "index",
                    TestImages.index(List.of(
                            TestImages.Entry.of(Platform.host().toString(), secret.bytes()),
                            TestImages.Entry.of("linux/s390x", own.bytes()))));
            Path socket = ring.join(ring.config("gpu", registry.url()).more(noUnpacker()))
                    .socket();
            assertEnds(Ran.pull(socket, login(), "--unpack", IMAGE), 1, "has no unpacker");

            for (String option : List.of("--everywhere", "--json")) {
                assertEnds(
                        Ran.pull(socket, login(), option, "--unpack", "--platform=linux/s390x", APP + ":index"),
                        1,
                        "was not pulled for");
            }
        }
    }

    @Test
    void anOlderRecordDoesNotReplaceATag() throws Exception {
        LocalNode gpu = ring.join(config("gpu"));
        KnownBlob older = gpu.pull(ring.image("old", List.of(ring.blob(20))));
        KnownBlob newer = ring.image("v1", List.of(ring.blob(20)));
        gpu.ringpull("pull", IMAGE);
        ring.registry().stop();
        TakeRecordsRequest.Builder request = TakeRecordsRequest.newBuilder();
        for (String name : List.of(IMAGE, APP + ":other")) {
            request.addRecordsBuilder()
                    .setKey(ImageName.parse(name).wireName())
                    .setDigest(ByteString.copyFrom(older.digest().bytes()))
                    .setMediaType(BlobRegistry.MANIFEST_TYPE)
                    .setSizeBytes(older.sizeBytes())
                    .setVerdict(VerdictCodec.encode(OriginVerdict.FOUND))
                    .setAgeMillis(600_000);
        }

        var _ = MemberRolloutsGrpc.newBlockingStub(gpu.ring().channel(gpu.ring().self()))
                .takeRecords(request.build());

        assertThat(gpu.resolve("v1").body()).isEqualTo(newer.bytes());
        assertThat(gpu.resolve("other").body()).isEqualTo(older.bytes());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRunningRolloutIsListedAndRmEndsIt(boolean isPrivate) throws Exception {
        try (BlobRegistry registry = isPrivate ? new TenantRegistry() : new BlobRegistry()) {
            KnownBlob layer = ring.blob(4 * MIB);
            push(registry, "v1", layer);
            LocalNode caller = ring.join(ring.config("caller", registry.url()));
            LocalNode gpu = ring.join(ring.config("gpu", registry.url()));
            Map<String, String> login = login();
            registry.valve().holdAfter(2L * MIB);
            Future<Ran> rollout = ring.inBackground(() -> Ran.pull(caller.socket(), login, "--on", "gpu", IMAGE));
            Await.until("the download has begun", () -> registry.valve().sentBytes() > MIB);
            assertThat(names(gpu)).containsExactly(IMAGE);
            assertThat(complete(gpu)).isEmpty();

            assertEnds(caller.run("rm", "--everywhere", IMAGE), 0, "removed " + IMAGE);

            registry.valve().open();
            assertEnds(LocalRing.outcomeOf(rollout), 1, "gpu: failed", "rm has removed");
            ring.awaitIdle();
            assertThat(names(gpu)).isEmpty();
            assertThat(gpu.storedFile(layer.digest())).doesNotExist();
            assertEnds(Ran.pull(caller.socket(), login, "--on", "gpu", IMAGE), 0, "1 of 1 node");
        }
    }
}
