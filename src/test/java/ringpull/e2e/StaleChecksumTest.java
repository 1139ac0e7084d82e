package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.cli.demo.NodeProcess;
import ringpull.cli.demo.Programs;
import ringpull.core.blob.Digest;

/** A file is replaced on its server, and the {@code .sha256} file next to it is not. */
@BesideOthers
@EndToEnd
class StaleChecksumTest extends ClusterFixture {
    private volatile String content = "first";
    private volatile String checksumOf = "first";

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private String serve() throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                boolean isChecksum = exchange.getRequestURI().getPath().endsWith(".sha256");
                byte[] body = utf8(isChecksum ? Digest.of(utf8(checksumOf)).hex() + "  data\n" : content);
                exchange.getResponseHeaders().set("ETag", "\"" + content + "\"");
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            }
        });
        server.start();
        cluster.atEnd(() -> server.stop(0));
        return "127.0.0.1:" + server.getAddress().getPort();
    }

    private void assertPull(NodeProcess node, String url, boolean succeeds) throws Exception {
        Path to = Files.createTempDirectory(temp, "to");
        List<String> words = List.of(
                "pull", url, "--to", to.toString(), "--socket", node.socket().toString());
        Programs.Outcome outcome =
                Programs.run(Files.createTempFile(temp, "pull", ".out"), Cluster.CEILING, NodeProcess.command(words));

        assertThat(outcome.exit()).as(outcome.output()).isEqualTo(succeeds ? 0 : 1);
        if (succeeds) {
            assertThat(to.resolve("data")).hasContent(content);
        } else {
            assertThat(outcome.output()).contains(url, "data.sha256", "--sha256");
            assertThat(to).isEmptyDirectory();
        }
    }

    @Test
    void theCachedFileIsNotMistakenForTheNewOne() throws Exception {
        String host = serve();
        String url = "http://" + host + "/data";
        NodeProcess node = cluster.start(cluster.config("n1").more("[[registry]]\nname = \"" + host + "\"\n"));
        assertPull(node, url, true);

        content = "a-longer-one";
        assertPull(node, url, false);
        content = "other";
        assertPull(node, url, false);
        checksumOf = "wrong";
        assertPull(node, url, false);
        checksumOf = content;
        assertPull(node, url, true);
    }
}
