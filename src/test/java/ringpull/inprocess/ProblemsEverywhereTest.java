package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.client.ExitCode;
import ringpull.core.config.TestConfig;
import ringpull.demo.NodeConfig;
import ringpull.node.EmbeddedDaemon;
import ringpull.transport.Await;

/** One node shows the problems of the others. */
class ProblemsEverywhereTest {
    private static final String ABSENT = NamesTest.APP + ":absent";
    private static final String PREFETCH = "[prefetch]\nimages = ['" + ABSENT + "']";
    private static final String SUMMARY = "an entry of [prefetch] is missing";

    @TempDir
    Path temp;

    private static void awaitOutput(LocalNode node, String text, String... command) throws InterruptedException {
        Await.until(
                () -> text + " in " + node.run(command),
                () -> node.run(command).out().contains(text));
    }

    @Test
    void aRingWithoutASecretSharesOnlyTextsThatNameNoContent() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode asking = ring.grow(1).getFirst();
            LocalNode failing = ring.grow(1, config -> config.more(PREFETCH)).getFirst();
            failing.ringpull("pause");

            awaitOutput(asking, "n2: " + SUMMARY, "members");
            awaitOutput(asking, "n2: the node is paused", "members");
            assertThat(asking.ringpull("members", "--json").json().at("/members/1/problems"))
                    .hasToString("[\"paused\",\"prefetch-missing\"]");
            assertThat(StatusPageTest.page(asking, "", "Host: node.example"))
                    .contains("healthy: 1", "with problems: 1", "n2: " + SUMMARY);
            assertThat(StatusPageTest.page(failing, "", "Host: node.example")).contains("ringpull resume");

            var status = asking.run("status", "--everywhere");
            assertThat(status.exitCode()).isEqualTo(ExitCode.ACTION_NEEDED);
            assertThat(status.out())
                    .contains("2 of 2 nodes answered; nodes with problems: 1", "n2: " + SUMMARY, "ringpull resume")
                    .doesNotContain("absent");

            failing.ringpull("resume");
            Await.until(
                    "the end of the pause", () -> !asking.run("members").out().contains("paused"));
        }
    }

    @Test
    void aNodeThatTheChartHasSwitchedOffReportsIt() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            // The chart sets this key if the verifier is on.
            NodeConfig config = ring.config("n1").more("mirror.check_runtime = false");
            EmbeddedDaemon.setEnvironment(config.directory(), Map.of("RINGPULL_BYPASS", "true"));

            var status = ring.start(config).run("status", "--everywhere");

            assertThat(status.exitCode()).isEqualTo(ExitCode.ACTION_NEEDED);
            assertThat(status.out()).contains("--set containerd.bypass=false");
        }
    }

    @Test
    void onlyANodeThatTakesCommandsSendsItsFullTexts() throws Exception {
        try (LocalRing ring = LocalRing.secure(temp)) {
            LocalNode asking = ring.grow(1).getFirst();
            assertThat(asking.ringpull("status", "--everywhere").out()).contains("nodes with problems: none");
            ring.grow(1, config -> config.more(PREFETCH));
            String closing = ring.config("n3")
                    .joining(asking.control())
                    .more(PREFETCH.replace("absent", "hidden"))
                    .toml();
            Files.createDirectories(temp.resolve("n3"));
            EmbeddedDaemon closed = new EmbeddedDaemon(TestConfig.of(
                    closing.replace("[ring]", "[ring]\nremote_commands = false"),
                    "[helper]\nsocket = '" + temp.resolve("none") + "'\n[hub]\nendpoints = ['http://127.0.0.1:9']"));
            try {
                awaitOutput(asking, "n[2-3] (2 nodes): " + SUMMARY, "status", "--everywhere");
                assertThat(asking.run("status", "--everywhere", "--json").out())
                        .contains(ABSENT, "\"missed\":[]")
                        .doesNotContain("hidden");
            } finally {
                closed.kill();
            }
        }
    }

    @Test
    void aNodeThatDoesNotAnswerIsNamed() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode asking = ring.grow(1).getFirst();
            try (var _ = new SilentMember(asking.control())) {
                awaitOutput(asking, SilentMember.NAME, "members");

                var status = asking.run("status", "--everywhere");
                assertThat(status.exitCode()).isEqualTo(ExitCode.ACTION_NEEDED);
                assertThat(status.out()).contains("1 of 2 nodes answered");
                assertThat(status.err()).contains(SilentMember.NAME + ": unable");
            }
        }
    }

    @Test
    void anUnusedMirrorIsANoteAndNoProblem() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            List<LocalNode> nodes = ring.grow(2);
            assertThat(nodes.getFirst().ringpull("status", "--everywhere").out())
                    .doesNotContain("mirror");

            nodes.getFirst().pull(ring.blob(100));
            assertThat(nodes.getFirst().ringpull("status", "--everywhere").out())
                    .contains("  n2: no client has used the mirror");
        }
    }

    @Test
    void aLimitThatDelaysADownloadIsShownOnOtherNodes() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode limited = ring.grow(1, config -> config.more("[limits]\norigin = '1 MiB'\nupload = '1 GiB'"))
                    .getFirst();
            limited.pull(ring.blob(8 * LocalRing.MIB));
            LocalNode asking = ring.grow(1).getFirst();

            awaitOutput(asking, "n1: [limits] origin delays transfers", "status", "--everywhere");
            assertThat(asking.ringpull("members").out())
                    .contains("origin-limit")
                    .doesNotContain("upload");
        }
    }
}
