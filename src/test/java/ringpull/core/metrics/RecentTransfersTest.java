package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RecentTransfersTest {
    @Test
    void sumsTheLastHourByTransport() {
        AtomicLong minutes = new AtomicLong();
        RecentTransfers recent = new RecentTransfers(() -> TimeUnit.MINUTES.toNanos(minutes.get()));
        recent.add("rdma", 5);
        recent.add("tcp", 1);
        recent.add("nvmeof", 0);
        minutes.set(59);
        recent.add("tcp", 2);
        assertThat(recent.bytes()).isEqualTo(Map.of("rdma", 5L, "tcp", 3L));

        minutes.set(60);
        assertThat(recent.bytes()).isEqualTo(Map.of("tcp", 2L));
    }
}
