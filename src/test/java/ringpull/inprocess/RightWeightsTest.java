package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;

/** {@code pull --to} succeeds only if a loader then gets the model's own weights. */
@BesideOthers
class RightWeightsTest extends HubRingFixture {
    @Test
    void damagedFilesOfTheStoreAreDownloadedAgain() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        for (byte[] file : List.of(WEIGHTS, CONFIG)) {
            Files.writeString(node.storedFile(Digest.of(file)), "damage", StandardOpenOption.WRITE);
        }

        node.ringpull("pull", "--to=" + temp.resolve("to"), NAME);

        assertThat(temp.resolve("to/weights/model.safetensors")).hasBinaryContent(WEIGHTS);
        assertThat(temp.resolve("to/config.json")).hasBinaryContent(CONFIG);
    }

    @Test
    void aSingleFileThatWouldHideTheShardsStopsThePull() throws Exception {
        hub.with("model.safetensors.index.json", CONFIG);
        Path to = Files.createDirectory(temp.resolve("to"));
        Files.writeString(to.resolve("model.safetensors"), "old");

        assertEnds(grow(1).getFirst().run("pull", "--to=" + to, NAME), 1, "model.safetensors instead of the shards");
        assertThat(to.toFile().list()).containsExactly("model.safetensors");
    }
}
