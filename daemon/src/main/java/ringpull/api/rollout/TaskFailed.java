package ringpull.api.rollout;

import java.util.Set;
import ringpull.api.members.MissReason;
import ringpull.core.blob.Reason;
import ringpull.v1.TaskState;

/** A node cannot carry out its task. The message is for the operator, and does not name the node. */
final class TaskFailed extends Exception {

    private static final Set<Reason> OF_ORIGIN =
            Set.of(Reason.DENIED, Reason.NOT_FOUND, Reason.FORBIDDEN, Reason.UNREACHABLE, Reason.BUSY, Reason.NOT_HELD);

    final MissReason reason;

    /** Whether some names of the task are complete. */
    final boolean isPartial;

    TaskFailed(MissReason reason, String detail) {
        this(reason, detail, false);
    }

    TaskFailed(MissReason reason, String detail, boolean isPartial) {
        super(detail);
        this.reason = reason;
        this.isPartial = isPartial;
    }

    /** The reason that the command shows. */
    MissReason shownReason() {
        return switch (reason) {
            case ORIGIN, REMOVED, PLATFORM -> MissReason.FAILED;
            default -> reason;
        };
    }

    static TaskFailed of(TaskState failed) {
        MissReason reason = MissReason.of(failed.getReason());
        return new TaskFailed(
                switch (reason) {
                    case FULL, PAUSED, DRAINED, POLICY, UNPACK, ORIGIN, REMOVED, PLATFORM -> reason;
                    default -> MissReason.FAILED; // only the sender can find the other reasons
                },
                failed.getDetail(),
                failed.getIsPartial());
    }

    static TaskFailed of(Reason reason, String detail) {
        return new TaskFailed(
                switch (reason) {
                    case STORE_FULL -> MissReason.FULL;
                    case UNSIGNED -> MissReason.POLICY;
                    case NO_PLATFORM -> MissReason.PLATFORM;
                    default -> OF_ORIGIN.contains(reason) ? MissReason.ORIGIN : MissReason.FAILED;
                },
                detail);
    }
}
