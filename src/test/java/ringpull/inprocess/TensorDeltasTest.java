package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.delta.Checkpoints;

/** Deltas between versions whose tensors are in other files, and the bytes that commands report for a delta. */
class TensorDeltasTest extends LocalRingFixture {
    private static final int TENSORS = 12;
    private static final int TENSOR_BYTES = MIB / 2;

    private int folders;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    /** The first {@code changed} tensors have new bytes. */
    private static Map<String, byte[]> shards(int count, String prefix, int seed, int changed) {
        Map<String, byte[]> files = new HashMap<>();
        for (int shard = 0; shard < count; shard++) {
            Map<String, byte[]> tensors = new LinkedHashMap<>();
            for (int i = shard; i < TENSORS; i += count) {
                tensors.put(
                        prefix + "layer." + i,
                        Checkpoints.random(new Random(seed + i + (i < changed ? 100 : 0)), TENSOR_BYTES));
            }
            files.put("model-" + shard + "-of-" + count + ".safetensors", Checkpoints.safetensors("", tensors));
        }
        return files;
    }

    private String folder(Map<String, byte[]> files) throws IOException {
        Path folder = temp.resolve("folder" + folders++);
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            Files.createDirectories(folder.resolve(file.getKey()).resolveSibling(""));
            Files.write(folder.resolve(file.getKey()), file.getValue());
        }
        return folder.toString();
    }

    private long reusedBytes(LocalNode node, Map<String, byte[]> files) {
        Path to = temp.resolve("pulled" + folders++);
        JsonNode pulled = node.ringpull("pull", "ring://tuned", "--to", to.toString(), "--json")
                .json();
        files.forEach((path, bytes) -> assertThat(to.resolve(path)).hasBinaryContent(bytes));
        return pulled.path("bytes_reused").asLong();
    }

    @ParameterizedTest
    @CsvSource({"3, '', 1, ''", "1, '', 3, ''", "3, '', 2, bert.", "2, bert., 3, ''"})
    void tensorsArePairedAcrossFiles(int oldShards, String oldPrefix, int newShards, String newPrefix)
            throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        nodes.getFirst().ringpull("add", folder(shards(oldShards, oldPrefix, 0, 0)), "--name", "base", "--copies=1");
        nodes.getLast().ringpull("pull", "ring://base");
        Map<String, byte[]> tuned = shards(newShards, newPrefix, 0, 1);

        Ran added = nodes.getFirst()
                .ringpull("add", folder(tuned), "--name", "tuned", "--copies=1", "--base", "ring://base");

        assertThat(added.err()).isEmpty();
        assertThat(reusedBytes(nodes.getLast(), tuned)).isGreaterThan((TENSORS - 2L) * TENSOR_BYTES);
    }

    @Test
    void equalNamesArePairedWithinTheirFolder() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Map<String, byte[]> base = new HashMap<>();
        Map<String, byte[]> tuned = new HashMap<>();
        for (int part = 1; part <= 2; part++) {
            String folder = "encoder" + part + "/";
            shards(2, "", 1_000 * part, 0).forEach((path, bytes) -> base.put(folder + path, bytes));
            shards(1, "", 1_000 * part, 0).forEach((path, bytes) -> tuned.put(folder + path, bytes));
        }
        node.ringpull("add", folder(base), "--name", "tuned", "--copies=1");

        JsonNode added = node.ringpull("add", folder(tuned), "--name", "tuned", "--copies=1", "--json")
                .json();

        assertThat(added.path("moved_bytes").asLong()).isLessThan(TENSOR_BYTES);
    }

    @Test
    void aNodeThatLacksOneShardOfTheBaseDownloadsTheWholeFile() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Map<String, byte[]> base = shards(2, "", 0, 0);
        nodes.getFirst().ringpull("add", folder(base), "--name", "tuned", "--copies=1");
        nodes.getLast()
                .ringpull(
                        "pull",
                        Digest.of(base.getOrDefault("model-0-of-2.safetensors", new byte[0]))
                                .toString());
        Map<String, byte[]> tuned = shards(1, "", 0, 1);
        nodes.getFirst().ringpull("add", folder(tuned), "--name", "tuned", "--copies=1");

        assertThat(reusedBytes(nodes.getLast(), tuned)).isZero();
    }

    @Test
    void aPromotedVersionKeepsItsDeltas() throws Exception {
        List<LocalNode> nodes = ring.grow(3);
        nodes.getFirst().ringpull("add", folder(shards(2, "", 0, 0)), "--name", "base", "--copies=1");
        nodes.getLast().ringpull("pull", "ring://base");
        Map<String, byte[]> tuned = shards(1, "", 0, 1);
        nodes.getFirst().ringpull("add", folder(tuned), "--name", "canary", "--copies=1", "--base", "base");

        nodes.get(1).ringpull("tag", "canary", "tuned", "--copies=1");

        assertThat(reusedBytes(nodes.getLast(), tuned)).isGreaterThan((TENSORS - 2L) * TENSOR_BYTES);
    }

    @Test
    void aBaseThatGivesNoDeltaSaysWhy() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        node.ringpull("add", folder(shards(2, "", 0, 0)), "--name", "base", "--copies=1");

        assertThat(node.ringpull("add", folder(shards(1, "a.b.", 0, 0)), "--name", "x", "--copies=1", "--base", "base")
                        .err())
                .contains("model-0-of-1.safetensors has no delta: no file of the base has its path");
        assertThat(node.ringpull(
                                "add", folder(shards(3, "", 0, TENSORS)), "--name", "x", "--copies=1", "--base", "base")
                        .err())
                .contains("would not save half", "2 more files");
        assertThat(node.ringpull("add", folder(shards(3, "", 500, 0)), "--name", "x", "--copies=1")
                        .err())
                .as("without --base")
                .isEmpty();
    }

    @Test
    void rolloutsAndTracesCountTheBytesOfTheDelta() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode trainer = nodes.getFirst();
        trainer.ringpull("add", folder(shards(1, "", 0, 0)), "--name", "tuned", "--copies=1");
        trainer.ringpull("pull", "--everywhere", "ring://tuned");
        long deltaBytes = trainer.ringpull(
                        "add", folder(shards(1, "", 0, 5)), "--name", "tuned", "--copies=1", "--json")
                .json()
                .path("moved_bytes")
                .asLong();

        JsonNode rollout = trainer.ringpull("pull", "--everywhere", "ring://tuned", "--json")
                .json();
        ring.awaitIdle();
        JsonNode everywhere = trainer.ringpull("trace", "--everywhere", "ring://tuned", "--json")
                .json();
        JsonNode local =
                nodes.getLast().ringpull("trace", "ring://tuned", "--json").json();

        assertThat(deltaBytes).isBetween(5L * TENSOR_BYTES, 6L * TENSOR_BYTES);
        assertThat(List.of(
                        rollout.path("downloaded_bytes"), everywhere.path("peer_bytes"), local.at("/sources/0/bytes")))
                .allSatisfy(bytes -> assertThat(bytes.asLong()).isBetween(deltaBytes, deltaBytes + 10_000));
    }
}
