package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.SmallFileTree.describe;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;

/** Trees whose small files {@code ringpull add} puts into packs. */
@Slow
class PackedTreeTest extends LocalRingFixture {
    private static final String NAME = "ring://env";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private static JsonNode add(LocalNode node, Path tree, String... options) {
        return node.ringpull(Stream.concat(Stream.of("add", tree.toString(), "--json"), Stream.of(options))
                        .toArray(String[]::new))
                .json();
    }

    private static String root(JsonNode added) {
        return added.path("root").asText();
    }

    private static Ran pull(LocalNode node, String name, Path to, String... options) {
        return node.ringpull(Stream.concat(Stream.of("pull", name, "--to", to.toString()), Stream.of(options))
                .toArray(String[]::new));
    }

    @Test
    void aCopyEqualsItsTreeAndIsAddedWithTheSameDigest() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        Path outside = SmallFileTree.write(temp, "python", "interpreter");
        Files.createSymbolicLink(tree.resolve("bin/absolute"), outside);
        Files.createSymbolicLink(tree.resolve("bin/relative"), Path.of("../../python"));
        Files.createSymbolicLink(tree.resolve("bin/python3"), Path.of("absolute"));
        JsonNode added = add(nodes.getFirst(), tree, "--links", "follow");
        nodes.getLast().awaitHolder(nodes.getFirst().name(), Digest.parse(root(added)));
        Path to = temp.resolve("to");

        Ran first = pull(nodes.getLast(), root(added), to);
        JsonNode again = pull(nodes.getLast(), root(added), to, "--json").json();

        for (String followed : List.of("bin/absolute", "bin/relative")) {
            Files.delete(tree.resolve(followed));
            SmallFileTree.write(tree, followed, "interpreter");
        }
        assertThat(describe(to)).isEqualTo(describe(tree));
        assertThat(first.out()).doesNotContain("m17.py").contains("has 5010 of 5010");
        assertThat(added.path("files")).hasSize(5_006);
        assertThat(again.at("/to/files").findValuesAsText("state"))
                .filteredOn("same"::equals)
                .hasSize(5_010);
        JsonNode listed = NamesTest.ls(nodes.getLast()).getFirst();
        assertThat(listed.path("complete").asBoolean()).isTrue();
        assertThat(listed.path("blobs").asInt()).isLessThan(150);
        assertThat(root(add(nodes.getLast(), to))).isEqualTo(root(added));

