package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** A ring with a secret, in front of a hub with one model. */
abstract class HubRingFixture extends LocalRingFixture {
    static final byte[] WEIGHTS = OriginContract.random(LocalRing.MIB + 17);
    static final byte[] CONFIG = "{\"hidden_size\": 8}".getBytes(UTF_8);
    static final String NAME = "hf://" + ModelHub.MODEL;
    static final String API = "/hf/api/models/" + ModelHub.MODEL;
    static final String FILES = "/hf/" + ModelHub.MODEL + "/resolve/";
    static final String AT_COMMIT = FILES + ModelHub.COMMIT + "/";
    static final String TREE = API + "/tree/" + ModelHub.COMMIT + "?recursive=true&expand=false";
    static final String[] TOKEN = {"Authorization", ModelHub.TOKEN};

    ModelHub hub;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    @BeforeEach
    void openHub() throws IOException {
        hub = new ModelHub().with("weights/model.safetensors", WEIGHTS).with("config.json", CONFIG);
    }

    @AfterEach
    void closeHub() {
        hub.close();
    }

    List<LocalNode> grow(int count) throws IOException, InterruptedException {
        return ring.grow(count, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']"));
    }

    static String header(HttpResponse<?> response, String name) {
        return response.headers().firstValue(name).orElse("");
    }

    static String text(HttpResponse<byte[]> response) {
        return new String(response.body(), UTF_8);
    }

    /** Sends what snapshot_download sends, compares the files, and waits until they are stored. */
    void snapshot(LocalNode node, String... headers) throws IOException, InterruptedException {
        assertThat(text(node.send("GET", API + "/revision/main", headers))).contains(ModelHub.COMMIT);
        assertThat(node.send("GET", TREE, headers).statusCode()).isEqualTo(200);
        for (Map.Entry<String, byte[]> file : hub.files().entrySet()) {
            HttpResponse<byte[]> head = node.send("HEAD", AT_COMMIT + file.getKey(), headers);
            assertThat(head.statusCode())
                    .as("%s: %s", file.getKey(), head.headers())
                    .isEqualTo(200);
            assertThat(Digest.of(
                            node.send("GET", AT_COMMIT + file.getKey(), headers).body()))
                    .as(file.getKey())
                    .isEqualTo(Digest.of(file.getValue()));
        }
        node.awaitIdle();
    }
}
