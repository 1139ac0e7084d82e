package ringpull.api.rollout;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.members.MissReason;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.RolloutTask;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/**
 * The rollout tasks that run on this node.
 *
 * <p>A rollout can take hours on a thousand nodes. If each task were one long call, the sender would need a connection to every node,
 * and a broken connection would cancel a download. So the sender calls {@link #start}, and then {@link #poll} repeatedly. The polls are
 * also a heartbeat: a task that gets none for {@link Wait#ROLLOUT_POLL} is cancelled, or its content is released.
 *
 * <p>Equal requests have the same id, so a repeated command joins the running task. A task that has ended runs again, because its blobs
 * may have been evicted. An empty {@link TaskState} tells the sender to start again: the task is unknown, as after a restart, or its
 * content was released or lost.
 *
 * <p>A fast node must not evict the content while the command waits for slow ones. A finished task therefore leaves its pins in a
 * {@link TaskHold}. A new run with the same id inherits that hold, and the earlier run then no longer releases it. When {@code rm}
 * removes a task's content, {@link #cancel} fails that task and those that name it as their first, so that the rollout does not
 * download it again.
 *
 * <p>Each task has two virtual threads: a worker, which blocks in the download, and a supervisor, which watches the heartbeat and
 * cleans up. Thread-safe. The monitor guards the table of tasks, and a poll waits outside it.
 * See docs/design/membership.md#rollouts.
 */
