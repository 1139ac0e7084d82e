package ringpull.transport.rdma;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CmEndpointTest {
    /** The shortest, the default and the longest patience. A packet is sent eight times. */
    @ParameterizedTest
    @CsvSource({"100, 11", "1000, 14", "60000, 20"})
    void allRetransmissionsFitIntoThePatience(long millis, int exponent) {
        Duration patience = Duration.ofMillis(millis);

        assertThat(CmEndpoint.ackExponent(patience)).isEqualTo(exponent);
        assertThat(Duration.ofNanos(8 * (4_096L << exponent))).isBetween(patience.dividedBy(2), patience);
    }
}
