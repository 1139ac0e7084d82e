package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;
import static ringpull.inprocess.NamesTest.names;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.origin.hub.ModelHub;

/** {@code ls}, {@code rm} and {@code unpin} name the content that a name seems to select, but does not. */
class OtherNamesTest extends HubRingFixture {
    private void pin(LocalNode node, String tag) {
        var _ = ring.image(tag, List.of(ring.blob(20)));
        node.ringpull("pin", APP + ":" + tag);
    }

    @Test
    void aRepositoryWithOtherTagsIsNotCalledAbsent() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode first = nodes.getFirst();
        pin(first, "v1");
        pin(nodes.getLast(), "v2");

        for (String command : List.of("ls", "rm", "unpin")) {
            assertEnds(first.run(command, APP), 5, APP + ":latest is not ", "on this node: " + APP + ":v1\n");
            assertEnds(
                    first.run(command, "--everywhere", APP),
                    5,
                    APP + ":latest is not ",
                    "a name without a tag means :latest",
                    APP + ":v1, " + APP + ":v2\n");
            assertEnds(first.run(command, "--on", "n2", APP + ":v3"), 5, "on the nodes: " + APP + ":v2\n");
            assertThat(first.run(command, APP + "-other").err()).hasLineCount(1);
        }
        assertThat(first.ringpull("ls", "--everywhere", APP + ":v1").err()).isEmpty();
    }

    @Test
    void theOtherTagsAreNamedWhenLatestIsFound() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode first = nodes.getFirst();
        pin(first, "latest");
        pin(nodes.getLast(), "v2");

        for (String command : List.of("ls", "unpin", "rm")) {
            Ran ran = first.ringpull(command, "--everywhere", "--json", APP);

            assertThat(ran.out()).contains(APP + ":latest").hasLineCount(1);
            assertThat(ran.err()).endsWith("on the nodes: " + APP + ":v2\n");
        }
        assertThat(names(nodes.getLast())).containsExactly(APP + ":v2");
    }

    @Test
    void aModelIsNamedIfOnlyItsRevisionOrFileIsNotListed() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pin", NAME + "@" + ModelHub.COMMIT);

        for (String command : List.of("ls", "rm", "unpin")) {
            assertEnds(node.run(command, NAME + "@v2"), 5, "on this node: " + NAME + "\n");
            assertEnds(node.run(command, NAME + "/config.json"), 5, "means @main", "on this node: " + NAME + "\n");
        }
        assertThat(node.ringpull("rm", "--force", NAME).err()).isEmpty();
    }

    @Test
    void otherFilesUnderAPathStayAndAreReported() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode first = nodes.getFirst();
        Path file = temp.resolve("added");
        for (LocalNode node : nodes) {
            node.ringpull(
                    "add", "--pin", Files.writeString(file, "of " + node.name()).toString());
        }
        String kept = "other files were added as " + file + " on n2, and stay";

        assertEnds(first.run("unpin", "--everywhere", file.toString()), 0, kept);
        assertEnds(first.run("rm", "--everywhere", file.toString()), 0, "n1: removed", kept);
        Ran again = first.run("rm", "--everywhere", file.toString());

        assertEnds(again, 5, kept);
        assertThat(again.err()).doesNotContain("is not on");
        assertThat(nodes.getLast()
                        .ringpull("rm", "--everywhere", "--force", file.toString())
                        .err())
                .isEmpty();
    }
}
