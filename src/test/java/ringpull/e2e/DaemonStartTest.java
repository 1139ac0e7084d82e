package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.transport.Await;

/** How a daemon process starts and stops, and what keeps it from starting. */
@BesideOthers
@EndToEnd
class DaemonStartTest {
    @TempDir
    Path directory;

    @Test
    void aPortInUseNamesItsOwnerAndTheKeyToChange() throws IOException {
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            NodeConfig config = node("a").mirrorPort(taken.getLocalPort());

            assertThatThrownBy(() -> Cluster.launch(config))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("127.0.0.1:" + taken.getLocalPort())
                    .hasMessageContaining("pid " + ProcessHandle.current().pid())
                    .hasMessageContaining("[mirror] port");
        }
    }

    @Test
    void anUnknownKeyNamesFileLineAndTheNearestKey() {
        NodeConfig config = node("a").more("[handoff]\nheader_wiat = \"9 s\"");

        assertThatThrownBy(() -> Cluster.launch(config))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("ringpull.toml:")
                .hasMessageContaining("header_wait");
    }

    @Test
    void aSecondDaemonOnTheSameStateIsRefused() throws IOException, InterruptedException {
        try (NodeProcess first = Cluster.launch(node("a"))) {
            assertThatThrownBy(() -> Cluster.launch(node("a")))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("state");
            assertThat(first.isAlive()).isTrue();
        }
    }

    @Test
    void anOrderedStopIsASuccess() throws IOException, InterruptedException {
        try (NodeProcess daemon = Cluster.launch(node("a"))) {
            assertThat(daemon.stop()).isZero();
        }
    }

    @Test
    void theJsonLogHasOnlyEventsEvenIfTheDaemonCannotStart() throws IOException, InterruptedException {
        NodeConfig config = node("a").more("[log]\nformat = 'json'\nlevel = 'debug'");
        try (NodeProcess daemon = Cluster.launch(config)) {
            assertThat(daemon.stop()).isZero();
            List<String> lines = Files.readAllLines(daemon.log()).stream()
                    .filter(line -> !line.startsWith("ready: "))
                    .toList();
            assertThat(lines).isNotEmpty();
            for (String line : lines) {
                JsonNode event = new ObjectMapper().readTree(line);
                assertThat(event.fieldNames()).toIterable().as(line).contains("time", "level", "logger", "message");
            }
            assertThat(lines).anyMatch(line -> line.contains("\"level\":\"info\""));
        }
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            assertThatThrownBy(() -> Cluster.launch(config.mirrorPort(taken.getLocalPort())))
                    .hasMessageFindingMatch("\"level\":\"error\".*\\[mirror] port");
        }
    }

    @Test
    void sighupReloadsTheFileAndABadOneEndsNothing() throws IOException, InterruptedException {
        NodeConfig config = node("a").more("[log]\nlevel = 'error'");
        // If the tests run under nohup, the daemon would otherwise inherit that the signal is ignored.
        try (NodeProcess daemon =
                NodeProcess.start(config, List.of("env", "--default-signal=HUP"), Cluster.STRETCHED)) {
            hangUp(daemon, config.more("[log]\nlevel = 'loud'"), "was not reloaded");
            assertThat(daemon.log()).content().doesNotContain("INFO", "SLF4J");

            hangUp(daemon, config.more("[log]\nlevel = 'info'"), "applied [log] level");

            assertThat(daemon.stop()).isZero();
        }
    }

    private static void hangUp(NodeProcess daemon, NodeConfig edited, String logged)
            throws IOException, InterruptedException {
        Files.writeString(edited.directory().resolve("ringpull.toml"), edited.toml());
        new ProcessBuilder("bash", "-c", "kill -HUP " + daemon.pid()).start().waitFor();
        Await.until(logged, () -> Files.readString(daemon.log()).contains(logged));
    }

    private NodeConfig node(String name) {
        return NodeConfig.first(directory.resolve(name), name, List.of());
    }
}
