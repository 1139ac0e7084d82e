package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.delta.Checkpoints;
import ringpull.transport.Await;

/** A model of the hub as the base of a first checkpoint. Every client can read a delta, so the model must be public. */
class ModelAsBaseTest extends HubRingFixture {
    private static final String FILE = "weights/model.safetensors";

    private final byte[] tuned = Checkpoints.step(new Random(1), WEIGHTS);

    private Ran publish(LocalNode node, String... more) throws IOException {
        Path folder = Files.createDirectories(temp.resolve("step/weights")).resolveSibling("");
        Files.write(folder.resolve(FILE), tuned);
        return node.run(Stream.concat(
                        Stream.of("add", folder.toString(), "--name", "tuned", "--copies=1", "--json"), Stream.of(more))
                .toArray(String[]::new));
    }

    @Test
    void aPublicModelIsABaseUntilTheHubWithdrawsIt() throws Exception {
        List<LocalNode> nodes = grow(3);
        nodes.forEach(node -> node.ringpull("pull", NAME));
        assertThat(publish(nodes.get(0), "--base", NAME)
                        .json()
                        .path("moved_bytes")
                        .asLong())
                .isLessThan(WEIGHTS.length / 10);
        assertThat(reusedBytes(nodes.get(1))).isPositive();

        hub.gate();
        Await.until(
                "the hub's refusal",
                () -> nodes.get(2).send("GET", FILES + "main/" + FILE).statusCode() != 200);

        assertThat(reusedBytes(nodes.get(2))).isZero();
        assertThat(publish(nodes.get(2), "--base", NAME).err()).contains("is private");
    }

    private long reusedBytes(LocalNode node) {
        Path folder = temp.resolve("at-" + node);
        JsonNode pulled = node.ringpull("pull", "ring://tuned", "--to", folder.toString(), "--json")
                .json();
        assertThat(folder.resolve(FILE)).hasBinaryContent(tuned);
        return pulled.path("bytes_reused").asLong();
    }

    @Test
    void aGatedModelIsNoBase() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();
        assertThat(Ran.pull(node.socket(), Map.of("HF_TOKEN", "hf_good"), NAME).exitCode())
                .isZero();

        assertThat(publish(node, "--base", NAME).exitCode()).isEqualTo(1);
        assertThat(node.run("pull", "ring://tuned").exitCode()).isEqualTo(5);
    }
}
