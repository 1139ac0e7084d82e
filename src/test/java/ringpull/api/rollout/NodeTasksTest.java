package ringpull.api.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.Await;
import ringpull.v1.RolloutTask;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

class NodeTasksTest {
    private static final RolloutTask TASK = RolloutTask.getDefaultInstance();

    private final CountDownLatch mayEnd = new CountDownLatch(1);
    private final AtomicInteger started = new AtomicInteger();
    private final AtomicInteger running = new AtomicInteger();

    private final AtomicInteger held = new AtomicInteger();
    private volatile boolean isStored = true;

    private final class Counted implements TaskHold.Content {
        @Override
        public boolean isStored() {
            return isStored;
        }

        @Override
        public void release() {
            held.decrementAndGet();
        }
    }

    private static TaskPoll poll(long command, boolean releases) {
        return TaskPoll.newBuilder()
                .setId("a")
                .setCommand(command)
                .setRelease(releases)
                .build();
    }

    private void finish(NodeTasks tasks, long command) throws InterruptedException {
        mayEnd.countDown();
        var _ = tasks.start("a", TASK, "n1");
        Await.until("it has ended", () -> tasks.poll(poll(command, false)).getPhase() == TaskState.Phase.DONE);
    }

    private NodeTasks tasks(Timeouts timeouts) {
        return new NodeTasks(
                (_, _, progress, hold) -> {
                    progress.contents.add("app");
                    running.incrementAndGet();
                    started.incrementAndGet();
                    try {
                        mayEnd.await();
                        held.incrementAndGet();
                        hold.accept(new Counted());
                    } finally {
                        running.decrementAndGet();
                    }
                },
                timeouts);
    }

    @Test
    void aRunningTaskIsJoinedAndAFinishedOneRunsAgain() throws Exception {
        try (NodeTasks tasks = tasks(Timeouts.STRETCHED)) {
            var _ = tasks.start("a", TASK, "n1");
            var _ = tasks.start("a", TASK, "n2");
            mayEnd.countDown();
            Await.until("it has ended", () -> tasks.poll(poll(0, false)).getPhase() == TaskState.Phase.DONE);
            assertThat(started).hasValue(1);

            var _ = tasks.start("a", TASK, "n1");

            Await.until("it has run again", () -> started.get() == 2);
        }
    }

    @Test
    void aTaskThatIsNotPolledIsCancelledAndForgotten() throws Exception {
        try (NodeTasks tasks = tasks(Timeouts.STRETCHED.with(Wait.ROLLOUT_POLL, Duration.ofSeconds(1)))) {
            var _ = tasks.start("a", TASK, "n1");

            Await.until("it was interrupted", () -> started.get() == 1 && running.get() == 0);
            Await.until("it is unknown", () -> tasks.poll(poll(0, false)).getPhase() == TaskState.Phase.UNKNOWN);
        }
    }

    @Test
    void aRemovalEndsTheHoldAndRefusesTheNextStepButNotANewCommand() throws Exception {
        RolloutTask step = RolloutTask.newBuilder().setFirstId("a").build();
        try (NodeTasks tasks = tasks(Timeouts.STRETCHED)) {
            finish(tasks, 1);
            assertThat(tasks.cancel(Set.of("other"))).isEmpty();

            assertThat(tasks.cancel(Set.of("app"))).hasSize(1);

            assertThat(held).hasValue(0);
            assertThat(tasks.poll(poll(1, false)).getReason()).isEqualTo("removed");
            assertThat(tasks.start("b", step, "n1").getReason()).isEqualTo("removed");
            finish(tasks, 2);
            assertThat(tasks.start("b", step, "n1").getPhase()).isEqualTo(TaskState.Phase.RUNNING);
        }
    }

    @Test
    void aNinthTaskIsRefused() {
        try (NodeTasks tasks = tasks(Timeouts.STRETCHED)) {
            for (int i = 0; i < 8; i++) {
                assertThat(tasks.start("t" + i, TASK, "n1").getPhase()).isEqualTo(TaskState.Phase.RUNNING);
            }

            assertThat(tasks.start("t8", TASK, "n1").getPhase()).isEqualTo(TaskState.Phase.FAILED);
        }
    }

    @Test
    void contentIsHeldUntilItsLastCommandEndsAndNotForAnEarlierRelease() throws Exception {
        try (NodeTasks tasks = tasks(Timeouts.STRETCHED)) {
            finish(tasks, 1);
            finish(tasks, 2);
            assertThat(tasks.poll(poll(2, true)).getIsHeld()).isTrue();
            assertThat(held).hasValue(1);
            assertThat(tasks.poll(poll(1, true)).getIsHeld()).isTrue();
            assertThat(held).hasValue(0);

            finish(tasks, 0);
            assertThat(held).hasValue(0);
        }
    }

    @Test
    void aHoldExpiresAndALostBlobIsNotConfirmed() throws Exception {
        TestClock clock = new TestClock(Timeouts.STRETCHED);
        try (NodeTasks tasks = tasks(clock.timeouts())) {
            finish(tasks, 1);
            clock.advance(Wait.ROLLOUT_POLL);
            Await.until("it is released", () -> held.get() == 0);
            assertThat(tasks.poll(poll(1, true)).getIsHeld()).isFalse();

            finish(tasks, 1);
            isStored = false;
            assertThat(tasks.poll(poll(1, true)).getPhase()).isEqualTo(TaskState.Phase.UNKNOWN);
        }
    }

    @Test
    void aCommandStartsAgainIfAnIdenticalOneHasEndedTheHold() throws Exception {
        try (NodeTasks tasks = tasks(Timeouts.STRETCHED)) {
            var _ = tasks.start("a", TASK, "n2");
            finish(tasks, 1);
            var _ = tasks.poll(poll(1, true));

            assertThat(tasks.poll(poll(2, false)).getPhase()).isEqualTo(TaskState.Phase.UNKNOWN);
            finish(tasks, 2);
            assertThat(held).hasValue(1);
        }
    }
}
