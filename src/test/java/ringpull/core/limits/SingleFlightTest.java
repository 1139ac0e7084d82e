package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ringpull.transport.Await;

@Timeout(60)
class SingleFlightTest {
    private final SingleFlight<String, String, IOException> flights = new SingleFlight<>(IOException.class);
    private final CountDownLatch release = new CountDownLatch(1);

    private record Caller(Thread thread, FutureTask<String> result) {}

    private Caller blocked(SingleFlight.Call<String, IOException> call) throws Exception {
        FutureTask<String> result = new FutureTask<>(() -> flights.run("key", () -> {
            release.await();
            return call.run();
        }));
        Thread thread = Thread.ofPlatform().daemon().start(result);
        Await.until("the caller to wait", () -> thread.getState() == Thread.State.WAITING);
        return new Caller(thread, result);
    }

    @Test
    void waitingCallersShareTheResultAndLaterOnesDoNot() throws Exception {
        blocked(() -> "first");
        Caller second = blocked(() -> "second");
        assertThat(flights.run("other key", () -> "other")).isEqualTo("other");
        release.countDown();

        assertThat(second.result.get()).isEqualTo("first");
        assertThat(flights.run("key", () -> "later")).isEqualTo("later");
    }

    @Test
    void waitingCallersShareTheFailure() throws Exception {
        IOException failure = new IOException();
        Caller first = blocked(() -> {
            throw failure;
        });
        Caller second = blocked(() -> "second");
        release.countDown();

        assertThatThrownBy(first.result::get).cause().isSameAs(failure);
        assertThatThrownBy(second.result::get).cause().isSameAs(failure);
    }

    @Test
    void anInterruptEndsOnlyItsOwnCall() throws Exception {
        Caller first = blocked(() -> "first");
        Caller second = blocked(() -> "second");
        Caller third = blocked(() -> "third");

        second.thread.interrupt();
        assertThatThrownBy(second.result::get).hasCauseInstanceOf(InterruptedException.class);
        first.thread.interrupt();
        assertThatThrownBy(first.result::get).hasCauseInstanceOf(InterruptedException.class);
        release.countDown();

        assertThat(third.result.get()).isEqualTo("third");
    }
}
