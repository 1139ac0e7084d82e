package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;

/** A root's digest is no secret, so the ports give nobody the list that it names. */
class AddedListsTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private static void assertRefused(LocalNode node, String path, String... headers) throws Exception {
        HttpResponse<byte[]> response = node.send("GET", path, headers);
        assertThat(response.statusCode()).as(path).isIn(403, 404);
        assertThat(new String(response.body(), ISO_8859_1)).doesNotContain("annotations", "size\"");
    }

    @Test
    void noNodeServesAListOrARangeOfIt() throws Exception {
        List<LocalNode> nodes = ring.grow(4);
        Path folder = Files.createDirectory(temp.resolve("folder"));
        Path deep = Files.createDirectories(folder.resolve(("d".repeat(250) + "/").repeat(12)));
        for (int i = 0; i < 400; i++) { // the list then has two chunks
            Files.writeString(deep.resolve("file" + i), "private");
        }
        JsonNode added =
                nodes.getFirst().ringpull("add", folder.toString(), "--json").json();
        Digest root = Digest.parse(added.path("root").asText());
        for (LocalNode other : nodes.subList(1, 4)) {
            other.awaitHolder(nodes.getFirst().name(), root);
        }

        assertRefused(nodes.get(1), "/v2/any/blobs/" + root, "Range", "bytes=1100000-1101000");
        assertRefused(nodes.get(2), "/v2/any/manifests/" + root);
        assertRefused(nodes.get(3), "/v2/team/app/blobs/" + root + "?ns=" + LocalRing.REGISTRY);
        for (LocalNode node : nodes) {
            assertRefused(node, "/v2/any/blobs/" + root);
            assertRefused(node, "/v2/any/blobs/" + root, "Range", "bytes=500-900,1100000-1101000");
        }

        assertThat(nodes.get(1)
                        .send(
                                "GET",
                                "/v2/any/blobs/" + added.at("/files/0/digest").asText())
                        .body())
                .asString(ISO_8859_1)
                .isEqualTo("private");
        nodes.get(1).ringpull("pull", root.toString());
    }

    @Test
    void theHubsPortServesNoListAsAFile() throws Exception {
        List<LocalNode> nodes = ring.grow(2, config -> config.more("[hub]\npublished = ['acme/*']"));
        Path folder = Files.createDirectory(temp.resolve("folder"));
        Files.writeString(folder.resolve("private"), "private");
        Digest root = Digest.parse(nodes.getFirst()
                .ringpull("add", folder.toString(), "--json")
                .json()
                .path("root")
                .asText());
        Path model = Files.createDirectory(temp.resolve("model"));
        Files.copy(nodes.getFirst().storedFile(root), model.resolve("list"));
        nodes.getFirst().ringpull("add", model.toString(), "--name", "acme/model");

        for (LocalNode node : nodes) {
            HttpResponse<byte[]> response = node.send("GET", "/acme/model/resolve/main/list");
            assertThat(response.statusCode()).isGreaterThanOrEqualTo(400);
            assertThat(response.headers().firstValue("x-error-message").orElseThrow())
                    .contains("no list of added files");
        }
    }
}
