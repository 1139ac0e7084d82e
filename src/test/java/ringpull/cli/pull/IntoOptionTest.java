package ringpull.cli.pull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.client.ControlClient;
import ringpull.v1.StatusReply;

class IntoOptionTest {
    /** As the daemon names its ports. */
    @ParameterizedTest
    @CsvSource({
        "127.0.0.1:330,             http://127.0.0.1:330",
        "[0:0:0:0:0:0:0:1]:330,     http://[0:0:0:0:0:0:0:1]:330",
        "0.0.0.0:7745,              http://127.0.0.1:7745",
        "[0:0:0:0:0:0:0:0]:7745,    http://[::1]:7745",
        "10.1.0.7:330,              http://10.1.0.7:330"
    })
    void findsTheMirrorOfTheRunningDaemon(String address, String url) throws IOException {
        StatusReply status = StatusReply.newBuilder()
                .addPorts(StatusReply.Port.newBuilder().setName("control").setAddress("10.1.0.7:7746"))
                .addPorts(StatusReply.Port.newBuilder().setName("mirror").setAddress(address))
                .build();

        assertThat(ControlClient.mirror(status)).hasToString(url);
    }
}
