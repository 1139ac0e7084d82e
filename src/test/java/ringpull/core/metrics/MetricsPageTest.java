package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class MetricsPageTest {
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

    private static Socket connect(MetricsPage page) throws IOException {
        Socket socket = new Socket(page.address().getAddress(), page.address().getPort());
        socket.setSoTimeout(30_000);
        return socket;
    }

    private static String ask(MetricsPage page, String request) throws IOException {
        try (Socket socket = connect(page)) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void idleConnectionsAreLimitedAndDoNotKeepTheProbeOut() throws IOException {
        List<Socket> idle = new ArrayList<>();
        try (MetricsPage page = MetricsPage.bind(ANY_PORT)) {
            page.notReady(Optional::empty);
            for (int i = 0; i <= PageServer.CONNECTIONS_MAX; i++) {
                idle.add(connect(page));
            }

            assertThat(ask(page, "GET /readyz HTTP/1.1\r\n\r\n"))
                    .startsWith("HTTP/1.1 200 ")
                    .endsWith("ready\n");
            assertThat(idle.getFirst().getInputStream().read()).isEqualTo(-1);
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    @Test
    void otherRequestsGetTheirStatus() throws IOException {
        try (MetricsPage page = MetricsPage.bind(ANY_PORT)) {
            assertThat(ask(page, "HEAD /metrics HTTP/1.0\n\n"))
                    .startsWith("HTTP/1.1 200 ")
                    .endsWith("\r\n\r\n");
            assertThat(ask(page, "GET /readyz HTTP/1.1\r\n\r\n")).startsWith("HTTP/1.1 503 ");
            assertThat(ask(page, "GET /other HTTP/1.1\r\n\r\n")).startsWith("HTTP/1.1 404 ");
            assertThat(ask(page, "hello\r\n\r\n")).startsWith("HTTP/1.1 400 ");
            assertThat(ask(page, "x".repeat(PageServer.REQUEST_BYTES_MAX))).startsWith("HTTP/1.1 431 ");
        }
    }
}
