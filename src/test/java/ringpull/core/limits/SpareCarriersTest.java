package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import jdk.management.VirtualThreadSchedulerMXBean;
import org.junit.jupiter.api.Test;
import ringpull.core.tls.NativeCryptoTest;
import ringpull.transport.Await;

class SpareCarriersTest {
    private static final int WAITERS = 20;

    /** With one carrier, many virtual threads wait for a class, which waits for one more virtual thread. */
    static final class Program {
        private static final Semaphore LAST_HAS_RUN = new Semaphore(0);

        private Program() {}

        private static final class Slow {
            static {
                LAST_HAS_RUN.acquireUninterruptibly();
            }

            static void use() {}
        }

        public static void main(String[] none) throws InterruptedException {
            System.setProperty("jdk.virtualThreadScheduler.parallelism", "1");
            var scheduler = ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
            CountDownLatch done = new CountDownLatch(WAITERS);
            try (SpareCarriers _ = SpareCarriers.start(Duration.ofMillis(50))) {
                for (int i = 0; i < WAITERS; i++) {
                    Thread.startVirtualThread(() -> {
                        Slow.use();
                        done.countDown();
                    });
                }
                Await.until("all wait for the class", () -> scheduler.getMountedVirtualThreadCount() >= WAITERS);
                Thread.startVirtualThread(LAST_HAS_RUN::release);
                Await.until("all have the class", () -> done.getCount() == 0);
                Await.until("one carrier again", () -> scheduler.getParallelism() == 1);
                System.out.print("all went on");
            }
        }
    }

    @Test
    void threadsThatKeepAllCarriersGetMoreUntilTheyAreDone() throws IOException, InterruptedException {
        assertThat(NativeCryptoTest.run(NativeCryptoTest.libraries(), Program.class))
                .isEqualTo("all went on");
    }
}
