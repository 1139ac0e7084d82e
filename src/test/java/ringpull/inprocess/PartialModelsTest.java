package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.ls;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.origin.hub.ModelHub;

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
