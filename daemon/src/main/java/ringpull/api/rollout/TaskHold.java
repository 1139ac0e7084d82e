package ringpull.api.rollout;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** Keeps the content of a finished task pinned for the commands that still wait for other nodes. Thread-safe. */
final class TaskHold {
    private static final int COMMANDS_MAX = 64;

    private final Timeouts timeouts;

    /** When each command last polled. */
    private final Map<Long, Long> commands = new HashMap<>();

    private @Nullable Content content;
    private boolean hasHeld;

    /** Pinned blobs. */
    interface Content {
        /** A pin does not keep a damaged blob, or a file that containerd removes. */
        boolean isStored();

        void release();
    }

    TaskHold(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    /** Replaces the content of an earlier run. It is kept at least until the next poll. */
    synchronized void keep(Content pinned) {
        release();
        content = pinned;
        hasHeld = true;
    }

    /** False for a dry run, which has no content. */
    synchronized boolean hasHeld() {
        return hasHeld;
    }

    synchronized boolean isActive() {
        return content != null;
    }

    @SuppressWarnings("WaitNotInLoop") // the caller has the loop
    synchronized void awaitRelease(Duration timeout) throws InterruptedException {
        if (content != null) {
            wait(timeout.toMillis());
        }
    }

    /** Renews or ends a command's hold, and returns the state to report. */
    synchronized TaskState answer(TaskPoll poll, TaskState state) {
        long now = timeouts.clock().getAsLong();
        commands.values().removeIf(polled -> now - polled > timeouts.nanos(Wait.ROLLOUT_POLL));
        boolean isDone = state.getPhase() == TaskState.Phase.DONE;
        boolean holds = commands.remove(poll.getCommand()) != null || isDone;
        if (holds && !poll.getRelease() && poll.getCommand() != 0 && commands.size() < COMMANDS_MAX) {
            commands.put(poll.getCommand(), now);
        }
        if (content == null || state.getPhase() == TaskState.Phase.RUNNING) {
            return state;
        }

        boolean isLost = isDone && !content.isStored();
        if (commands.isEmpty()) {
            release();
        }
        return isLost
                ? TaskState.getDefaultInstance()
                : state.toBuilder().setIsHeld(isDone).build();
    }

    synchronized void release() {
        if (content != null) {
            content.release();
            content = null;
            notifyAll();
        }
    }
}
