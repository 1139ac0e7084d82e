package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DiskThreadsTest {
    @Test
    void goesOnRepeatingAfterADefect() throws InterruptedException {
        CountDownLatch runs = new CountDownLatch(3);
        try (DiskThreads threads = new DiskThreads()) {
            threads.repeat("failing", Duration.ofMillis(1), () -> {
                runs.countDown();
                throw new IllegalStateException("a defect, as the test wants it");
            });

            assertThat(runs.await(30, TimeUnit.SECONDS)).isTrue();
        }
    }
}
