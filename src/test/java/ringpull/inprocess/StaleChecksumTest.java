package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;

/** A file is replaced on its server, and the {@code .sha256} file next to it is not. */
class StaleChecksumTest extends LocalRingFixture {
    private volatile String content = "first";
    private volatile String checksumOf = "first";

    @AutoClose
    private final LocalServer server = LocalServer.start("/", this::answer);

    private void answer(HttpExchange exchange) throws IOException {
        boolean isChecksum = exchange.getRequestURI().getPath().endsWith(".sha256");
        String checksum = Digest.of(checksumOf.getBytes(StandardCharsets.UTF_8)).hex();
        exchange.getResponseHeaders().set("ETag", "\"" + content + "\"");
        LocalServer.send(exchange, 200, isChecksum ? checksum + "  data\n" : content);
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
        String url = server.url() + "/data";
        LocalNode node = ring.start(ring.config("n1").more("[[registry]]\nname = \"" + server.host() + "\"\n"));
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
