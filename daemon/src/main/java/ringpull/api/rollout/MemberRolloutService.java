package ringpull.api.rollout;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import ringpull.api.admin.RemoteCommands;
import ringpull.api.handover.Intake;
import ringpull.api.members.MissReason;
import ringpull.api.members.TakePieces;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.Answers;
import ringpull.core.manifest.Platform;
import ringpull.v1.MemberRolloutsGrpc;
import ringpull.v1.RolloutTask;
import ringpull.v1.StoredName;
import ringpull.v1.TakePiece;
import ringpull.v1.TakeRecordsReply;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskOptions;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** Takes the tasks of other members' rollouts. */
public final class MemberRolloutService extends MemberRolloutsGrpc.MemberRolloutsImplBase {
    private static final String COMMAND = "pull or pin";

    private final NodeTasks tasks;
    private final Intake intake;
    private final RemoteCommands remote;
    private final Answers answers = new Answers();
    private final Semaphore listBytes = new Semaphore(TakePieces.BYTES_MAX);

    public MemberRolloutService(NodeTasks tasks, Intake intake, RemoteCommands remote) {
        this.intake = intake;
        this.tasks = tasks;
        this.remote = remote;
    }

    @Override
    public StreamObserver<TakePiece> start(StreamObserver<TaskState> caller) {
        Optional<String> id = ControlPort.caller();
        return TakePieces.receive(caller, () -> remote.admit(COMMAND, id), listBytes, answers, (bytes, _) -> {
            RolloutTask task = RolloutTask.parseFrom(bytes);
            String sender = remote.admitChange(command(task), names(task), id);
            return _ -> reply(tasks.start(SentTask.id(bytes), task, sender));
        });
    }

    private static String command(RolloutTask task) {
        TaskOptions options = task.getOptions();
        return (task.getIsStep() ? "a step of " + COMMAND : options.getPin() ? "pin" : "pull")
                + (options.getUnpack() ? " --unpack" : "")
                + (options.getDryRun() ? " --dry-run" : "");
    }

    private static List<String> names(RolloutTask task) {
        Stream<StoredName> lists = Stream.concat(
                task.getChecksList().stream(),
                task.getCopiesList().stream().map(copy -> copy.getRequest().getContent()));
        return Stream.concat(
                        task.getNamesList().stream().map(name -> name.getName() + " (" + name.getReference() + ")"),
                        lists.map(list -> list.getName() + " (" + list.getVersion() + ")"))
                .toList();
    }

    @Override
    public void poll(TaskPoll request, StreamObserver<TaskState> caller) {
        answers.send(caller, () -> {
            var _ = remote.admit(COMMAND, ControlPort.caller());
            return reply(tasks.poll(request));
        });
    }

    /** A task fails when the daemon stops. The sender must wait for the next daemon instead. */
    private TaskState reply(TaskState state) {
        if (tasks.isClosed() && MissReason.of(state.getReason()) != MissReason.REMOVED) {
            throw Status.UNAVAILABLE.withDescription("its daemon is stopping").asRuntimeException();
        }
        return state.toBuilder().setPlatform(Platform.host().toString()).build();
    }

    @Override
    public void takeRecords(TakeRecordsRequest request, StreamObserver<TakeRecordsReply> caller) {
        answers.send(caller, () -> {
            var _ = remote.admit(COMMAND, ControlPort.caller());
            intake.adopt(request.getRecordsList());
            return TakeRecordsReply.getDefaultInstance();
        });
    }
}
