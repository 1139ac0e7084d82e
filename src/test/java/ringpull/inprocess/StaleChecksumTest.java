package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;

/** A file is replaced on its server, and the {@code .sha256} file next to it is not. */
class StaleChecksumTest extends LocalRingFixture {
    private volatile String content = "first";
    private volatile String checksumOf = "first";
    private HttpServer server;

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    @BeforeEach
    void serve() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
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
    }

    @AfterEach
    void stopServing() {
        server.stop(0);
    }

    private void assertPull(LocalNode node, String url, boolean succeeds) throws Exception {
        Path to = Files.createTempDirectory(temp, "to");
        Ran ran = node.run("pull", url, "--to", to.toString());

        assertThat(ran.exitCode()).as(ran.err()).isEqualTo(succeeds ? 0 : 1);
        if (succeeds) {
            assertThat(to.resolve("data")).hasContent(content);
        } else {
            assertThat(ran.out() + ran.err()).contains(url, "data.sha256", "--sha256");
            assertThat(to).isEmptyDirectory();
        }
    }

    @Test
    void theCachedFileIsNotMistakenForTheNewOne() throws Exception {
        String host = "127.0.0.1:" + server.getAddress().getPort();
        String url = "http://" + host + "/data";
        LocalNode node = ring.start(ring.config("n1").more("[[registry]]\nname = \"" + host + "\"\n"));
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
