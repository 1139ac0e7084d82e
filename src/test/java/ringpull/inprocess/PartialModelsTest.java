package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.ls;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** {@code ls} calls a model complete only if the node has all of its files. */
class PartialModelsTest extends HubRingFixture {
    private static boolean isComplete(LocalNode node, String... options) {
        return ls(node, options).getFirst().path("complete").asBoolean();
    }

    /** A client has its last byte before the file is stored. Until then, the model is listed as incomplete. */
    private static void assertPartial(LocalNode node) throws InterruptedException {
        node.awaitIdle();
        assertThat(node.run("ls", NAME).out()).endsWith("partial\n");
    }

    @Test
    void aLoaderCompletesAModelOnlyWithItsLastFile() throws Exception {
        LocalNode node = grow(1).getFirst();

        node.send("GET", FILES + "main/config.json");
        assertPartial(node);
        assertThat(isComplete(node, NAME)).isFalse();
        assertThat(isComplete(node, NAME, "--everywhere")).isFalse();

        snapshot(node);
        assertThat(isComplete(node, NAME)).isTrue();
        assertThat(isComplete(node, NAME, "--everywhere")).isTrue();
    }

    @Test
    void aLoadersCopyAndAPulledCopyCountTogether() throws Exception {
        List<LocalNode> nodes = grow(2);
        nodes.getFirst().ringpull("pull", NAME);
        snapshot(nodes.getLast());
        assertThat(isComplete(nodes.getLast(), NAME)).isTrue();

        for (LocalNode node : nodes) {
            assertThat(ls(node, NAME, "--everywhere").getFirst().path("nodes").asInt())
                    .isEqualTo(2);
        }
    }

    @Test
    void pullsWithPatternsAddUp() throws Exception {
        LocalNode node = grow(1).getFirst();

        node.ringpull("pull", NAME, "--include=*.json");
        assertThat(isComplete(node, NAME)).isFalse();

        node.ringpull("pull", NAME, "--exclude=*.json");
        assertThat(isComplete(node, NAME)).isTrue();
    }

    /** The first pull learns no digest of a small file, so the second one records another list. */
    @Test
    void aModelNeedsOnlyOneOfItsFileLists() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode node = nodes.getFirst();
        node.ringpull("pull", NAME, "--exclude=*.json");
        Path first = fileLists(node).getFirst();
        node.ringpull("pull", NAME);
        assertThat(fileLists(node)).hasSize(2);
        nodes.getLast().ringpull("pull", NAME);
        Await.until(
                "two holders",
                () -> ls(nodes.getFirst(), NAME).getFirst().path("nodes").asInt() == 2);

        node = restartWithout(node, first);
        assertThat(isComplete(node, NAME)).isTrue();

        node = restartWithout(node, fileLists(node).getFirst());
        assertThat(isComplete(node, NAME)).isFalse();
    }

    @Test
    void aModelWithOnlyItsFirstFileListIsPinnedAndServedInAnOutage() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME, "--exclude=*.json");
        Path first = fileLists(node).getFirst();
        node.ringpull("pull", NAME);
        List<Path> later = fileLists(node);
        later.remove(first);
        node = restartWithout(node, later.getFirst());
        hub.stop();
        node.ringpull("pin", NAME);
        snapshot(node);
    }

    private LocalNode restartWithout(LocalNode node, Path blob) throws Exception {
        node.stop();
        Files.delete(blob);
        return ring.join(node.config());
    }

    private static List<Path> fileLists(LocalNode node) throws IOException {
        List<Path> lists = new ArrayList<>();
        try (Stream<Path> files = Files.walk(node.config().directory().resolve("state/blobs"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (Files.readString(file, StandardCharsets.ISO_8859_1).startsWith("ringpull commit")) {
                    lists.add(file);
                }
            }
        }
        return lists;
    }

    @Test
    void aGatedModelIsStillCompleteAfterARestart() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();
        node.send("GET", FILES + "main/weights/model.safetensors", TOKEN);
        assertPartial(node);
        assertThat(isComplete(node, NAME)).isFalse();

        Ran pinned = Ran.pin(node.socket(), Map.of("HF_TOKEN", ModelHub.TOKEN.substring("Bearer ".length())), NAME);
        assertThat(pinned.out()).contains("2 blobs");
        node.stop();

        assertThat(isComplete(ring.join(node.config()), NAME)).isTrue();
    }
}
