package ringpull.api.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.demo.LocalServer;
import ringpull.transport.Await;

class WatchdogTest {
    private static final Duration WITHIN = Duration.ofMillis(300);

    @Test
    void pingsOnlyAfterASuccessfulResponse() throws InterruptedException {
        AtomicInteger status = new AtomicInteger(200);
        AtomicInteger answered = new AtomicInteger();
        CountDownLatch asked = new CountDownLatch(3);
        CountDownLatch askedWhileBroken = new CountDownLatch(3);
        LocalServer mirror = LocalServer.start("/v2/", exchange -> {
            assertThat(exchange.getRequestHeaders().getFirst("User-Agent")).isEqualTo("ringpull-watchdog");
            int now = status.get();
            if (now == 200) {
                answered.incrementAndGet();
            }
            (now == 200 ? asked : askedWhileBroken).countDown();
            exchange.sendResponseHeaders(now, -1);
        });
        AtomicInteger pings = new AtomicInteger();
        try (mirror;
                Watchdog watchdog = new Watchdog(mirror.address(), port -> {}, WITHIN, pings::incrementAndGet)) {
            assertThat(watchdog).isNotNull();
            assertThat(asked.await(30, TimeUnit.SECONDS)).isTrue();
            Await.until("a ping", () -> pings.get() > 0); // a late response does not count

            status.set(503);
            assertThat(askedWhileBroken.await(30, TimeUnit.SECONDS)).isTrue();
            assertThat(pings).hasValueLessThanOrEqualTo(answered.get());
        }
    }
}
