package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class BusyHomeTest {
    private final AtomicInteger calls = new AtomicInteger();

    private int call(Status refusal, int refusals, Duration timeout) throws InterruptedException {
        return HomeCalls.retryWhileBusy(
                () -> {
                    if (calls.incrementAndGet() <= refusals) {
                        throw refusal.asRuntimeException();
                    }
                    return calls.get();
                },
                timeout);
    }

    @Test
    void busyHomeIsAskedAgain() throws InterruptedException {
        assertThat(call(Status.RESOURCE_EXHAUSTED, 2, Duration.ofMinutes(5))).isEqualTo(3);
    }

    @Test
    void retriesEndWithTheTimeout() {
        assertThatThrownBy(() -> call(Status.RESOURCE_EXHAUSTED, 10, Duration.ofMillis(200)))
                .isInstanceOf(StatusRuntimeException.class);
    }

    @Test
    void otherRefusalsAreFinal() {
        assertThatThrownBy(() -> call(Status.NOT_FOUND, 1, Duration.ofMinutes(5)))
                .isInstanceOf(StatusRuntimeException.class);
    }
}
