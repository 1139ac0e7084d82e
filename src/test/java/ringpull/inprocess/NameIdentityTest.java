package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.ls;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A command changes the name that it was given, and no other name of the same blobs. */
class NameIdentityTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private static List<String> pins(LocalNode node) {
        return ls(node).stream()
                .map(entry -> entry.path("name").asText()
                        + entry.path("pinned_by")
                                .valueStream()
                                .map(JsonNode::asText)
                                .toList())
                .toList();
    }

    @Test
    void aPathDoesNotSelectAPublishedNameOfTheSameFiles() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode caller = nodes.getFirst();
        LocalNode other = nodes.getLast();
        KnownBlob weights = KnownBlob.random(1, 5_000);
        String path = Files.write(temp.resolve("weights"), weights.bytes()).toString();
        caller.ringpull("add", path, "--name", "policy", "--copies", "2");
        String root = caller.ringpull("add", "--pin", "--json", path)
                .json()
                .path("root")
                .asText();
        other.ringpull("pin", root);
        assertThat(pins(caller)).containsExactly(path + "[operator]", "ring://policy[publisher]");
        assertThat(pins(other)).containsExactly("ring://policy[publisher]", root + "[operator]");

        assertThat(ls(caller, "--everywhere"))
                .map(entry -> entry.path("name").asText())
                .containsExactly(path, "ring://policy");
        NamesTest.assertEnds(other.run("rm", "--everywhere", path), 5, "on the node that has added them");

        caller.ringpull("unpin", "--everywhere", path);
        assertThat(pins(other)).containsExactly("ring://policy[publisher]", root + "[]");
        caller.ringpull("rm", "--everywhere", path);

        for (LocalNode node : nodes) {
            assertThat(pins(node)).containsExactly("ring://policy[publisher]");
            assertThat(node.storedFile(weights.digest())).hasBinaryContent(weights.bytes());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"--json", "--everywhere"})
    void aTagWithADigestIsOneVersionOfThatTag(String option) throws Exception {
        LocalNode node = ring.grow(2).getFirst();
        KnownBlob manifest = ring.image("stable", List.of(ring.blob(20), ring.blob(5_000)));
        String name = APP + ":v1@" + manifest.digest();
        node.ringpull("pull", APP + "@" + manifest.digest());
        node.ringpull("pin", APP + ":stable");

        node.ringpull("pin", option, name);
        assertThat(pins(node))
                .containsExactly(
                        APP + ":stable[operator]", APP + ":v1[operator]", APP + "@" + manifest.digest() + "[]");
        node.ringpull("ls", option, name);
        node.ringpull("unpin", option, name);
        node.ringpull("rm", option, name);

        assertThat(pins(node)).containsExactly(APP + ":stable[operator]");
        assertThat(pins(ring.nodes().getLast())).isEmpty();
    }
}
