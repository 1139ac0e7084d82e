package ringpull.api.rollout;

import java.util.function.Supplier;
import ringpull.core.manifest.Platform;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** The calls of a rollout to one node. Used by one thread. */
interface TaskLink {
    String name();

    /** May be called from any thread. */
    boolean hasAnswered();

    boolean isSelected() throws TaskFailed, InterruptedException;

    String platform() throws TaskFailed, InterruptedException;

    TaskState start(SentTask task) throws TaskFailed, InterruptedException;

    TaskState poll(TaskPoll poll) throws TaskFailed, InterruptedException;

    void send(Supplier<TakeRecordsRequest> records) throws TaskFailed, InterruptedException;

    /** The caller's node, if it is selected. */
    record Local(String name, NodeTasks tasks) implements TaskLink {
        @Override
        public boolean hasAnswered() {
            return true;
        }

        @Override
        public boolean isSelected() {
            return true;
        }

        @Override
        public String platform() {
            return Platform.host().toString();
        }

        @Override
        public TaskState start(SentTask task) {
            return tasks.start(task.id(), task.task(), "a command on this node");
        }

        @Override
        public TaskState poll(TaskPoll poll) throws InterruptedException {
            return tasks.poll(poll);
        }

        @Override
        public void send(Supplier<TakeRecordsRequest> records) {
            // They are this node's own.
        }
    }
}
