package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ringpull.core.text.Problem;

@Timeout(60)
class PeriodicTest {
    private static final Duration SHORT = Duration.ofMillis(1);
    private static final Duration LONG = Duration.ofHours(1);

    private final CountDownLatch begun = new CountDownLatch(1);
    private final CountDownLatch released = new CountDownLatch(1);
    private final AtomicBoolean finished = new AtomicBoolean();
    private final FailingJobs failing = new FailingJobs();

    @Test
    void theTaskRepeatsOnOneThreadOfTheChosenKind() throws InterruptedException {
        Thread platform = threadOf(Periodic.platform("one"));
        assertThat(platform.getName()).isEqualTo("one");
        assertThat(platform.isVirtual()).isFalse();
        assertThat(platform.isDaemon()).isTrue();
        assertThat(threadOf(Periodic.virtual("other")).isVirtual()).isTrue();
    }

    private static Thread threadOf(Periodic timer) throws InterruptedException {
        BlockingQueue<Thread> runs = new LinkedBlockingQueue<>();
        try (timer) {
            timer.start(SHORT, () -> runs.add(Thread.currentThread()));
            Thread first = runs.take();
            assertThat(runs.take()).isSameAs(first);
            return first;
        }
    }

    @Test
    void onlyStartNowRunsTheTaskBeforeTheFirstPeriod() {
        AtomicInteger early = new AtomicInteger();
        AtomicInteger late = new AtomicInteger();
        Periodic now = Periodic.virtual("now");
        Periodic later = Periodic.virtual("later");
        now.startNow(LONG, early::incrementAndGet);
        later.start(LONG, late::incrementAndGet);
        for (Periodic timer : List.of(now, later)) {
            timer.stop();
            assertThat(timer.awaitEnd(LONG)).isTrue();
        }
        assertThat(early).hasValue(1);
        assertThat(late).hasValue(0);
    }

    @Test
    void stopLetsTheCurrentRunFinish() throws InterruptedException {
        Periodic timer = blocked();
        timer.stop();
        assertThat(timer.awaitEnd(SHORT)).isFalse();
        released.countDown();
        assertThat(timer.awaitEnd(LONG)).isTrue();
        assertThat(finished).isTrue();
    }

    @Test
    void closeInterruptsTheCurrentRun() throws InterruptedException {
        Periodic timer = blocked();
        timer.close();
        assertThat(timer.awaitEnd(LONG)).isTrue();
        assertThat(finished).isFalse();
    }

    private Periodic blocked() throws InterruptedException {
        Periodic timer = Periodic.virtual("blocked");
        timer.start(SHORT, () -> {
            begun.countDown();
            released.await();
            finished.set(true);
        });
        begun.await();
        return timer;
    }

    @Test
    void anExceptionIsAProblemUntilARunSucceeds() throws InterruptedException {
        BlockingQueue<List<Problem>> beforeEachRun = new LinkedBlockingQueue<>();
        AtomicInteger runs = new AtomicInteger();
        try (Periodic timer = failing.collect(() -> Periodic.virtual("failing"))) {
            timer.startNow(SHORT, () -> {
                beforeEachRun.add(failing.problems());
                if (runs.incrementAndGet() <= 2) {
                    throw new IllegalStateException("a defect");
                }
            });

            assertThat(beforeEachRun.take()).isEmpty();
            assertThat(beforeEachRun.take()).extracting(Problem::id).containsExactly("job-failed:failing");
            assertThat(beforeEachRun.take()).singleElement().asString().contains("a defect");
            assertThat(beforeEachRun.take()).isEmpty();
        }
    }

    @Test
    void aJobReportsOnlyToTheListInWhichItWasCreated() {
        FailingJobs other = new FailingJobs();
        Job job = other.collect(() -> new Job("failing"));

        assertThat(failing.collect(() -> job.run(PeriodicTest::fail))).isFalse();

        assertThat(failing.problems()).isEmpty();
        assertThat(other.problems()).hasSize(1);
        job.end();
        assertThat(other.problems()).isEmpty();
    }

    @Test
    void anExceptionAfterStopIsNotReported() {
        Periodic timer = failing.collect(() -> Periodic.virtual("stopping"));
        timer.start(SHORT, () -> {
            timer.stop();
            fail();
        });
        assertThat(timer.awaitEnd(LONG)).isTrue();
        assertThat(failing.problems()).isEmpty();
    }

    private static void fail() {
        throw new IllegalStateException("a defect");
    }
}
