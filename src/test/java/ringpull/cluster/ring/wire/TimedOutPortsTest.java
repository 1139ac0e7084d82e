package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Address;

class TimedOutPortsTest {
    private final AtomicLong clock = new AtomicLong(-7);
    private final TimedOutPorts silence = new TimedOutPorts(clock::get);
    private final Address port = new Address("10.0.0.1", 7746);

    @Test
    void isRememberedForAWhileAndOfThatPortAlone() {
        assertThat(silence.contains(port)).isFalse();
        silence.add(port);
        clock.addAndGet(TimedOutPorts.REMEMBERED.toNanos() - 1);
        assertThat(silence.contains(port)).isTrue();
        assertThat(silence.contains(new Address("10.0.0.1", 7747))).isFalse();
        clock.addAndGet(1);
        assertThat(silence.contains(port)).isFalse();
    }

    @Test
    void isRememberedOfSoManyPortsAtMost() {
        silence.add(port);
        for (int i = 0; i < TimedOutPorts.PORTS_MAX; i++) {
            silence.add(new Address("10.0.0.2", 1 + i));
        }
        assertThat(silence.contains(port)).isFalse();
        assertThat(silence.contains(new Address("10.0.0.2", TimedOutPorts.PORTS_MAX)))
                .isTrue();
    }
}
