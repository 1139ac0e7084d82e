package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PageServerTest {
    @ParameterizedTest
    @CsvSource({
        "127.0.0.1, 127.0.0.1:7748, true",
        "::1, [::1]:7748, true",
        "127.0.0.1, LocalHost, true",
        "192.0.2.1, localhost, false",
        "127.0.0.1, 127.0.0.1.example, false"
    })
    void aLocalVisitorComesFromLoopbackAndNamesIt(String client, String host, boolean isLocal) {
        String head = "GET / HTTP/1.1\r\nhost: " + host + "\r\n\r\n";
        assertThat(new PageServer.Request("GET", "/", InetAddress.ofLiteral(client), head).isLocal())
                .isEqualTo(isLocal);
    }
}
