package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import ringpull.transport.Await;

class SilentOriginsTest {
    private static final SilentOrigins.Place PLACE = new SilentOrigins.Place("server", "server/app");

    private final TestClock clock = new TestClock(Timeouts.STRETCHED);
    private final SilentOrigins silent = new SilentOrigins(clock.timeouts());
    private final Queue<String> late = new ConcurrentLinkedQueue<>();
    private final CountDownLatch back = new CountDownLatch(1);

    private Optional<String> askWhileTimePasses(Wait time) throws InterruptedException {
        return silent.unlessSilent(
                PLACE,
                Wait.REGISTRY_SILENCE,
                NameRequest.HEAD,
                false,
                () -> {
                    clock.advance(time);
                    back.await();
                    ResponseWatch.current().orElseThrow().responded(Duration.ZERO);
                    return "answer";
                },
                late::add);
    }

    @Test
    void silenceIsWaitedForOnceAndALateAnswerEndsIt() throws Exception {
        assertThat(askWhileTimePasses(Wait.REGISTRY_SILENCE)).isEmpty();
        assertThat(askWhileTimePasses(Wait.KNOWN_SILENCE)).isEmpty();

        back.countDown();

        Await.until("both late answers", () -> late.size() == 2);
        assertThat(askWhileTimePasses(Wait.KNOWN_SILENCE)).contains("answer");
    }
}