public final class NodeTasks implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(NodeTasks.class);
    private static final int RUNNING_MAX = 8;
    private static final int KEPT_MAX = 256;

    /** A poll waits this long for the end of its task, which paces the sender. */
    private static final Duration POLL_WAIT = Duration.ofSeconds(1);

    private static final TaskState REMOVED =
            failed(TaskState.newBuilder(), MissReason.REMOVED, "rm has removed content of this rollout there");

    private final Work work;
    private final Timeouts timeouts;

    /** By id. Guarded by the monitor, as is {@code isClosed}. */
    private final Map<String, Task> tasks = new HashMap<>();

    private boolean isClosed;

    interface Work {
        /** Passes the pinned content to the hold before it returns. */
        void run(RolloutTask task, String sender, TaskProgress progress, Consumer<TaskHold.Content> hold)
                throws TaskFailed, InterruptedException;
    }

    private final class Task {
        final TaskProgress progress = new TaskProgress();
        final CompletableFuture<TaskState> end = new CompletableFuture<>();
        final Thread supervisor;
        final TaskHold hold;
        final String firstId;
        final FutureTask<TaskState> running;
        final Thread worker;
        volatile boolean isRemoved;
        volatile long polledNanos = timeouts.clock().getAsLong();

        Task(String id, RolloutTask request, String sender, TaskHold hold) {
            this.hold = hold;
            firstId = request.getFirstId();
            running = new FutureTask<>(() -> run(request, sender));
            worker = Thread.ofVirtual().name("rollout-download").unstarted(running);
            supervisor = Thread.ofVirtual().name("rollout-task").unstarted(() -> supervise(id));
        }

        boolean isAbandoned() {
            return timeouts.clock().getAsLong() - polledNanos > timeouts.nanos(Wait.ROLLOUT_POLL);
        }

        private void supervise(String id) {
            try {
                while (!end.isDone() && !isAbandoned()) {
                    Tasks.within(POLL_WAIT, running, e -> new CancellationException())
                            .ifPresent(end::complete);
                }
                while (hold.isActive() && !isAbandoned()) {
                    hold.awaitRelease(POLL_WAIT);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                running.cancel(true);
                finish(id);
            }
        }

        /** A later run of the same task has taken the hold over. */
        private void finish(String id) {
            synchronized (NodeTasks.this) {
                end.complete(TaskState.getDefaultInstance());
                if (equals(tasks.get(id))) {
                    hold.release();
                }
            }
        }

        private void keep(TaskHold.Content content) {
            synchronized (NodeTasks.this) {
                if (end.isDone()) {
                    content.release(); // the task was cancelled
                } else {
                    hold.keep(content);
                }
            }
        }

        private TaskState run(RolloutTask request, String sender) throws InterruptedException {
            try {
                work.run(request, sender, progress, this::keep);
                return progress.state().setPhase(TaskState.Phase.DONE).build();
            } catch (TaskFailed e) {
                log.info("a rollout that {} requested has failed here ({}): {}", sender, e.reason, e.getMessage());
                return failed(progress.state().setIsPartial(e.isPartial), e.reason, String.valueOf(e.getMessage()));
            } catch (RuntimeException e) {
                log.error("a rollout failed unexpectedly", e);
                return failed(
                        progress.state(),
                        MissReason.FAILED,
                        "an internal error in its daemon, see the log there: " + e);
            }
        }
    }

    public NodeTasks(TaskRunner runner, Timeouts timeouts) {
        this(runner::run, timeouts);
    }

    NodeTasks(Work work, Timeouts timeouts) {
        this.work = work;
        this.timeouts = timeouts;
    }

    /** Joins a task that is running. One that has ended runs again, because its blobs may have been evicted since. */
    synchronized TaskState start(String id, RolloutTask request, String sender) {
        tasks.values()
                .removeIf(task ->
                        task.end.isDone() && !task.hold.isActive() && (task.isAbandoned() || tasks.size() >= KEPT_MAX));
        if (isRemoved(request.getFirstId())) {
            return REMOVED;
        }
        Task task = tasks.get(id);
        if (task == null || task.end.isDone()) {
            if (isClosed) {
                return failed(TaskState.newBuilder(), MissReason.FAILED, "its daemon is stopping");
            }
            if (tasks.values().stream().filter(other -> !other.end.isDone()).count() >= RUNNING_MAX) {
                return failed(
                        TaskState.newBuilder(),
                        MissReason.FAILED,
                        RUNNING_MAX + " other rollouts are running there: try again later");
            }
            if (task != null) {
                task.supervisor.interrupt();
            } else if (tasks.size() >= KEPT_MAX) {
                return failed(
                        TaskState.newBuilder(),
                        MissReason.FAILED,
                        KEPT_MAX + " other rollouts hold content there: try again later");
            }
            task = new Task(id, request, sender, task == null ? new TaskHold(timeouts) : task.hold);
            tasks.put(id, task);
            task.worker.start();
            task.supervisor.start();
        }
        task.polledNanos = timeouts.clock().getAsLong();
        return task.progress.state().build();
    }

    TaskState poll(TaskPoll poll) throws InterruptedException {
        Task task;
        synchronized (this) {
            task = tasks.get(poll.getId());
        }
        if (task == null) {
            return TaskState.getDefaultInstance();
        }
        task.polledNanos = timeouts.clock().getAsLong();
        TaskState state = task.hold.answer(
                poll,
                Tasks.tryWithin(POLL_WAIT, task.end)
                        .orElse(task.progress.state().build()));

        if (task.isRemoved) {
            return REMOVED;
        }

        // Another command may have ended the hold before this one saw the end of the task. It must start the task
        // again.
        boolean isReleased = state.getPhase() == TaskState.Phase.DONE && !state.getIsHeld() && task.hold.hasHeld();
        return isReleased && poll.getCommand() != 0 && !poll.getRelease() ? TaskState.getDefaultInstance() : state;
    }

    /** Fails the tasks that have a content with one of these ids, and ends their holds. Returns their threads. */
    synchronized List<Thread> cancel(Set<String> contents) {
        tasks.values().stream()
                .filter(task -> !Collections.disjoint(contents, task.progress.contents))
                .forEach(task -> task.isRemoved = true);
        List<Thread> workers = new ArrayList<>();
        for (Task task : tasks.values()) {
            if (task.isRemoved || isRemoved(task.firstId)) {
                task.isRemoved = true;
                task.end.complete(REMOVED);
                task.hold.release();
                task.supervisor.interrupt();
                workers.add(task.worker);
            }
        }
        return workers;
    }

    private boolean isRemoved(String id) {
        Task task = tasks.get(id);
        return task != null && task.isRemoved;
    }

    synchronized boolean isClosed() {
        return isClosed;
    }

    private static TaskState failed(TaskState.Builder state, MissReason reason, String detail) {
        return state.setPhase(TaskState.Phase.FAILED)
                .setReason(reason.toString())
                .setDetail(detail)
                .build();
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        List.copyOf(tasks.values()).forEach(task -> task.supervisor.interrupt());
    }
}
