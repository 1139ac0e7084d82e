package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.io.MoreFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.api.control.TestImages;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** {@code ls}, {@code rm}, {@code pin} and {@code unpin} on one node. */
class NamesTest extends LocalRingFixture {
    static final String APP = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY;
    private static final int MIB = LocalRing.MIB;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    static List<JsonNode> ls(LocalNode node, String... options) {
        return node.ringpull(Stream.concat(Stream.of("ls", "--json"), Stream.of(options))
                        .toArray(String[]::new))
                .json()
                .path("entries")
                .valueStream()
                .toList();
    }

    static List<String> names(LocalNode node) {
        return ls(node).stream().map(entry -> entry.path("name").asText()).toList();
    }

    static void assertEnds(Ran ran, int exitCode, String... fragments) {
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exitCode);
        assertThat(ran.out() + ran.err()).contains(fragments);
    }

    /** Requests what containerd does. */
    static void pullAsClient(LocalNode node, String tag, KnownBlob manifest, List<KnownBlob> parts) throws Exception {
        assertThat(node.send("HEAD", "/v2/" + LocalRing.REPOSITORY + "/manifests/" + tag + "?ns=" + LocalRing.REGISTRY)
                        .statusCode())
                .isEqualTo(200);
        assertThat(node.get(manifest).statusCode()).isEqualTo(200);
        for (KnownBlob part : parts) {
            node.pull(part);
        }
    }

    private List<KnownBlob> pullAsClient(LocalNode node, String tag, KnownBlob... layers) throws Exception {
        List<KnownBlob> parts =
                Stream.concat(Stream.of(ring.blob(20)), Stream.of(layers)).toList();
        pullAsClient(node, tag, ring.image(tag, parts), parts);
        return parts;
    }

    @Test
    void rmRemovesEveryVersionOfANameAndKeepsWhatOthersNeed() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        KnownBlob base = ring.blob(MIB);
        KnownBlob own = ring.blob(2 * MIB);
        pullAsClient(node, "v1", base, own);
        pullAsClient(node, "v2", base);
        List<KnownBlob> parts = List.of(ring.blob(20), ring.blob(MIB));
        pullAsClient(node, "half", ring.image("half", parts), parts.subList(0, 1));

        assertThat(names(node)).containsExactly(APP + ":half", APP + ":v1", APP + ":v2");
        assertThat(node.ringpull("ls").out().lines().toList())
                .anyMatch(line -> line.matches(".*:v1 +image +[0-9a-f]{12} +3.0 MiB +\\d+ s ago +1 +until .* -"))
                .anyMatch(line -> line.matches(".*:half .* 0 +until .* partly cached \\(.* present\\)"));
        assertEnds(node.run("rm", base.digest().toString()), 1, "is part of " + APP + ":v1");
        assertEnds(
                node.run("rm", "--dry-run", APP + ":v1"),
                0,
                "would remove",
                "3 blobs, 2.0 MiB; other names still need 1.0 MiB");
        assertThat(node.storedFile(own.digest())).exists();

        node.ringpull("rm", APP + ":v1");
        assertThat(node.storedFile(own.digest())).doesNotExist();
        assertThat(ls(node, APP + ":v2").getFirst().path("complete").asBoolean())
                .isTrue();
        assertEnds(node.run("rm", APP + ":v1"), 5, "is not on this node");
        assertEnds(node.run("ls", APP + ":v1"), 5, "is not on this node");
        assertEnds(node.run("rm", "Not/A/Name"), 2, "not a repository name");

        node.ringpull("rm", APP + ":v2", APP + ":half");
        assertThat(node.storedFile(base.digest()).getParent()).isEmptyDirectory();
        pullAsClient(node, "v3", own);
    }

    @Test
    void anIndexHasOneNameAndOnlyThePlatformThatWasPulled() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        List<KnownBlob> parts = List.of(ring.blob(20), ring.blob(MIB));
        KnownBlob amd64 = ring.image("a", parts);
        KnownBlob arm64 = ring.image("b", List.of(ring.blob(20), ring.blob(MIB)));
        KnownBlob index = KnownBlob.manifest(new String(
                TestImages.index(List.of(
                        TestImages.Entry.of("linux/amd64", amd64.bytes()),
                        TestImages.Entry.of("linux/arm64", arm64.bytes()))),
                StandardCharsets.UTF_8));
        ring.registry().tag("multi", index.bytes());

        pullAsClient(node, "multi", index, List.of());
        assertThat(names(node)).isEmpty();
        node.get(amd64);
        for (KnownBlob part : parts) {
            node.pull(part);
        }

        assertThat(ls(node)).singleElement().satisfies(entry -> {
            assertThat(entry.path("name").asText()).isEqualTo(APP + ":multi");
            assertThat(entry.path("version").asText()).isEqualTo(index.digest().toString());
            assertThat(entry.path("blobs").asInt()).isEqualTo(4);
            assertThat(entry.path("complete").asBoolean()).isTrue();
        });
    }

    @Test
    void modelsUrlsAndAddedFilesHaveNamesAlsoWithoutTheirRecords() throws Exception {
        byte[] weights = TestImages.bytes(2 * MIB, 1);
        try (ModelHub hub = new ModelHub().with("a b.bin", weights);
                WebServer web = new WebServer()) {
            web.file = TestImages.bytes(MIB, 2);
            LocalNode node = ring.grow(
                            1,
                            config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']\n[[registry]]\nname = '"
                                    + web.host() + "'"))
                    .getFirst();
            Path folder = Files.createDirectories(temp.resolve("folder"));
            Files.write(folder.resolve("file"), TestImages.bytes(MIB, 3));
            String url = "http://" + web.host() + "/data.bin";
            String model = "hf://" + ModelHub.MODEL;

            assertThat(node.send("GET", "/hf/" + ModelHub.MODEL + "/resolve/main/a%20b.bin")
                            .body())
                    .isEqualTo(weights);
            node.awaitIdle();
            node.ringpull(
                    "pull", url + "?token=secret", "--to", temp.resolve("to").toString());
            String root = node.ringpull("add", "--no-pin", "--json", folder.toString())
                    .json()
                    .path("root")
                    .asText();
            pullAsClient(node, "v1", ring.blob(MIB));
            assertThat(names(node)).containsExactly(folder.toString(), model, url, APP + ":v1");
            assertEnds(node.run("pin", url), 0, "pinned " + url);

            node.stop();
            MoreFiles.deleteRecursively(node.config().directory().resolve("state/names")); // as a power cut could
            LocalNode updated = ring.join(node.config());
            assertThat(names(updated)).containsExactly(model, url, APP + ":v1", root);
            assertThat(ls(updated, model).getFirst().path("version").asText()).isEqualTo(ModelHub.COMMIT);
            updated.ringpull("rm", "--force", model, url, root, APP + ":v1");
            assertThat(updated.ringpull("ls", "--json")
                            .json()
                            .path("unnamed_bytes")
                            .asLong())
                    .isLessThan(MIB / 8);
        }
    }

    @Test
    void aRefusedModelGetsNoNameFromItsSmallFiles() throws Exception {
        try (ModelHub hub =
                new ModelHub().with("a.bin", TestImages.bytes(3 * MIB, 1)).with("config.json", new byte[] {'{', '}'})) {
            LocalNode node = ring.grow(
                            1, config -> config.quota("2 MiB").more("[hub]\nendpoints = ['" + hub.url() + "']"))
                    .getFirst();
            assertEnds(node.run("pull", "hf://" + ModelHub.MODEL), 1, "[store] quota");
            assertThat(node.storedFile(Digest.of(new byte[] {'{', '}'}))).exists();
            assertThat(names(node)).isEmpty();

            node.stop();
            assertThat(names(ring.join(node.config()))).isEmpty();
        }
    }

    @Test
    void aPinnedModelLoadsWithoutTheHubAfterOtherPullsHaveFilledTheStore() throws Exception {
        byte[] weights = TestImages.bytes(2 * MIB, 1);
        try (ModelHub hub = new ModelHub().with("a.bin", weights).with("config.json", new byte[] {'{', '}'})) {
            LocalNode node = ring.grow(
                            1, config -> config.quota("5 MiB").more("[hub]\nendpoints = ['" + hub.url() + "']"))
                    .getFirst();
            assertEnds(
                    node.run("pin", "hf://" + ModelHub.MODEL), 0, "pinned hf://" + ModelHub.MODEL + " (0123456789ab)");
            hub.stop();
            for (int i = 0; i < 3; i++) {
                node.pull(ring.blob(2 * MIB));
            }
            node.stop();

            assertThat(ring.join(node.config())
                            .send("GET", "/hf/" + ModelHub.MODEL + "/resolve/" + ModelHub.COMMIT + "/a.bin")
                            .body())
                    .isEqualTo(weights);
        }
    }

    @Test
    void aGatedModelIsListedPinnedAndRemovedLikeAnyOther() throws Exception {
        byte[] weights = TestImages.bytes(2 * MIB, 1);
        try (ModelHub hub = new ModelHub().with("a.bin", weights)) {
            hub.gate();
            LocalNode node = ring.grow(
                            1, config -> config.quota("5 MiB").more("[hub]\nendpoints = ['" + hub.url() + "']"))
                    .getFirst();
            String model = "hf://" + ModelHub.MODEL;
            assertThat(node.send(
                                    "GET",
                                    "/hf/" + ModelHub.MODEL + "/resolve/main/a.bin",
                                    "Authorization",
                                    ModelHub.TOKEN)
                            .body())
                    .isEqualTo(weights);
            node.awaitIdle();

            assertEnds(Ran.pin(node.socket(), Map.of(), model), 3, "pinned the version on this node");
            assertThat(ls(node)).map(entry -> entry.path("version").asText()).containsExactly(ModelHub.COMMIT);
            node.stop();
            LocalNode again = ring.join(node.config());
            for (int i = 0; i < 3; i++) {
                again.pull(ring.blob(2 * MIB));
            }
            assertThat(again.ringpull("ls", model).out()).endsWith("pinned, private, partial\n");

            again.ringpull("rm", "--force", model);
            assertThat(node.config().directory().resolve("state/private/blobs")).isEmptyDirectory();
        }
    }

    @Test
    void pinsOutlastOtherPullsWhichStreamThroughAFullStore() throws Exception {
        KnownBlob pinned = ring.blob(3 * MIB);
        KnownBlob prefetched = ring.blob(3 * MIB);
        ring.image("pinned", List.of(ring.blob(20), pinned));
        ring.image("listed", List.of(ring.blob(20), prefetched));
        ring.image("large", List.of(ring.blob(20), ring.blob(3 * MIB)));
        LocalNode node = ring.grow(
                        1, config -> config.quota("9500 KiB").more("[prefetch]\nimages = ['" + APP + ":listed']"))
                .getFirst();
        Path file = Files.write(temp.resolve("added"), TestImages.bytes(3 * MIB, 1));
        Await.until("the prefetch", () -> Files.exists(node.storedFile(prefetched.digest())));
        node.ringpull("pin", APP + ":pinned");
        node.ringpull("add", "--pin", file.toString());

        node.pull(ring.blob(2 * MIB));
        assertThat(ls(node))
                .allMatch(entry -> entry.path("complete").asBoolean())
                .map(entry -> entry.path("pinned_by").toString())
                .containsExactly("[\"operator\"]", "[\"prefetch\"]", "[\"operator\"]");
        assertEnds(node.run("status"), 3, "pins fill the store");
        assertThat(node.metric("ringpull_store_pinned_bytes", Map.of())).isBetween(9.0 * MIB, 9.1 * MIB);
        assertThat(node.metric("ringpull_store_limit_bytes", Map.of())).isEqualTo(9500 << 10);
        assertEnds(node.run("pin", APP + ":large"), 1, "pinned content uses 9.0 MiB");
        assertEnds(node.run("rm", APP + ":pinned"), 1, "is pinned: unpin it, or add --force");
        assertEnds(node.run("rm", "--force", APP + ":listed"), 1, "is pinned by [prefetch]");
        assertEnds(node.run("unpin", APP + ":listed"), 1, "is pinned by [prefetch]");

        assertEnds(node.run("unpin", APP + ":pinned"), 0, "unpinned " + APP + ":pinned");
        assertEnds(node.run("unpin", APP + ":pinned"), 5, "is not pinned");
        node.pull(ring.blob(2 * MIB));
        assertThat(node.storedFile(pinned.digest())).doesNotExist();
        assertThat(node.metric("ringpull_store_evicted_bytes_total", Map.of("kind", "last_copy")))
                .isGreaterThanOrEqualTo(3.0 * MIB);
        assertThat(node.run("status").out()).doesNotContain("pins fill");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aPinWithoutTheTokenOfAGatedModelPinsNothing(boolean hidesMetadata) throws Exception {
        try (ModelHub hub =
                new ModelHub().with("a.bin", TestImages.bytes(2 * MIB, 1)).with("config.json", new byte[9])) {
            if (hidesMetadata) {
                hub.gate();
            } else {
                hub.gateFiles();
            }
            LocalNode node = ring.grow(1, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']"))
                    .getFirst();
            String page = "https://huggingface.co/" + ModelHub.MODEL;
            node.send("GET", "/hf/" + ModelHub.MODEL + "/resolve/main/config.json");

            Ran refused = Ran.pin(node.socket(), Map.of(), page);

            assertThat(refused.exitCode()).as(refused.toString()).isNotIn(0, 3);
            assertThat(ls(node)).allMatch(entry -> entry.path("pinned_by").isEmpty());
            assertEnds(Ran.pin(node.socket(), Map.of("HF_TOKEN", "hf_good"), page), 0, "pinned hf://");
            assertThat(ls(node)).map(entry -> entry.path("version").asText()).containsExactly(ModelHub.COMMIT);
            node.ringpull("unpin", "hf://TEAM/model-7b");
            node.ringpull("rm", page);
            assertThat(ls(node)).isEmpty();
        }
    }

    @Test
    void rmReportsAnUnknownNameInAnySpelling() throws Exception {
        LocalNode node = ring.grow(2).getFirst();

        for (String name : List.of(
                "https://files.test/a?key=hush",
                "https://me:hush@files.test/a",
                "https://me:hush#1@files.test/a",
                "HF://team/absent",
                "abfss://models@team.dfs.core.windows.net/a")) {
            for (String option : List.of("--json", "--everywhere")) {
                Ran ran = node.run("rm", option, name);
                assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(5);
                assertThat(ran.out() + ran.err()).contains("is not on").doesNotContain("hush");
            }
        }
    }
}
