package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.text.Mapper;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** Files that no registry has: {@code ringpull add} on one node, {@code ringpull pull} by digest or from a URL on another. */
class AddTest extends LocalRingFixture {
    @Test
    void anotherNodeGetsWhatAFolderHeldWhenItWasAdded() throws Exception {
        byte[] weights = OriginContract.random(3 * MIB + 5);
        Path model = Files.createDirectories(temp.resolve("model/shards")).resolveSibling(".");
        Path file = Files.write(model.resolve("shards/one.safetensors"), weights);
        Files.write(model.resolve("empty"), new byte[0]);
        Files.createSymbolicLink(model.resolve("link"), Path.of("shards/one.safetensors"));
        List<LocalNode> nodes = ring.grow(2);

        JsonNode added = nodes.get(0)
                .ringpull("add", model.normalize().toString(), "--json")
                .json();
        Files.write(file, new byte[weights.length]); // in place
        Digest root = Digest.parse(added.path("root").asText());
        nodes.get(1).awaitHolder(nodes.get(0).name(), root);
        Path all = temp.resolve("all");
        nodes.get(1).ringpull("pull", root.toString(), "--to", all.toString());
        Digest one = Digest.of(weights);
        nodes.get(1).ringpull("pull", one.toString(), "--to", temp.toString());

        assertThat(added.at("/files/1/digest").asText()).isEqualTo(one.toString());
        assertThat(all.resolve("shards/one.safetensors")).hasBinaryContent(weights);
        assertThat(all.resolve("link")).hasBinaryContent(weights);
        assertThat(all.resolve("empty")).isEmptyFile();
        assertThat(temp.resolve(one.hex())).hasBinaryContent(weights);
    }

    @Test
    void emptyFoldersAreKeptAndPartFilesIgnored() throws Exception {
        Path folder = Files.createDirectories(temp.resolve("model/empty")).resolveSibling("");
        Files.writeString(folder.resolve("a.bin"), "whole");
        Files.writeString(folder.resolve(".ringpull-" + UUID.randomUUID() + ".part"), "incomplete");
        LocalNode node = ring.grow(1).getFirst();
        Path copy = temp.resolve("copy");

        Ran added = node.ringpull("add", folder.toString(), "--json");
        node.ringpull("pull", added.json().path("root").asText(), "--to", copy.toString());

        assertThat(added.err()).contains("ignored");
        assertThat(added.json().path("files")).hasSize(1);
        assertThat(copy.resolve("a.bin")).hasContent("whole");
        assertThat(copy.resolve("empty")).isEmptyDirectory();
    }

    @Test
    void aFileWhoseDigestIsKnownLeavesItsServerOnce() throws Exception {
        byte[] data = OriginContract.random(9 * MIB);
        try (ModelHub server = new ModelHub()) {
            server.with("data.bin", data);
            String registry = "[[registry]]\nname = '" + server.url().getAuthority() + "'";

            ring.atOnce(ring.grow(2, config -> config.more(registry)), node -> fromUrl(node, server));

            assertThat(server.storageBytes()).isLessThan(12 * MIB);
        }
    }

    private Ran fromUrl(LocalNode node, ModelHub server) throws Exception {
        byte[] bytes = Objects.requireNonNull(server.files().get("data.bin"));
        String url = server.url() + "/" + ModelHub.MODEL + "/resolve/main/data.bin";
        Path folder = temp.resolve("from-url-" + node.name());
        Ran result = node.ringpull("pull", url, "--sha256", Digest.of(bytes).hex(), "--to", folder.toString());
        assertThat(folder.resolve("data.bin")).hasBinaryContent(bytes);
        return result;
    }

    @Test
    void aSmallTreeKeepsItsLinksAndTimesAndItsCopyIsAddedWithTheSameDigest() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path tree = temp.resolve("tree");
        SmallFileTree.write(tree, "lib/module.py", "source");
        SmallFileTree.write(tree, "pyvenv.cfg", "home");
        Files.createSymbolicLink(tree.resolve("lib64"), Path.of("lib"));
        Files.createSymbolicLink(tree.resolve("lib/libcuda.so"), Path.of("../../nowhere"));
        Files.createSymbolicLink(Files.createDirectory(tree.resolve("bin")).resolve("python"), Path.of("/bin/sh"));
        Path to = temp.resolve("to");

        String root = nodes.getFirst()
                .ringpull("add", tree.toString(), "--name", "env", "--json")
                .json()
                .path("root")
                .asText();
        nodes.getLast().ringpull("pull", "ring://env", "--to", to.toString());

        assertThat(SmallFileTree.describe(to)).isEqualTo(SmallFileTree.describe(tree));
        assertThat(nodes.getLast().ringpull("add", to.toString()).out()).contains(root);
    }

    @Test
    void aRegistrysCopyOfAListHasNoLinkOutOfItsFolder() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path tree = temp.resolve("tree");
        SmallFileTree.write(tree, "file", "text");
        Files.createSymbolicLink(tree.resolve("out"), temp);
        String root = node.ringpull("add", tree.toString(), "--links", "keep", "--json")
                .json()
                .path("root")
                .asText();
        byte[] index = Files.readAllBytes(node.storedFile(Digest.parse(root)));
        String page = Mapper.JSON.readTree(index).at("/manifests/0/digest").asText();
        ring.registry().tag("page", Files.readAllBytes(node.storedFile(Digest.parse(page))));
        ring.registry().tag("v1", index);

        Ran ran = node.run("pull", LocalRing.REGISTRY + "/team/app:v1", "--to", temp + "/to");

        assertThat(ran.exitCode()).isNotZero();
        assertThat(ran.toString()).contains("a link that may lead out of the folder");
        assertThat(Files.isSymbolicLink(temp.resolve("to/out"))).isFalse();
    }
}
