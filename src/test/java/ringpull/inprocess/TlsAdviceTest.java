package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.config.Config;
import ringpull.core.pki.Authority;
import ringpull.core.tls.TestCertificates;
import ringpull.origin.http.HostileServer;

/** Each cause of a TLS failure gets its own fix, and no advice about networks or gateways. */
class TlsAdviceTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    /** The other node serves as no gateway, which a failure of the network would report. */
    private String failure(String tables, String name) throws Exception {
        LocalNode node = ring.grow(2, config -> config.more(tables + "\n[gateway]\nserve = 'off'"))
                .getFirst();
        Ran ran = Ran.pull(node.socket(), Map.of("HOME", temp.toString()), name);
        assertThat(ran.exitCode()).isOne();
        assertThat(ran.err()).hasLineCount(1).hasSizeLessThan(300).doesNotContain("network", "gateway");
        return ran.err();
    }

    private String registryFailure(int port, String keys) throws Exception {
        return failure("[[registry]]\nname = '127.0.0.1:" + port + "'\n" + keys, "127.0.0.1:" + port + "/app:v1");
    }

    /** Answers a handshake as Go's HTTP server does. */
    private ServerSocket plainServer() throws IOException {
        ServerSocket server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
        var _ = ring.inBackground(() -> {
            while (!server.isClosed()) {
                try (Socket client = server.accept()) {
                    client.getOutputStream().write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.UTF_8));
                    client.shutdownOutput();
                    var _ = client.getInputStream().readAllBytes();
                } catch (IOException e) {
                    // The client has reset the connection, or the test has ended.
                }
            }
            return true;
        });
        return server;
    }

    private static HostileServer tlsServer(TestCertificates ca, String name, Instant issued) throws Exception {
        Authority.Request request = new Authority.Request("test", "server", List.of(name));
        Config.Tls files = ca.write(ca.authority().issue(request, issued, Duration.ofDays(1)), "server");
        return HostileServer.tls(
                "127.0.0.1",
                0,
                new TestCertificates.Issued(files.cert(), files.key()),
                (_, out) -> HostileServer.send(out, 404));
    }

    @Test
    void aRegistryWithoutTlsNeedsAnEndpoint() throws Exception {
        try (ServerSocket server = plainServer()) {
            assertThat(registryFailure(server.getLocalPort(), ""))
                    .contains("does not use TLS", "endpoints = [\"http://127.0.0.1:" + server.getLocalPort() + "\"]")
                    .doesNotContain("CA");
        }
    }

    @Test
    void aHubWithoutTlsNeedsAnotherScheme() throws Exception {
        try (ServerSocket server = plainServer()) {
            String hub = "127.0.0.1:" + server.getLocalPort();

            assertThat(failure("[hub]\nendpoints = ['https://" + hub + "']", "hf://team/model"))
                    .contains("write its endpoint as http://" + hub);
        }
    }

    @Test
    void anUnknownCaNeedsItsFile() throws Exception {
        try (HostileServer server = tlsServer(TestCertificates.in(temp), "127.0.0.1", Instant.now())) {
            assertThat(registryFailure(server.port(), ""))
                    .contains("untrusted CA", "certs.d/127.0.0.1:" + server.port())
                    .doesNotContain("PKIX", "http://");
        }
    }

    @Test
    void aCertificateForAnotherNameNeedsNoCa() throws Exception {
        TestCertificates authority = TestCertificates.in(temp);
        try (HostileServer server = tlsServer(authority, "other.test", Instant.now())) {
            assertThat(registryFailure(server.port(), "ca = '" + authority.ca() + "'"))
                    .contains("use a name that the certificate lists")
                    .doesNotContain("CA");
        }
    }

    @Test
    void anExpiredCertificateNeedsNoCa() throws Exception {
        TestCertificates authority = TestCertificates.in(temp);
        try (HostileServer server =
                tlsServer(authority, "127.0.0.1", Instant.now().minus(Duration.ofDays(3)))) {
            assertThat(registryFailure(server.port(), "ca = '" + authority.ca() + "'"))
                    .contains("renew it")
                    .doesNotContain("CA");
        }
    }
}
