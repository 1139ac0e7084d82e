package ringpull.core.config;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostAndPortTest {
    @ParameterizedTest
    @CsvSource({
        "10.1.0.7, 10.1.0.7:7745",
        "gpu-17.example, gpu-17.example:7745",
        "fd00::7, [fd00::7]:7745",
        "fe80::1%eth0, [fe80::1%eth0]:7745",
    })
    void onlyAnIpv6HostIsInBrackets(String host, String expected) {
        assertThat(HostAndPort.text(host, 7745)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "0.0.0.0, http://127.0.0.1:330",
        "::, http://[::1]:330",
        "0:0:0:0:0:0:0:0, http://[::1]:330",
        "10.0.0.7, http://10.0.0.7:330",
        "fd00::7, http://[fd00::7]:330",
    })
    void whoListensEverywhereIsAskedOnLoopback(String host, String expected) {
        assertThat(HostAndPort.urlHere(host, 330)).hasToString(expected);
    }
}
