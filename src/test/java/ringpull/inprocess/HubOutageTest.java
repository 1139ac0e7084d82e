package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** Models load through a daemon although the hub breaks off a download, or is gone. */
class HubOutageTest extends LocalRingFixture {
    private static final byte[] WEIGHTS = OriginContract.random(5 * MIB + 17);
    private static final String FOLDER = "/hf/" + ModelHub.MODEL + "/resolve/main/";

    private ModelHub hub;
    private LocalNode node;

    @BeforeEach
    void start() throws IOException, InterruptedException {
        hub = new ModelHub()
                .with("weights/model.safetensors", WEIGHTS)
                .with("config.json", "{\"hidden_size\": 8}".getBytes(StandardCharsets.UTF_8));
        node = ring.join(ring.config("n1").more("[hub]\nendpoints = ['" + hub.url() + "']"));
    }

    @AfterEach
    void stop() {
        hub.close();
    }

    /** Asks again after a Retry-After, as the hub's clients do. */
    private HttpResponse<byte[]> get(String path, String... headers) throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(List.of("User-Agent", "hf_hub/1.0"));
        all.addAll(List.of(headers));
        List<HttpResponse<byte[]>> answers = new ArrayList<>();
        Await.until("an answer for " + path, () -> {
            answers.add(node.send("GET", path, all.toArray(String[]::new)));
            return answers.getLast().headers().firstValue("retry-after").isEmpty();
        });
        return answers.getLast();
    }

    @Test
    void whatTheRingKnowsLoadsWhileTheHubIsGone() throws Exception {
        String main = "/hf/api/models/" + ModelHub.MODEL + "/revision/main";
        get(FOLDER + "config.json");
        byte[] newer = "{\"hidden_size\": 16}".getBytes(StandardCharsets.UTF_8);
        hub.commit("f".repeat(40), "config.json", newer);
        Await.until(
                "what main means now",
                () -> Arrays.equals(get(FOLDER + "config.json").body(), newer));
        HttpResponse<byte[]> before = get(main);
        hub.stop();

        // For a second the answer counts as fresh.
        Await.until(
                "an answer that says how old it is",
                () -> get(main).headers().firstValue("age").isPresent());
        HttpResponse<byte[]> revision = get(main);
        HttpResponse<byte[]> config = get(FOLDER + "config.json");

        assertThat(revision.body()).isEqualTo(before.body());
        assertThat(config.body()).isEqualTo(newer);
    }

    @Test
    void downloadsGoOnWhereTheyWereBrokenOff() throws Exception {
        hub.cutNext();
        HttpResponse<byte[]> rest = get(FOLDER + "weights/model.safetensors", "Range", "bytes=5000000-");

        assertThat(rest.statusCode()).isEqualTo(206);
        assertThat(Digest.of(rest.body())).isEqualTo(Digest.of(Arrays.copyOfRange(WEIGHTS, 5_000_000, WEIGHTS.length)));
    }
}
