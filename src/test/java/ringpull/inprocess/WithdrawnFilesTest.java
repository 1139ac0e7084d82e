package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.transport.Await;

/** A published model often has some files of the hub's model from which it was trained. */
class WithdrawnFilesTest extends HubRingFixture {
    private static final String FILE = "weights/model.safetensors";

    private LocalNode join() throws IOException, InterruptedException {
        return ring.grow(1, config -> config.more("[hub]\npublished = ['acme/*']\nendpoints = ['" + hub.url() + "']"))
                .getFirst();
    }

    @Test
    void aPublishedVersionKeepsAFileThatTheHubHasWithdrawn() throws Exception {
        LocalNode trainer = join();
        LocalNode holder = join();
        Path folder = Files.createDirectory(temp.resolve("tuned"));
        Files.write(folder.resolve("config.json"), CONFIG);
        holder.ringpull("pull", NAME);
        trainer.ringpull("add", folder.toString(), "--name", "acme/tuned", "--copies=2");
        LocalNode reader = join();
        LocalNode newcomer = join();
        reader.ringpull("pull", NAME);
        newcomer.awaitHolder(holder.name(), Digest.of(CONFIG));
        trainer.kill();
        hub.gate();
        for (LocalNode node : List.of(holder, reader)) {
            Await.until(
                    "the hub's refusal",
                    () -> node.send("GET", FILES + "main/" + FILE).statusCode() != 200);
        }
        assertThat(reader.send("GET", "/v2/any/blobs/" + Digest.of(CONFIG)).statusCode())
                .isNotEqualTo(200);

        for (LocalNode node : List.of(newcomer, reader, holder)) {
            node.ringpull("pull", "ring://acme/tuned", "--to", temp + "/" + node);
            assertThat(temp.resolve(node + "/config.json")).hasBinaryContent(CONFIG);
            assertThat(node.send("GET", "/acme/tuned/resolve/main/config.json").body())
                    .isEqualTo(CONFIG);
            assertThat(node.send("GET", "/v2/any/blobs/" + Digest.of(WEIGHTS)).statusCode())
                    .isNotEqualTo(200);
        }
    }
}
