package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.origin.hub.ModelHub;

/** Advice follows the reason of a failure, whatever words its message has. */
class FailureReasonsTest extends HubRingFixture {
    private Ran pull(LocalNode node, String... arguments) {
        return Ran.pull(node.socket(), Map.of("HOME", temp.toString()), arguments);
    }

    @Test
    void aTokenizerThatFailsOrIsMissingNeedsNoToken() throws Exception {
        hub.with("tokenizer.json", "{}".getBytes(StandardCharsets.UTF_8));
        hub.route("/" + ModelHub.MODEL + "/resolve/" + ModelHub.COMMIT + "/tokenizer.json", exchange -> {
            try (exchange) {
                exchange.sendResponseHeaders(500, -1);
            }
        });
        LocalNode node = grow(1).getFirst();

        Ran missing = pull(node, NAME + "/tokenizer.model");
        Ran failed = pull(node, NAME, "--json");

        assertThat(List.of(failed.exitCode(), missing.exitCode())).containsExactly(1, 5);
        assertThat(List.of(failed.err(), missing.err()))
                .allSatisfy(err -> assertThat(err).contains("tokenizer.").doesNotContain("HF_TOKEN"));
        assertThat(failed.json().findValues("reason")).isEmpty();
    }

    @Test
    void aModelWithAPublicListAndGatedFilesNeedsAToken() throws Exception {
        hub.gateFiles();
        LocalNode node = grow(1).getFirst();

        for (Ran ran : List.of(pull(node, NAME), pull(node, NAME, "--to=" + temp + "/to"))) {
            assertThat(ran.exitCode()).isEqualTo(1);
            assertThat(ran.err()).contains("HF_TOKEN");
        }
    }

    @Test
    void aBucketOfTheHubIsNotCalledAMissingModel() throws Exception {
        LocalNode node = grow(1).getFirst();
        String bucket = "hf://buckets/team/data/file";

        assertThat(List.of(
                        pull(node, bucket),
                        pull(node, bucket, "--everywhere"),
                        pull(node, bucket, "--to=" + temp + "/to"),
                        Ran.pin(node.socket(), Map.of("HOME", temp.toString()), bucket)))
                .allSatisfy(ran -> NamesTest.assertEnds(ran, 2, "hf buckets sync"));
    }
}
