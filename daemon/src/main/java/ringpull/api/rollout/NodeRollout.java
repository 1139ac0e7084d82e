package ringpull.api.rollout;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.api.members.MissReason;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** Leads one node through the tasks of its {@link TaskPlan}. Used by one thread; any may read its state. */
final class NodeRollout {
    /** A node forgets its task when it restarts, or when an identical command ends first. */
    private static final int STARTS_MAX = 16;

    private static final Duration BATCH_POLL = Duration.ofSeconds(1);

    private final TaskLink link;
    private final Rollout.Content content;
    private final long command;
    private volatile TaskState state = TaskState.getDefaultInstance();

    /** The first task of a plan, while it holds the space for the others. */
    private Optional<SentTask> reservation = Optional.empty();

    NodeRollout(TaskLink link, Rollout.Content content, long command) {
        this.link = link;
        this.content = content;
        this.command = command;
    }

    /** The progress of all tasks together. */
    TaskState state() {
        return state;
    }

    /** Returns the task that holds the content. */
    SentTask download() throws TaskFailed, InterruptedException {
        TaskPlan plan;
        try {
            plan = followAnyPlan();
        } catch (TaskFailed e) {
            if (e.isPartial) {
                sendRecords();
            }
            throw e;
        }
        sendRecords();
        if (plan.problem().isPresent()) {
            var _ = poll(plan.last(), true);
            throw plan.problem().get();
        }
        state = state.toBuilder().setPhase(TaskState.Phase.DONE).build();
        return plan.last();
    }

    private void sendRecords() throws TaskFailed, InterruptedException {
        for (Supplier<TakeRecordsRequest> records : content.records()) {
            link.send(records);
        }
    }

    /** The plan changes if the node cannot use the origin, or the caller's node cannot download a name. */
    private TaskPlan followAnyPlan() throws TaskFailed, InterruptedException {
        boolean copiesAll = false;
        while (true) {
            String platform = content.needsPlatform(copiesAll) ? link.platform() : "";
            TaskPlan plan = content.plan(platform, copiesAll);
            try {
                follow(plan);
                endReservation();
                return plan;
            } catch (TaskFailed e) {
                if (e.reason == MissReason.UNREACHABLE) {
                    throw e;
                }
                endReservation();
                if (e.reason == MissReason.ORIGIN && !copiesAll) {
                    copiesAll = true;
                } else if (e.reason == MissReason.REMOVED
                        || content.plan(platform, copiesAll)
                                .last()
                                .id()
                                .equals(plan.last().id())) {
                    throw e;
                }
            }
        }
    }

    private void follow(TaskPlan plan) throws TaskFailed, InterruptedException {
        if (plan.first().isPresent()) {
            carryOut(plan.first().get(), true);
            reservation = plan.first();
        }
        for (TaskPlan.Step step : plan.steps()) {
            if (plan.steps().size() == 1 || !copiesFromOthers(step)) {
                try (Relay.Lease lease = step.batch().lease()) {
                    while (!lease.await(BATCH_POLL)) {
                        renewReservation();
                    }
                    carryOut(step.task(), false);
                }
            }
        }
        carryOut(plan.last(), true);
    }

    /** A node that is behind, or a repeated command, does not need the batch on the caller's node again. */
    private boolean copiesFromOthers(TaskPlan.Step step) throws TaskFailed, InterruptedException {
        if (!step.batch().isHeldElsewhere()) {
            return false;
        }
        try {
            carryOut(step.task(), false);
            return true;
        } catch (TaskFailed e) {
            if (e.reason != MissReason.FAILED) {
                throw e;
            }
            return false;
        }
    }

    /** @param isWhole whether the task describes all of the content, and holds it afterwards */
    private void carryOut(SentTask task, boolean isWhole) throws TaskFailed, InterruptedException {
        for (int starts = 0; starts < STARTS_MAX; starts++) {
            TaskState before = state;
            TaskState now = link.start(task);
            while (now.getPhase() == TaskState.Phase.RUNNING) {
                renewReservation();
                now = poll(task, !isWhole);
                if (now.getTotalBytes() > 0) {
                    state = TaskState.newBuilder()
                            .setUnpacks(now.getUnpacks())
                            .setTotalBytes((isWhole ? now : before).getTotalBytes())
                            .setMissingBytes(
                                    isWhole
                                            ? now.getMissingBytes()
                                            : before.getMissingBytes() - now.getDownloadedBytes())
                            .setDownloadedBytes(before.getDownloadedBytes() + now.getDownloadedBytes())
                            .build();
                }
            }
            if (now.getPhase() == TaskState.Phase.DONE) {
                if (task.task().getOptions().getUnpack() && !now.getUnpacks()) {
                    throw new TaskFailed(
                            MissReason.UNPACK, "its release downloads, but does not know --unpack: update it", true);
                }
                return;
            }
            if (now.getPhase() == TaskState.Phase.FAILED) {
                throw TaskFailed.of(now);
            }
        }
        throw new TaskFailed(MissReason.FAILED, "it keeps losing the task: check whether its daemon restarts");
    }

    private void renewReservation() throws TaskFailed, InterruptedException {
        if (reservation.isPresent()) {
            renew(reservation.get());
        }
    }

    private void endReservation() throws TaskFailed, InterruptedException {
        if (reservation.isPresent()) {
            var _ = poll(reservation.get(), true);
            reservation = Optional.empty();
        }
    }

    /** Keeps the hold of a finished task. */
    void renew(SentTask task) throws TaskFailed, InterruptedException {
        if (poll(task, false).getPhase() == TaskState.Phase.UNKNOWN) {
            var _ = link.start(task);
        }
    }

    /** A node that has restarted has not held the content. Another run shows whether it lacks a blob. */
    void confirm(SentTask task) throws TaskFailed, InterruptedException {
        TaskState again = poll(task, true);
        if (again.getIsHeld()) {
            return;
        }
        int starts = 0;
        do {
            again = link.start(task);
            while (again.getPhase() == TaskState.Phase.RUNNING) {
                again = poll(task, true);
                if (again.getMissingBytes() > 0) {
                    break;
                }
            }
        } while (again.getPhase() == TaskState.Phase.UNKNOWN && ++starts < STARTS_MAX);
        if (again.getPhase() != TaskState.Phase.DONE) {
            throw new TaskFailed(
                    MissReason.FAILED,
                    again.getMissingBytes() > 0 || again.getDetail().isEmpty()
                            ? "it has lost the content since its download: run the command again, or use pin"
                            : again.getDetail());
        }
    }

    /** Throws if {@code rm} has cancelled the task, which must then not be started again. */
    private TaskState poll(SentTask task, boolean releases) throws TaskFailed, InterruptedException {
        TaskState now = link.poll(TaskPoll.newBuilder()
                .setId(task.id())
                .setCommand(command)
                .setRelease(releases)
                .build());
        if (MissReason.of(now.getReason()) == MissReason.REMOVED) {
            throw TaskFailed.of(now);
        }
        return now;
    }
}
