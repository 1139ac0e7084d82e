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

    @Test
    void aSlowOriginIsNotTakenForSlowNeighbours() {
        LinkWindow window = new LinkWindow();
        window.firstChunkDelayed(SwarmLimits.SECONDS);
        assertThat(window.isSlowBeside(0)).isFalse();

        window.delayed(100 * SwarmLimits.MILLIS);
        assertThat(window.isSlowBeside(400 * SwarmLimits.MILLIS)).isTrue();
        assertThat(window.isSlowBeside(SwarmLimits.SECONDS)).isFalse();
    }
}
