package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.transport.Await;

class HedgeTest {
    private final AtomicLong nanos = new AtomicLong();
    private final Queue<Runnable> beats = new ConcurrentLinkedQueue<>();
    private final List<String> released = new CopyOnWriteArrayList<>();
    private final CountDownLatch firstAnswers = new CountDownLatch(1);
    private final Hedge<String, IOException> hedge = new Hedge<>(
            IOException.class, released::add, Timeouts.STANDARD.with(new RunningTime(nanos::get, beats::add)));

    @AfterEach
    void close() {
        hedge.close();
        firstAnswers.countDown();
    }

    private Optional<String> slow() {
        Uninterruptibles.awaitUninterruptibly(firstAnswers);
        return Optional.of("first");
    }

    /** Advances the clock as in a running process, and lets the hedge act after each beat. */
    private void run(int count) throws InterruptedException {
        hedge.await(Duration.ZERO);
        for (int i = 0; i < count; i++) {
            nanos.addAndGet(RunningTime.BEAT.toNanos());
            beats.remove().run();
            hedge.await(Duration.ZERO);
        }
    }

    @Test
    void theNextSourceAnswersForASilentOneWhoseLateAnswerIsReleased() throws Exception {
        hedge.add(this::slow);
        hedge.add(() -> Optional.of("second"));
        run(20);

        assertThat(hedge.take()).contains("second");
        firstAnswers.countDown();
        Await.until("the release", () -> !released.isEmpty());
        assertThat(released).containsExactly("first");
    }

    @Test
    void aSilentSourceStillWinsAndTheLoserIsInterrupted() throws Exception {
        CountDownLatch interrupted = new CountDownLatch(1);
        hedge.add(this::slow);
        hedge.add(() -> {
            firstAnswers.countDown();
            try {
                interrupted.await();
            } finally {
                interrupted.countDown();
            }
            return Optional.empty();
        });
        run(20);

        assertThat(hedge.take()).contains("first");
        hedge.close();
        Await.until("the interrupt", () -> interrupted.getCount() == 0);
        assertThat(released).isEmpty();
    }

    @Test
    void ownDelaysAreNoSilence() throws Exception {
        AtomicInteger timeouts = new AtomicInteger();
        hedge.add(new Hedge.Attempt<>() {
            @Override
            public Optional<String> call() {
                return slow();
            }

            @Override
            public boolean isSilent(boolean timedOut) {
                timeouts.addAndGet(timedOut ? 1 : 0);
                return timedOut;
            }
        });
        hedge.add(() -> Optional.of("second"));
        run(5);
        nanos.addAndGet(Duration.ofMinutes(1).toNanos());
        run(5);
        assertThat(timeouts).hasValue(0);

        run(10);
        assertThat(hedge.take()).contains("second");
    }

    @Test
    void aSourceThatAnswersAPingIsNotSilent() throws Exception {
        List<Thread> pings = new CopyOnWriteArrayList<>();
        hedge.add(Hedge.Attempt.pinged(() -> pings.add(Thread.currentThread()), this::slow));
        hedge.add(() -> Optional.of("second"));
        run(10);
        Await.until("the ping", () -> !pings.isEmpty());
        pings.getFirst().join();
        run(15);
        Await.until("the next ping", () -> pings.size() == 2);

        firstAnswers.countDown();
        assertThat(hedge.take()).contains("first");
        assertThat(released).isEmpty();
    }

    @Test
    void aSourceWithoutAnAnswerIsFollowedAtOnceAndAFailureIsFinal() {
        hedge.add(Optional::empty);
        hedge.add(() -> {
            throw new IOException("refused");
        });
        hedge.add(() -> Optional.of("third"));

        assertThatThrownBy(hedge::take).isInstanceOf(IOException.class);
    }

    @Test
    void anAnswerThatIsNotTakenIsReleased() throws Exception {
        hedge.add(() -> Optional.of("only"));
        assertThat(hedge.await(Duration.ofDays(1))).isTrue();
        hedge.close();
        assertThat(released).containsExactly("only");
    }
}
