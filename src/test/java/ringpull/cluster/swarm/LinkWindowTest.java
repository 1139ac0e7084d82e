package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.SECONDS;

import org.junit.jupiter.api.Test;

class LinkWindowTest {
    @Test
    void theLinkIsUnderusedOnlyInComparisonWithTheSameJob() {
        LinkWindow link = new LinkWindow();
        link.received(1_000, 0);

        link.received(100, 2 * SECONDS);
        assertThat(link.isUnderused(2 * SECONDS)).isTrue();

        link.received(100, 20 * SECONDS);
        assertThat(link.isUnderused(20 * SECONDS)).isFalse();
    }
}
