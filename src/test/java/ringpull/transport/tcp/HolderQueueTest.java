package ringpull.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.transport.ReadSink.Priority;

/** In virtual time. */
class HolderQueueTest {
    private static final int MIB = 1 << 20;

    private record Task(long dueNanos, Runnable action) {}

    private final AtomicLong now = new AtomicLong(7);
    private final List<Task> tasks = new ArrayList<>();
    private final HolderQueue queue =
            new HolderQueue(8, now::get, (nanos, task) -> tasks.add(new Task(now.get() + nanos, task)));

    /** Starts a large read, and returns whether it is paused. */
    private AtomicBoolean large(Priority priority) throws InterruptedException {
        AtomicBoolean isPaused = new AtomicBoolean();
        queue.awaitTurn(priority, 8 * MIB).began(isPaused::set);
        return isPaused;
    }

    private HolderQueue.Turn arriving(int bytes) throws InterruptedException {
        HolderQueue.Turn turn = queue.awaitTurn(Priority.HIGH, bytes);
        turn.responded();
        return turn;
    }

    private void pass(long nanos) {
        now.addAndGet(nanos);
        List<Task> due =
                tasks.stream().filter(task -> task.dueNanos <= now.get()).toList();
        tasks.removeAll(due);
        due.forEach(task -> task.action.run());
    }

    @Test
    void largeReadsPauseUntilTheLastSmallBlobHasArrived() throws Exception {
        AtomicBoolean earlier = large(Priority.LOW);
        AtomicBoolean forOthers = large(Priority.NORMAL);
        HolderQueue.Turn first = queue.awaitTurn(Priority.HIGH, MIB);
        assertThat(earlier).as("the holder has not responded yet").isFalse();

        first.responded();
        HolderQueue.Turn second = arriving(MIB);
        AtomicBoolean later = large(Priority.LOW);
        first.close();
        assertThat(earlier).isTrue();
        assertThat(later).isTrue();
        assertThat(forOthers).isFalse();

        second.close();
        assertThat(earlier).isFalse();
        assertThat(later).isFalse();
    }

    @Test
    void aTinyBlobPausesNothing() throws Exception {
        AtomicBoolean isPaused = large(Priority.LOW);

        var _ = arriving(1_000);

        assertThat(isPaused).isFalse();
    }

    @Test
    void aSmallBlobThatStallsEndsThePause() throws Exception {
        AtomicBoolean isPaused = large(Priority.LOW);
        var _ = arriving(MIB);

        pass(HolderQueue.PAUSE_MAX_NANOS);

        assertThat(isPaused).isFalse();
    }

    @Test
    void smallBlobsWithoutEndLeaveLargeOnesHalfOfTheTime() throws Exception {
        AtomicBoolean isPaused = large(Priority.LOW);
        int steps = 10_000;
        int pausedSteps = 0;
        HolderQueue.Turn small = arriving(MIB);
        for (int step = 1; step <= steps; step++) {
            pausedSteps += isPaused.get() ? 1 : 0;
            pass(HolderQueue.PAUSE_MAX_NANOS / 50);
            if (step % 10 == 0) {
                small.close();
                small = arriving(MIB);
            }
        }

        assertThat(pausedSteps).isBetween(steps / 3, steps * 51 / 100);
    }

    @Test
    void aConnectionReturnsToThePoolUnpaused() throws Exception {
        AtomicBoolean isPaused = new AtomicBoolean();
        HolderQueue.Pausable connection = isPaused::set;
        HolderQueue.Turn large = queue.awaitTurn(Priority.LOW, 8 * MIB);
        large.began(connection);
        var _ = arriving(MIB);

        large.ended(connection);

        assertThat(isPaused).isFalse();
    }
}
