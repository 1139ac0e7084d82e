package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import ringpull.catalog.hub.Hub;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;

/** {@code holders} and {@code trace} of a model whose large file the hub lists by its SHA-256, and whose small one it does not. */
class ModelQuestionsTest extends DaemonFixture {
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    private static final String TREE = "api/models/team/Model/tree/" + COMMIT + "?recursive=true&expand=false";

    private Optional<Duration> age = Optional.empty();

    private Hub.Said answer(HubPath path) {
        return switch (path.text()) {
            case "api/models/team/Model/revision/main" -> said("{\"sha\": \"" + COMMIT + "\"}", Map.of());
            case TREE ->
                said("""
                    [{"type": "directory", "path": "weights"},
                     {"type": "file", "path": "weights/a.bin", "size": 3000, "lfs": {"oid": "%s"}}]
                    """.formatted(Digest.of(layer).hex()), Map.of("link", "<" + TREE + "&cursor=2>; rel=\"next\""));
            case TREE + "&cursor=2" -> said("[{\"type\": \"file\", \"path\": \"my config\", \"size\": 20}]", Map.of());
            case "team/Model/resolve/" + COMMIT + "/my%20config" ->
                new Hub.Said(
                        new HubAnswer(
                                200,
                                new TreeMap<>(),
                                Optional.of(new HubAnswer.HubFile(Digest.of(config), config.length)),
                                new byte[0]),
                        age);
            default -> new Hub.Said(new HubAnswer(401, new TreeMap<>(), Optional.empty(), new byte[0]), age);
        };
    }

    private Hub.Said said(String json, Map<String, String> headers) {
        byte[] body = json.getBytes(StandardCharsets.UTF_8);
        return new Hub.Said(new HubAnswer(200, new TreeMap<>(headers), Optional.empty(), body), age);
    }

    @Test
    void aModelIsATableOfItsFiles() throws IOException {
        daemon.hub.says(this::answer);
        daemon.hold(layer);
        daemon.ring.hold(nodeB, Digest.of(config), config.length);
        daemon.journal.note(Digest.of(config), "peer", "node-b", config.length, "");

        Ran holders = ringpull("holders", "hf://team/Model");
        Ran folder = ringpull("holders", "hf://team/Model@main/weights/");
        age = Optional.of(Duration.ofMinutes(7));
        Ran trace = ringpull("trace", "hf://team/Model/my config");

        assertThat(holders.exitCode()).as(holders.err()).isZero();
        assertThat(holders.out().lines())
                .satisfiesExactly(
                        name -> assertThat(name).isEqualTo("hf://team/Model@main is " + COMMIT),
                        heading -> assertThat(heading).matches("FILE +DIGEST +SIZE +HOLDERS +MEMBERS"),
                        weights ->
                                assertThat(weights).matches("weights/a.bin +" + Digest.of(layer) + " .*1 +node-a\\*"),
                        small -> assertThat(small).matches("my config +" + Digest.of(config) + " +20 B +1 +node-b"));
        assertThat(folder.out()).contains("weights/a.bin").doesNotContain("my config");
        assertThat(trace.out()).contains("said 7 min ago").containsPattern("my config +peer +node-b");
    }

    @Test
    void aModelIsPulledFileByFile() throws IOException {
        daemon.hub.says(this::answer);
        daemon.giveTo(nodeB, layer);
        daemon.hold(config);

        Ran ran = ringpull("pull", "hf://team/Model");

        assertThat(ran.exitCode()).as(ran.err()).isZero();
        assertThat(ran.out()).contains("hf://team/Model@main is " + COMMIT, "done, from node-b", "already here");
        assertThat(daemon.store.find(Digest.of(layer))).isPresent();
    }

    @Test
    void aHubThatCannotBeReachedIsNamedWithWhatToDo() {
        assertThat(ringpull("holders", "hf://team/Model").err())
                .contains("this test has no hub", "check [hub] endpoints, and the network to them");
    }

    @Test
    void whatIsNotThereOrNotPublicIsNotFound() {
        daemon.hub.says(this::answer);

        assertThat(ringpull("holders", "hf://team/Model/none").exitCode()).isEqualTo(5);
        assertThat(ringpull("trace", "hf://team/Other").err()).contains("to nobody without a token");
        assertThat(ringpull("holders", "hf://team").exitCode()).isEqualTo(2);
    }
}
