package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import ringpull.api.control.TestDaemon;
import ringpull.catalog.hub.Hub;
import ringpull.cli.pull.PullView;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;

/** {@code holders} and {@code trace} of a model whose large file the hub lists by its SHA-256, and whose small one it does not. */
class ModelQuestionsTest extends DaemonFixture {
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    private static final String TREE = "api/models/team/Model/tree/" + COMMIT + "?recursive=true&expand=false";

    private Optional<Duration> age = Optional.empty();

    private Hub.Response answer(HubPath path) {
        return switch (path.text()) {
            case "api/models/team/Model/revision/main" -> response("{\"sha\": \"" + COMMIT + "\"}", Map.of());
            case TREE ->
                response(
                        """
                        [{"type": "directory", "path": "weights"},
                         {"type": "file", "path": "weights/a.bin", "size": 3000, "lfs": {"oid": "%s"}}]
                        """.formatted(Digest.of(layer).hex()), Map.of("link", "<" + TREE + "&cursor=2>; rel=\"next\""));
            case TREE + "&cursor=2" ->
                response("[{\"type\": \"file\", \"path\": \"my config\", \"size\": 20}]", Map.of());
            case "team/Model/resolve/" + COMMIT + "/my%20config" ->
                new Hub.Response(
                        new HubAnswer(
                                200,
                                new TreeMap<>(),
                                Optional.of(new HubAnswer.HubFile(Digest.of(config), config.length)),
                                new byte[0]),
                        age);
            default -> new Hub.Response(new HubAnswer(401, new TreeMap<>(), Optional.empty(), new byte[0]), age);
        };
    }

    private Hub.Response response(String json, Map<String, String> headers) {
        byte[] body = json.getBytes(StandardCharsets.UTF_8);
        return new Hub.Response(new HubAnswer(200, new TreeMap<>(headers), Optional.empty(), body), age);
    }

    @Test
    void aModelIsATableOfItsFiles() throws IOException {
        daemon.hub.answers(this::answer);
        daemon.hold(layer);
        daemon.ring.hold(nodeB, Digest.of(config), config.length);
        daemon.journal.note(Digest.of(config), "peer", "node-b", config.length, "");

        Ran holders = ringpull("holders", "hf://team/Model");
        Ran folder = ringpull("holders", "hf://team/Model@main/weights/");
        age = Optional.of(Duration.ofMinutes(7));
        Ran trace = ringpull("trace", "hf://team/Model/my config");

        assertThat(holders.exitCode()).as(holders.err()).isZero();
        assertThat(holders.out().lines().takeWhile(line -> !line.isEmpty()))
                .satisfiesExactly(
                        name -> assertThat(name).isEqualTo("hf://team/Model@main is " + COMMIT),
                        heading -> assertThat(heading).matches("FILE +DIGEST +SIZE +HOLDERS +MEMBERS"),
                        small -> assertThat(small).matches("my config +" + Digest.of(config) + " +20 B +1 +node-b"),
                        weights ->
                                assertThat(weights).matches("weights/a.bin +" + Digest.of(layer) + " .*1 +node-a\\*"));
        assertThat(folder.out()).contains("weights/a.bin").doesNotContain("my config");
        assertThat(trace.out()).contains("response from 7 min ago").containsPattern("my config +peer +node-b");
    }

    @Test
    void aModelIsPulledFileByFile() throws IOException {
        daemon.hub.answers(this::answer);
        daemon.giveTo(nodeB, layer);
        daemon.hold(config);

        Ran ran = ringpull("pull", "hf://team/Model");

        assertThat(ran.exitCode()).as(ran.err()).isZero();
        assertThat(ran.out())
                .contains(
                        "hf://team/Model@main is " + COMMIT,
                        "weights/a.bin  2.9 KiB  from node-b",
                        "my config  20 B  already here",
                        "2 files in ",
                        "0 B from the hub")
                .doesNotContain("layer", "registry", "sha256:");
        assertThat(daemon.store.find(Digest.of(layer))).isPresent();
        assertThat(ringpull("pull", "--json", "hf://team/Model").json().path("blobs"))
                .extracting(blob -> blob.path("role").asText() + " "
                        + blob.path("state").asText() + blob.path("note").asText())
                .containsExactly("layer here", "layer here");
    }

