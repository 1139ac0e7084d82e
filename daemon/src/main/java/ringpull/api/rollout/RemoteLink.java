package ringpull.api.rollout;

import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.Supplier;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
import ringpull.api.members.TakePieces;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.MemberRolloutsGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** Calls another member, and waits for it while it restarts. */
final class RemoteLink implements TaskLink {
    private static final Duration RETRY_PAUSE = Duration.ofSeconds(1);

    /** A daemon that stops ends its running calls with one of these. */
    private static final Set<Status.Code> CUT_OFF =
            Set.of(Status.Code.CANCELLED, Status.Code.ABORTED, Status.Code.UNKNOWN);

    private final Selection selection;
    private final OtherMembers others;
    private final Semaphore connections;
    private final Timeouts timeouts;
    private volatile Member member;
    private volatile boolean hasAnswered;

    /** Whether the member has left the ring since its last answer. */
    private boolean hasLeft;

    private long silentNanos;

    RemoteLink(Member member, Selection selection, OtherMembers others, Semaphore connections, Timeouts timeouts) {
        this.member = member;
        this.selection = selection;
        this.others = others;
        this.connections = connections;
        this.timeouts = timeouts;
    }

    @Override
    public String name() {
        return member.name();
    }

    @Override
    public boolean hasAnswered() {
        return hasAnswered;
    }

    @Override
    public boolean isSelected() throws TaskFailed, InterruptedException {
        return !selection.selector().needsLabels() || call(selection::includes);
    }

    @Override
    public String platform() throws TaskFailed, InterruptedException {
        return poll(TaskPoll.getDefaultInstance()).getPlatform();
    }

    @Override
    public TaskState start(SentTask task) throws TaskFailed, InterruptedException {
        return call(channel -> {
            TaskState.Builder reply = TaskState.newBuilder();
            TakePieces.<TaskState>send(
                    MemberRolloutsGrpc.newBlockingV2Stub(channel).start(), task.bytes(), reply::mergeFrom);
            return reply.build();
        });
    }

    @Override
    public TaskState poll(TaskPoll poll) throws TaskFailed, InterruptedException {
        return call(channel -> MemberRolloutsGrpc.newBlockingStub(channel).poll(poll));
    }

    @Override
    public void send(Supplier<TakeRecordsRequest> records) throws TaskFailed, InterruptedException {
        var _ = call(channel -> MemberRolloutsGrpc.newBlockingStub(channel).takeRecords(records.get()));
    }

    private <T> T call(Function<Channel, T> call) throws TaskFailed, InterruptedException {
        List<T> reply = new ArrayList<>();
        while (true) {
            Optional<MissedNode> missed;
            connections.acquire();
            long startNanos = System.nanoTime();
            try {
                missed = others.call(
                        member,
                        OtherMembers.after(timeouts.of(Wait.ADMIN_CALL)),
                        stub -> reply.add(attempt(call, stub.getChannel())));
            } finally {
                connections.release();
            }
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            if (missed.isEmpty()) {
                hasAnswered = true;
                hasLeft = false;
                silentNanos = 0;
                return reply.getLast();
            }
            if (MissReason.of(missed.get().getReason()) != MissReason.UNREACHABLE) {
                throw new TaskFailed(
                        MissReason.of(missed.get().getReason()), missed.get().getDetail());
            }
            silentNanos += System.nanoTime() - startNanos;
            awaitReturn(missed.get().getDetail());
        }
    }

    private static <T> T attempt(Function<Channel, T> call, Channel channel) {
        try {
            return call.apply(channel);
        } catch (StatusRuntimeException e) {
            throw CUT_OFF.contains(e.getStatus().getCode())
                    ? Status.UNAVAILABLE.withDescription(e.getMessage()).asRuntimeException()
                    : e;
        }
    }

    /** Pauses until the member is in the ring. Before that, a restarted one would not know the holders. */
    private void awaitReturn(String detail) throws TaskFailed, InterruptedException {
        boolean isLive;
        do {
            Optional<Membership.MemberState> now = others.find(member);
            now.ifPresent(state -> member = state.member());
            isLive = now.filter(state -> state.status().counts()).isPresent();
            hasLeft |= now.filter(state -> state.status() == Membership.Status.LEFT)
                    .isPresent();
            silentNanos += RETRY_PAUSE.toNanos();
            if (silentNanos >= timeouts.nanos(hasLeft ? Wait.ROLLOUT_RESTART : Wait.ADMIN_CALL)
                    || !(isLive || hasLeft || hasAnswered)) {
                throw new TaskFailed(MissReason.UNREACHABLE, isLive ? detail : OtherMembers.GONE);
            }
            Thread.sleep(RETRY_PAUSE);
        } while (!isLive);
    }
}
