package ringpull.origin.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpFixture;

class CloudHttpTest extends HttpFixture {
    private CloudHttp.Reply askDirectly(HostileServer.Handler service) throws Exception {
        return closing(new CloudHttp(httpEnvironment()))
                .getDirectly(plain(service).url() + "/token", Map.of());
    }

    @Test
    void aCredentialServiceIsAskedAgainAfterAFault() throws Exception {
        AtomicInteger asked = new AtomicInteger();

        CloudHttp.Reply reply = askDirectly((_, out) -> {
            if (asked.incrementAndGet() == 1) {
                throw new HostileServer.Reset();
            }
            HostileServer.send(out, asked.get() == 2 ? 500 : 200);
        });

        assertThat(reply.status()).isEqualTo(200);
    }

    @Test
    void aLastingErrorOfACredentialServiceKeepsItsCause() throws Exception {
        assertThat(askDirectly((_, out) -> HostileServer.send(out, 500, "no role".getBytes(UTF_8)))
                        .text())
                .isEqualTo("no role");
    }
}