    @Test
    void eachPathOfABlobGetsALineWithTheHubsHost() {
        StringWriter out = new StringWriter();
        PullView view = new PullView(new PrintWriter(out), false, () -> 0);
        ImagePullEvent.Blob.Builder blob = ImagePullEvent.Blob.newBuilder()
                .setDigest(Digest.of(config).toString())
                .setSizeBytes(19);

        Contents.File.Builder file = Contents.File.newBuilder().setDigest(blob.getDigest());
        view.list(Contents.newBuilder()
                .addFiles(file.setPath("config.json"))
                .addFiles(file.setPath("copy/config.json"))
                .build());
        view.show(blob.setRole("layer")
                .setState(ImagePullEvent.State.DONE)
                .setSource("https://huggingface.co:443")
                .build());

        assertThat(out.toString().lines())
                .containsExactly(
                        "config.json  19 B  from huggingface.co", "copy/config.json  19 B  from huggingface.co");
    }

    @Test
    void failuresNameTheFileAndNoInternalRepository() throws IOException {
        daemon.hub.answers(path -> path.isFile() ? answer(new HubPath("refused")) : answer(path));
        daemon.journal.note(Digest.of(layer), "fallback", "origin", 0, "the hub is down");

        Ran pull = ringpull("pull", "hf://team/Model");
        Ran trace = ringpull("trace", "hf://team/Model");

        assertThat(pull.exitCode()).isEqualTo(1);
        assertThat(pull.out())
                .contains(
                        "weights/a.bin  2.9 KiB  failed: ",
                        "my config  20 B  failed: hf://team/Model@main does not exist on the hub");
        assertThat(pull.err()).contains("2 of 2 files");
        assertThat(trace.out()).containsPattern("TIME +FILE").containsPattern("weights/a.bin .* the hub is down");
        assertThat(pull.out() + pull.err() + trace.out()).doesNotContain(".invalid", "registry", "layer");
    }

    @Test
    void aModelLargerThanTheStoreIsRefusedBeforeTheDownload() throws IOException {
        String list = """
            [{"type": "file", "path": "a.bin", "size": 3000, "lfs": {"oid": "%s"}},
             {"type": "file", "path": "b.bin", "size": %d, "lfs": {"oid": "%s"}}]
            """.formatted(
                        Digest.of(layer).hex(),
                        TestDaemon.QUOTA_BYTES,
                        Digest.of(otherLayer).hex());
        daemon.hub.answers(path -> path.text().equals(TREE) ? response(list, Map.of()) : answer(path));
        daemon.giveTo(nodeB, layer);

        Ran ran = ringpull("pull", "hf://team/Model");

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err())
                .contains(TestDaemon.QUOTA_BYTES + 3000 + " bytes", TestDaemon.QUOTA_BYTES + " bytes", "[store] quota");
        assertThat(daemon.store.blobs().toList()).isEmpty();
        assertThat(daemon.origin.opens()).isZero();
        assertThat(ringpull("pull", "hf://team/Model/a.bin").exitCode()).isZero();
    }

    @Test
    void aHubThatCannotBeReachedIsNamedWithWhatToDo() {
        assertThat(ringpull("holders", "hf://team/Model").err())
                .contains("this test has no hub", "check [hub] endpoints, and the network to them");
    }

    @Test
    void whatIsNotThereOrNotPublicIsNotFound() {
        daemon.hub.answers(this::answer);

        assertThat(ringpull("holders", "hf://team/Model/none").exitCode()).isEqualTo(5);
        assertThat(ringpull("trace", "hf://team/Other").err())
                .contains("does not exist on the hub, or requires a token", "check the name");
        assertThat(ringpull("holders", "hf://team@").exitCode()).isEqualTo(2);
    }
}