        Map<String, String> before = describe(to);
        Files.setLastModifiedTime(tree.resolve("lib/p1/m1.py"), FileTime.fromMillis(0));
        SmallFileTree.write(tree, "lib/p2/m2.py", "rebuilt");
        Ran refused = nodes.getLast().run("pull", root(add(nodes.getLast(), tree)), "--to", to.toString());
        assertThat(refused.err()).contains("lib/p2/m2.py exists with different content");
        assertThat(describe(to)).isEqualTo(before);
    }

    @Test
    void aNewVersionCostsOnlyItsChangesAndNewTimesCostNoPack() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode worker = nodes.getLast();
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        Path to = temp.resolve("to");
        Path atomic = temp.resolve("atomic");
        add(nodes.getFirst(), tree, "--name", "env");
        pull(worker, NAME, to);
        pull(worker, NAME, atomic, "--atomic");
        worker.awaitIdle();
        long wholeBytes = worker.fromPeers();

        SmallFileTree.writePackage(tree, 7, "second", SmallFileTree.FILES_PER_PACKAGE + 3);
        JsonNode updated = add(nodes.getFirst(), tree, "--name", "env");
        pull(worker, NAME, to);
        worker.awaitIdle();

        assertThat(describe(to)).isEqualTo(describe(tree));
        assertThat(updated.path("moved_bytes").asLong()).isBetween(1L, wholeBytes / 20);
        assertThat(worker.fromPeers() - wholeBytes).isBetween(1L, wholeBytes / 10);

        for (String name : List.of("lib/p3/m3.py", "lib/native.so")) {
            Files.setLastModifiedTime(tree.resolve(name), FileTime.from(Instant.parse("2025-01-01T00:00:00.5Z")));
        }
        JsonNode touched = add(nodes.getFirst(), tree, "--name", "env");
        JsonNode pulled = pull(worker, NAME, to, "--json").json();
        pull(worker, NAME, atomic, "--atomic");

        assertThat(root(touched)).isNotEqualTo(root(updated));
        assertThat(touched.path("moved_bytes").asLong(-1)).isZero();
        assertThat(pulled.at("/to/files").findValuesAsText("state")).doesNotContain("copied");
        assertThat(describe(to)).isEqualTo(describe(tree));
        assertThat(describe(atomic)).isEqualTo(describe(tree));
    }

    @Test
    void aNewTimeDoesNotChangeAFileOutsideTheFolder() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        Path to = temp.resolve("to");
        pull(node, root(add(node, tree)), to);
        Path snapshot = Files.createLink(temp.resolve("snapshot"), to.resolve("lib/p3/m3.py"));
        FileTime before = Files.getLastModifiedTime(snapshot);
        Files.setLastModifiedTime(tree.resolve("lib/p3/m3.py"), FileTime.fromMillis(0));

        pull(node, root(add(node, tree)), to);

        assertThat(Files.getLastModifiedTime(snapshot)).isEqualTo(before);
    }

    @Test
    void aFolderIsUpdatedFromSingleFilesToPacksAndBack() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path small = temp.resolve("small");
        SmallFileTree.writePackage(small, 0, "first", 3);
        for (String name :
                List.of("removed", "lib64/deep/becomes-a-link", "lib64/file", "bin/native", "lib/p1/m1.py")) {
            SmallFileTree.write(small, name, "of the small tree");
        }
        Path packed = SmallFileTree.packed(temp.resolve("packed"));
        Path to = temp.resolve("to");
        add(node, small, "--name", "env");
        pull(node, NAME, to);
        SmallFileTree.write(to, "own", "the user's");

        add(node, packed, "--name", "env");
        Files.delete(to.resolve("lib64/deep/becomes-a-link")); // as after an interrupted update
        pull(node, NAME, to);
        Map<String, String> found = describe(to);
        assertThat(found.remove("own")).isNotNull();
        assertThat(found).isEqualTo(describe(packed));

        Files.delete(packed.resolve("lib/p9/m9.py"));
        Files.delete(packed.resolve("bin/native"));
        Files.createSymbolicLink(packed.resolve("bin/native"), Path.of("tool"));
        add(node, packed, "--name", "env");
        Files.delete(to.resolve("bin/native"));
        Files.createSymbolicLink(to.resolve("bin/native"), Path.of("../own"));
        assertThat(node.run("pull", NAME, "--to", to.toString()).err()).contains("nothing in", "bin/native exists");
        Files.delete(to.resolve("bin/native"));
        Files.createSymbolicLink(to.resolve("bin/native"), Path.of("../lib64/native.so"));
        pull(node, NAME, to);
        Files.delete(to.resolve("own"));
        assertThat(describe(to)).isEqualTo(describe(packed));

        add(node, small, "--name", "env");
        pull(node, NAME, to);
        assertThat(describe(to).keySet()).isEqualTo(describe(small).keySet());
        assertThat(FolderFixture.content(to)).isEqualTo(FolderFixture.content(small));
    }

    @Test
    void copiesAndDrainsMoveThePacksAndADamagedPackIsRepaired() throws Exception {
        List<LocalNode> nodes = ring.grow(3, config -> config.more("[hub]\npublished = ['env']"));
        Path tree = SmallFileTree.packed(temp.resolve("tree"));
        JsonNode added = add(nodes.getFirst(), tree, "--name", "env", "--copies", "2");
        LocalNode second = ring.node(added.at("/copies/1").asText());
        LocalNode third = nodes.get(1).equals(second) ? nodes.get(2) : nodes.get(1);
        second.ringpull("drain");
        second.stop();
        Path pack = third.storedFile(Digest.parse(third.ringpull("pull", NAME, "--json")
                .json()
                .path("blobs")
                .valueStream()
                .filter(blob -> blob.path("role").asText().equals("layer")
                        && blob.path("size_bytes").asInt() < 100_000
                        && blob.path("size_bytes").asInt() > 0)
                .findFirst()
                .orElseThrow()
                .path("digest")
                .asText()));
        Files.write(pack, new byte[(int) Files.size(pack)]);

        pull(third, NAME, temp.resolve("to"));

        assertThat(describe(temp.resolve("to"))).isEqualTo(describe(tree));
        assertThat(third.run("pull", "hf://env").err()).contains("cannot be served as a model", "packed");
    }
}
