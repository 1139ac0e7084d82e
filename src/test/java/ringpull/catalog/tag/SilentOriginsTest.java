package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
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
                new ResponseWatch(clock.timeouts().clock(), NameRequest.HEAD, false, true),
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
