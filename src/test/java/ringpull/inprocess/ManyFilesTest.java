package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ManifestJson;
import ringpull.origin.hub.ModelHub;

/** Lists that exceed a manifest or a message. Long paths get there with few files. */
@Slow
class ManyFilesTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    /** JSON needs two bytes for each quote. */
    private static final String LONG_FOLDER = ("\"".repeat(250) + "/").repeat(14);

    @Test
    void aPullTakesEveryPage() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path folder = Files.createDirectories(temp.resolve("from").resolve(LONG_FOLDER));
        Files.writeString(folder.resolve("file"), "content");
        for (int i = 0; i < 620; i++) {
            Files.createDirectory(folder.resolve("empty" + i));
        }
        nodes.getFirst().ringpull("add", temp.resolve("from").toString(), "--name", "set");

        JsonNode pulled =
                nodes.getLast().ringpull("pull", "ring://set", "--json").json();

        assertThat(pulled.findValuesAsText("role")).containsExactly("index", "manifest", "manifest", "layer", "layer");
        assertThat(NamesTest.ls(nodes.getLast()))
                .map(entry -> entry.path("blobs").asInt())
                .containsExactly(5);
    }

    @Test
    void batchesAreReleasedSoThatAFolderPassesThroughASmallStore() throws Exception {
        LocalNode holder = ring.grow(1).getFirst();
        LocalNode small = ring.grow(1, config -> config.quota("1 MiB")).getFirst();
        Path from = Files.createDirectory(temp.resolve("from"));
        for (int i = 100; i < 160; i++) {
            Files.writeString(from.resolve("f" + i), Integer.toString(i).repeat(20_000));
        }
        holder.ringpull("add", from.toString(), "--name", "set");

        Ran pull =
                small.ringpull("pull", "ring://set", "--to", temp.resolve("to").toString());

        assertThat(pull.out()).doesNotContain("not cached");
        assertThat(FolderFixture.content(temp.resolve("to"))).isEqualTo(FolderFixture.content(from));
    }

    @Test
    @LongRun
    void aPagedListIsPublishedWrittenAndRemovedAsAWhole() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path from = temp.resolve("from");
        Path folder = Files.createDirectories(from.resolve(LONG_FOLDER));
        for (int i = 0; i < 620; i++) {
            Files.writeString(folder.resolve("f" + i), "content " + i % 600);
        }

        String root = nodes.getFirst()
                .ringpull("add", from.toString(), "--name", "set", "--copies=1", "--json")
                .json()
                .path("root")
                .asText();
        nodes.getLast().awaitHolder(nodes.getFirst().name(), Digest.parse(root));
        nodes.getLast().ringpull("pull", root, "--to", temp.resolve("to").toString());

        assertThat(nodes.getLast().storedFile(Digest.parse(root))).content().contains(ManifestJson.PAGE_TYPE);
        assertThat(FolderFixture.content(temp.resolve("to"))).isEqualTo(FolderFixture.content(from));
        for (LocalNode node : nodes) {
            assertThat(NamesTest.ls(node))
                    .map(entry -> entry.path("blobs").asInt())
                    .containsExactly(603);
            node.ringpull("rm", "--force", root);
            assertThat(node.run("status", "--json")
                            .json()
                            .at("/store/blobs_complete")
                            .asInt(-1))
                    .isZero();
        }
    }

    @Test
    @LongRun
    void aPinThatExceedsOneMessageMovesInADrain() throws Exception {
        try (ModelHub hub = new ModelHub()) {
            for (int i = 0; i < 1_700; i++) {
                hub.with(("d".repeat(220) + "/").repeat(4) + i, ("content " + i).getBytes(StandardCharsets.UTF_8));
            }
            List<LocalNode> nodes = ring.grow(2, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']"));
            nodes.getLast().ringpull("pin", "hf://" + ModelHub.MODEL);
            hub.stop();

            nodes.getLast().ringpull("drain");

            assertThat(NamesTest.ls(nodes.getFirst()))
                    .map(entry -> entry.path("complete").toString() + entry.path("pinned_by"))
                    .containsExactly("true[\"operator\"]");
        }
    }

    @Test
    @LongRun
    void addNamesTheLimitThatAFolderExceeds() throws Exception {
        Path folder = Files.createDirectory(temp.resolve("many"));
        Path first = Files.createDirectory(folder.resolve("first"));
        for (int i = 0; i < 500; i++) {
            Files.createFile(first.resolve("f" + i));
            Files.createSymbolicLink(folder.resolve("link" + i), first);
        }

        assertThat(ring.grow(1).getFirst().run("add", folder.toString()).err()).contains("the limit of 250000 files");
    }

    @Test
    void emptyFilesAndFoldersSurviveADrain() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path from = files("from", 1);
        Files.createFile(from.resolve("empty"));
        Files.createDirectory(from.resolve("folder"));
        nodes.getFirst().ringpull("add", from.toString(), "--name", "set");
        nodes.getFirst().ringpull("drain");
        nodes.getFirst().stop();

        nodes.getLast()
                .ringpull("pull", "ring://set", "--to", temp.resolve("to").toString());

        assertThat(temp.resolve("to/empty")).isEmptyFile();
        assertThat(temp.resolve("to/folder")).isEmptyDirectory();
    }

    @Test
    void smallFilesComeInBatchesAndAMissingOneFailsAlone() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path from = files("from", 300);
        nodes.getFirst().ringpull("add", from.toString(), "--name", "set", "--copies=1");
        Digest last = Digest.of(Files.readAllBytes(from.resolve("f99")));
        nodes.getLast().awaitHolder(nodes.getFirst().name(), last);
        Files.delete(nodes.getFirst().storedFile(Digest.of(Files.readAllBytes(from.resolve("f7")))));
        Files.delete(from.resolve("f7"));

        Ran pull = nodes.getLast()
                .run("pull", "ring://set", "--to", temp.resolve("to").toString());

        assertThat(pull.err()).contains("1 of 300", "f7 was not written");
        assertThat(FolderFixture.content(temp.resolve("to"))).isEqualTo(FolderFixture.content(from));
        assertThat(nodes.getLast().trace(last).toString()).contains("in a batch");
    }

    private Path files(String name, int count) throws IOException {
        Path folder = Files.createDirectory(temp.resolve(name));
        for (int i = 0; i < count; i++) {
            Files.writeString(folder.resolve("f" + i), name + i);
        }
        return folder;
    }

    private LocalNode withFewBlobs() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path file = LocalNode.write(node.config());
        Files.writeString(file, Files.readString(file).replace("[store]", "[store]\nmax_blobs = 100"));
        node.ringpull("reload");
        return node;
    }

    @Test
    void aRefusedAddLeavesNothingThatBlocksTheStore() throws Exception {
        LocalNode node = withFewBlobs();

        assertThat(node.run("add", files("many", 110).toString()).err()).contains("raise [store] max_blobs");

        node.ringpull("add", files("fewer", 98).toString());
        assertThat(node.run("status").out()).contains("only 0 more blobs fit");
    }

    @Test
    void aLowerKeepMakesRoomAtTheLimitOnBlobs() throws Exception {
        LocalNode node = withFewBlobs();
        for (int i = 0; i < 4; i++) {
            node.ringpull("add", files("v" + i + "-", 40).toString(), "--name", "set", "--keep", i < 2 ? "3" : "1");
        }

        node.ringpull("pull", "ring://set", "--to", temp.resolve("to").toString());

        assertThat(FolderFixture.content(temp.resolve("to"))).isEqualTo(FolderFixture.content(temp.resolve("v3-")));
    }
}
