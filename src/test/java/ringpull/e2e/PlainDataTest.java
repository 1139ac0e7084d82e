package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.cli.demo.NodeConfig;
import ringpull.cli.demo.NodeProcess;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;

/** Daemons with certificates and data ports in plain text. */
@BesideOthers
@EndToEnd
class PlainDataTest {
    private static final String[] PLAIN = {"address = \"127.0.0.1\"", "data = \"plain\""};
    private static final int SIZE = (3 << 20) + 17;

    @TempDir
    Path directory;

    private BlobRing ring;

    @BeforeEach
    void start() throws IOException {
        ring = new BlobRing(directory);
    }

    @AfterEach
    void stop() {
        ring.close();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void membersReadFromEachOtherWhateverTheOther(boolean bothPlain) throws Exception {
        try (NodeProcess first = NodeProcess.start(node("a", true));
                NodeProcess second = NodeProcess.start(node("b", bothPlain).joining(first.control()))) {
            byte[] one = ring.blob(1, SIZE);
            byte[] two = ring.blob(2, SIZE);
            assertThat(ring.pull(first, one, true)).isEqualTo(one);
            assertThat(ring.pull(second, two, true)).isEqualTo(two);
            Cluster.awaitHolder(second, "a", Digest.of(one));
            Cluster.awaitHolder(first, "b", Digest.of(two));
            ring.registry.clear();

            assertThat(ring.pull(second, one, false)).isEqualTo(one);
            assertThat(ring.pull(first, two, false)).isEqualTo(two);

            assertThat(Cluster.fromPeers(first)).isEqualTo(SIZE);
            assertThat(Cluster.fromPeers(second)).isEqualTo(SIZE);
        }
    }

    @Test
    void aStrangerWithAPlainSocketLearnsNothing() throws Exception {
        Config.Tls files = new TestCertificates(directory, "elsewhere").member("demo", "c", Instant.now());
        try (NodeProcess first = NodeProcess.start(node("a", true));
                NodeProcess stranger = NodeProcess.start(NodeConfig.first(directory.resolve("c"), "c", List.of())
                        .certificates(files.cert(), files.key(), files.ca())
                        .peer(PLAIN)
                        .joining(first.control()))) {
            byte[] held = ring.blob(1, SIZE);
            byte[] unknown = ring.blob(2, SIZE);
            assertThat(ring.pull(first, held, true)).isEqualTo(held);

            String answer = ask(first, held);
            assertThat(answer).startsWith("HTTP/1.1 401 ").isEqualTo(ask(first, unknown));
            assertThat(ring.get(stranger, held, false).statusCode()).isEqualTo(404);
            assertThat(first.metric("ringpull_served_bytes_total", Map.of())).isZero();
            assertThat(Files.readString(first.log())).doesNotContain("secret");
        }
    }

    private NodeConfig node(String name, boolean plain) throws IOException {
        NodeConfig config = ring.config(name);
        return plain ? config.peer(PLAIN) : config;
    }

    private static String ask(NodeProcess node, byte[] blob) throws IOException {
        int colon = node.data().lastIndexOf(':');
        try (Socket socket = new Socket(
                InetAddress.getLoopbackAddress(), Integer.parseInt(node.data().substring(colon + 1)))) {
            socket.setSoTimeout((int) Cluster.CEILING.toMillis());
            socket.getOutputStream()
                    .write(("GET /v1/blobs/" + Digest.of(blob) + " HTTP/1.1\r\nHost: h\r\nRange: bytes=0-0\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
