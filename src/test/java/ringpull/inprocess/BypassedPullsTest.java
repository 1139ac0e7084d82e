package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class BypassedPullsTest extends LocalRingFixture {
    private static final String BYPASSED = "ringpull_mirror_bypassed_total";

    @Test
    void thePartsOfAnImageThatTheMirrorCannotServeCountAsOnePull() throws Exception {
        LocalNode node = ring.grow(1, config -> config.quota("2 MiB")).getFirst();
        node.pull(ring.blob(20));
        assertThat(node.resolve("missing").statusCode()).isEqualTo(404);
        assertThat(node.metric(BYPASSED, Map.of())).isZero();

        for (int layer = 0; layer < 2; layer++) {
            assertThat(node.get(ring.blob(3 * LocalRing.MIB)).statusCode()).isEqualTo(404);
        }

        assertThat(node.metric(BYPASSED, Map.of("reason", "store_full"))).isEqualTo(1);
    }
}
