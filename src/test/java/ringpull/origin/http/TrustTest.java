package ringpull.origin.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ringpull.core.pki.Authority;

class TrustTest {
    private static final Duration LIFE = Duration.ofDays(1);

    @Test
    @Timeout(60)
    void aServerThatAsksWhoWeAreGetsOurCertificate() throws Exception {
        Authority authority = Authority.create("test", Instant.now(), LIFE);
        Authority.Issued ours =
                authority.issue(new Authority.Request("test", "node", List.of("127.0.0.1")), Instant.now(), LIFE);
        SSLContext context = Trust.context(
                List.of(authority.certificate()),
                Optional.of(new Trust.ClientCertificate(List.of(ours.certificate()), ours.key())));

        try (SSLServerSocket server = (SSLServerSocket)
                        context.getServerSocketFactory().createServerSocket(0, 1, InetAddress.getLoopbackAddress());
                SSLSocket client = (SSLSocket)
                        context.getSocketFactory().createSocket(server.getInetAddress(), server.getLocalPort())) {
            server.setNeedClientAuth(true);
            CompletableFuture<Void> greeting = CompletableFuture.runAsync(() -> {
                try {
                    client.startHandshake();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            try (SSLSocket accepted = (SSLSocket) server.accept()) {
                accepted.startHandshake();
                greeting.join();

                assertThat(accepted.getSession().getPeerCertificates()).containsExactly(ours.certificate());
            }
        }
    }
}
