package ringpull.api.diagnose;

import io.grpc.BindableService;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import ringpull.api.admin.RemoteCommands;
import ringpull.api.control.TraceSources;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.limits.Wait;
import ringpull.core.trace.Journal;
import ringpull.core.trace.Transfer;
import ringpull.v1.DiagnoseGrpc;
import ringpull.v1.MemberDiagnoseGrpc;
import ringpull.v1.NodeTransfers;
import ringpull.v1.RingTrace;
import ringpull.v1.SpeedFromCallerRequest;
import ringpull.v1.SpeedReply;
import ringpull.v1.SpeedRequest;
import ringpull.v1.TransfersRequest;

/** Answers {@code trace --everywhere} and {@code doctor --speed}. */
public final class DiagnoseService extends DiagnoseGrpc.DiagnoseImplBase {
    private final Membership ring;
    private final Journal journal;
    private final OtherMembers others;
    private final SpeedCheckup speed;
    private final Semaphore traces = new Semaphore(4);
    private final Semaphore memberTraces = new Semaphore(16);
    private final Semaphore speedTests = new Semaphore(1);

    public DiagnoseService(Membership ring, Journal journal, OtherMembers others, SpeedCheckup speed) {
        this.ring = ring;
        this.journal = journal;
        this.others = others;
        this.speed = speed;
    }

    /** The service that answers other members. */
    public BindableService forMembers(RemoteCommands remote) {
        return new MemberDiagnoseGrpc.MemberDiagnoseImplBase() {
            @Override
            public void transfers(TransfersRequest request, StreamObserver<NodeTransfers> caller) {
                answer(caller, memberTraces, "trace", () -> {
                    var _ = remote.admit("trace", ControlPort.caller());
                    return own(request);
                });
            }

            @Override
            public void speedFromCaller(SpeedFromCallerRequest request, StreamObserver<SpeedReply> caller) {
                answer(caller, speedTests, "speed test", () -> {
                    Optional<String> id = ControlPort.caller();
                    var _ = remote.admit("doctor --speed", id);
                    return speed.run(speed.caller(id.orElseThrow()));
                });
            }
        };
    }

    private NodeTransfers own(TransfersRequest request) {
        Set<Long> blobs = Set.copyOf(request.getBlobsList());
        List<Transfer> transfers = journal.transfers(digest -> blobs.contains(digest.word(0)));
        return NodeTransfers.newBuilder()
                .addAllSources(TraceSources.of(transfers))
                .setTotal(TraceSources.total(transfers))
                .build();
    }

    @Override
    public void traceRing(TransfersRequest request, StreamObserver<RingTrace> caller) {
        answer(caller, traces, "trace", () -> {
            others.requireCertificates();
            RingTraceSum sum = new RingTraceSum(
                    ring.members().stream().map(state -> state.member().name()).collect(Collectors.toSet()));
            sum.add(ring.self().name(), own(request));
            return sum.build(others.ask(
                    false,
                    channel -> MemberDiagnoseGrpc.newBlockingStub(channel).transfers(request),
                    (member, report) -> sum.add(member.name(), report)));
        });
    }

    @Override
    public void speed(SpeedRequest request, StreamObserver<SpeedReply> caller) {
        answer(caller, speedTests, "speed test", () -> {
            Member other = speed.member(request.getNode());
            return speed.run(other).toBuilder().setReverse(reverseSpeed(other)).build();
        });
    }

    private SpeedReply reverseSpeed(Member receiver) {
        String self = ring.self().name();
        SpeedReply.Builder reply = SpeedReply.newBuilder().setNode(self);
        others.call(
                        receiver,
                        OtherMembers.after(speed.timeouts().of(Wait.ADMIN_CALLS)),
                        stub -> reply.mergeFrom(MemberDiagnoseGrpc.newBlockingStub(stub.getChannel())
                                .speedFromCaller(SpeedFromCallerRequest.getDefaultInstance())))
                .ifPresent(missed -> reply.setAdvice(receiver.name() + " did not measure it (" + missed.getDetail()
                        + "): run ringpull doctor --speed " + self + " there"));
        return reply.build();
    }

    private static <T> void answer(StreamObserver<T> caller, Semaphore permits, String what, Callable<T> answer) {
        if (!permits.tryAcquire()) {
            caller.onError(Status.RESOURCE_EXHAUSTED
                    .withDescription("another " + what + " is running: try again when it has ended")
                    .asRuntimeException());
            return;
        }
        CallFailures.ADMIN.answer(caller, () -> {
            try {
                return answer.call();
            } finally {
                permits.release(); // before the caller can send its next request
            }
        });
    }
}
