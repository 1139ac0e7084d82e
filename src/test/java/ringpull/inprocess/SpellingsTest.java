package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.ls;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.origin.hub.ModelHub;

/** Each command accepts the names that another accepts or prints. */
class SpellingsTest extends HubRingFixture {
    private Path folder(String content) throws IOException {
        Path folder = Files.createDirectories(temp.resolve(content));
        Files.writeString(folder.resolve("w"), content);
        return folder;
    }

    private static String root(LocalNode node, String... arguments) {
        return node.ringpull(
                        Stream.concat(Stream.of(arguments), Stream.of("--json")).toArray(String[]::new))
                .json()
                .path("root")
                .asText();
    }

    private LocalNode withDockerHub() throws Exception {
        return ring.join(ring.config("n1")
                .more("[[registry]]\nname = 'docker.io'\nendpoints = ['"
                        + ring.registry().url() + "']"));
    }

    @Test
    void theNamesAndVersionsThatLsPrintsCanBePulled() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode node = nodes.getFirst();
        ring.image("v1", List.of(ring.blob(20), ring.blob(100)));
        String first = root(node, "add", folder("one").toString(), "--name=policy");
        root(node, "add", folder("two").toString(), "--name=policy");
        root(node, "add", folder("three").toString());
        node.ringpull("pull", APP + ":v1", NAME, NAME + "/config.json");

        List<JsonNode> entries = ls(node);
        assertThat(entries)
                .map(entry -> entry.path("name").asText())
                .contains("ring://policy", temp + "/three", APP + ":v1", NAME, NAME + "/config.json");
        for (JsonNode entry : entries) {
            String version = entry.path("version").asText();
            String name = entry.path("name").asText() + "@"
                    + version.replace("sha256:", "").substring(0, 12);
            for (String command : List.of("pull", "holders")) {
                assertThat(root(node, command, name)).as(command + " " + name).isEqualTo(version);
            }
            node.ringpull("pin", name);
        }
        assertThat(root(nodes.getLast(), "pull", "ring://policy@" + first.substring(7, 19)))
                .isEqualTo(first);
        assertEnds(node.run("pull", "ring://policy@" + "f".repeat(12)), 5, "knows no version");
        assertEnds(node.run("pull", temp + "/none"), 5, "no files were added");
    }

    @Test
    void pinCompletesTheImageOfAnAbbreviatedVersion() throws Exception {
        LocalNode node = grow(1).getFirst();
        KnownBlob layer = ring.blob(100);
        KnownBlob config = ring.blob(20);
        KnownBlob image = ring.image("v1", List.of(config, layer));
        String version = image.digest().hex().substring(0, 12);
        NamesTest.pullAsClient(node, "v1", image, List.of(config));
        assertThat(node.ringpull("ls").out()).contains("partly cached");
        assertThat(node.storedFile(layer.digest())).doesNotExist();

        node.ringpull("pin", APP + ":v1@" + version);

        assertThat(node.storedFile(layer.digest())).exists();
    }

    @Test
    void theArgumentsOfAddNameItsFiles() throws Exception {
        LocalNode node = withDockerHub();
        String relative = Path.of("").toAbsolutePath().relativize(folder("one")).toString();
        String root = root(node, "add", relative);
        root(node, "add", folder("two").toString(), "--name=policy");

        for (String name : List.of(relative, root.substring(0, 15))) {
            assertThat(ls(node, name)).as(name).hasSize(1);
            node.ringpull("pin", name);
            node.ringpull("unpin", name);
            assertEnds(node.run("rm", "--dry-run", name), 0, "would remove");
        }
        // These are also names of images, so only ls takes them for the added files.
        for (Map.Entry<String, String> name : Map.of("policy", "ring://policy", "src/../" + relative, temp + "/one")
                .entrySet()) {
            assertThat(ls(node, name.getKey())).hasSize(1);
            for (String command : List.of("pull", "pin", "unpin", "rm")) {
                Ran ran = node.run(command, name.getKey());
                assertThat(ran.exitCode()).as(ran.toString()).isNotZero();
                assertThat(ran.err()).contains("write " + name.getValue());
            }
        }
    }

    @Test
    void aBranchThatLooksLikeAVersionIsResolvedAgain() throws Exception {
        String branch = "20250101120000";
        hub.route("/api/models/" + ModelHub.MODEL + "/revision/" + branch, exchange -> {
            try (exchange) {
                byte[] body = ("{\"sha\": \"" + ModelHub.COMMIT + "\"}").getBytes(StandardCharsets.UTF_8);
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            }
        });
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME + "@" + branch);

        assertThat(node.ringpull("pull", NAME + "@" + branch, "--json")
                        .json()
                        .path("image")
                        .asText())
                .isEqualTo(NAME + "@" + branch);
    }

    @Test
    void anImageTakesPrecedenceOverAddedFilesWithItsName() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        String name = APP + ":v1";
        ring.image("v1", List.of(ring.blob(20), ring.blob(100)));
        root(node, "add", folder("one").toString(), "--name=" + name);

        assertEnds(node.run("pin", name), 0, "pinned " + name);
        node.ringpull("rm", "--force", name);
        assertEnds(node.run("rm", "--force", name), 5, "write ring://" + name);

        assertThat(NamesTest.names(node)).contains("ring://" + name).doesNotContain(name);
    }
}
