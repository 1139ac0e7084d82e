package ringpull.api.admin;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import ringpull.api.handover.Cordon;
import ringpull.api.handover.Intake;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.TakePieces;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.Answers;
import ringpull.core.limits.FoldedLog;
import ringpull.v1.CordonReply;
import ringpull.v1.CordonRequest;
import ringpull.v1.LabelsReply;
import ringpull.v1.LabelsRequest;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.NodeRemoval;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;
import ringpull.v1.RemoveRequest;
import ringpull.v1.RosterEntries;
import ringpull.v1.Saved;
import ringpull.v1.SavingsRequest;
import ringpull.v1.ShareLabelsReply;
import ringpull.v1.ShareLabelsRequest;
import ringpull.v1.TakePiece;
import ringpull.v1.TakeProgress;
import ringpull.v1.TakeRecordsReply;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TakeRequest;

/** Carries out the commands of other members, if they have a certificate and the configuration allows it. */
public final class MemberAdminService extends MemberAdminGrpc.MemberAdminImplBase {
    private static final FoldedLog log = FoldedLog.of(MemberAdminService.class);
    private static final String TAKE = "drain or add --copies";

    private final NodeAdmin node;
    private final Savings savings;
    private final Intake intake;
    private final Cordon cordon;
    private final OtherMembers others;
    private final RemoteCommands remote;
    private final RosterExchange roster;
    private final Answers answers = new Answers();
    private final Answers labelAnswers = new Answers();
    private final Semaphore listBytes = new Semaphore(TakePieces.BYTES_MAX);

    public MemberAdminService(
            NodeAdmin node,
            Savings savings,
            Intake intake,
            Cordon cordon,
            OtherMembers others,
            RemoteCommands remote,
            RosterExchange roster) {
        this.roster = roster;
        this.intake = intake;
        this.cordon = cordon;
        this.savings = savings;
        this.node = node;
        this.others = others;
        this.remote = remote;
    }

    @Override
    public void list(ListRequest request, StreamObserver<ListReply> caller) {
        answers.send(caller, () -> {
            log.info("ls, requested by {}", remote.admit("ls", ControlPort.caller()));
            return node.list(request, false);
        });
    }

    @Override
    public void remove(RemoveRequest request, StreamObserver<NodeRemoval> caller) {
        String command = "rm" + (request.getForce() ? " --force" : "")
                + (request.getUnnamedCopiesCount() > 0 ? " of unnamed copies of" : "");
        Optional<String> id = ControlPort.caller();
        answers.send(
                caller,
                () -> node.remove(
                        request,
                        request.getDryRun()
                                ? remote.admit(command, id)
                                : remote.admitChange(command, request.getNamesList(), id)));
    }

    @Override
    public void release(PinRequest request, StreamObserver<PinReply> caller) {
        answers.send(caller, () -> {
            var _ = remote.admitChange("unpin", List.of(request.getName()), ControlPort.caller());
            return node.releaseAny(request);
        });
    }

    @Override
    public void labels(LabelsRequest request, StreamObserver<LabelsReply> caller) {
        labelAnswers.send(
                caller,
                () -> LabelsReply.newBuilder()
                        .putAllLabels(others.ownLabels()
                                .orElseThrow(() -> Status.FAILED_PRECONDITION
                                        .withDescription(OtherMembers.LABELS_UNKNOWN)
                                        .asRuntimeException()))
                        .build());
    }

    @Override
    public void shareLabels(ShareLabelsRequest request, StreamObserver<ShareLabelsReply> caller) {
        labelAnswers.send(caller, () -> {
            requireCertificate();
            request.getEntriesList().forEach(others.knownLabels()::merge);
            return ShareLabelsReply.getDefaultInstance();
        });
    }

    @Override
    public void shareRoster(RosterEntries request, StreamObserver<RosterEntries> caller) {
        labelAnswers.send(caller, () -> {
            requireCertificate();
            return roster.answer(request);
        });
    }

    private static void requireCertificate() {
        if (ControlPort.caller().isEmpty()) {
            throw Status.PERMISSION_DENIED
                    .withDescription("its ring has no secret or certificates")
                    .asRuntimeException();
        }
    }

    @Override
    public void savings(SavingsRequest request, StreamObserver<Saved> caller) {
        answers.send(caller, savings::ofNode);
    }

    @Override
    public void cordon(CordonRequest request, StreamObserver<CordonReply> caller) {
        answers.send(caller, () -> CordonReply.newBuilder().setId(cordon.id()).build());
    }

    @Override
    public void take(TakeRequest request, StreamObserver<TakeProgress> caller) {
        answers.stream(caller, taking(request, ControlPort.caller()));
    }

    @Override
    public StreamObserver<TakePiece> takeInPieces(StreamObserver<TakeProgress> caller) {
        Optional<String> id = ControlPort.caller();
        return TakePieces.receive(
                caller,
                () -> remote.admit(TAKE, id),
                listBytes,
                answers,
                (bytes, _) -> taking(TakeRequest.parseFrom(bytes), id));
    }

    private Answers.LongWork<TakeProgress> taking(TakeRequest request, Optional<String> id) {
        String name = request.getContent().getName();
        List<String> what = List.of(name.isEmpty() ? request.getBlobsCount() + " blobs without a name" : name);
        String command = request.getPin() || request.getKeep() > 0 ? TAKE + " with a pin" : TAKE;
        return progress -> {
            intake.take(
                    request,
                    remote.admitChange(command, what, id),
                    bytes -> progress.accept(
                            TakeProgress.newBuilder().setReceivedBytes(bytes).build()));
            return TakeProgress.getDefaultInstance();
        };
    }

    @Override
    public void takeRecords(TakeRecordsRequest request, StreamObserver<TakeRecordsReply> caller) {
        answers.send(caller, () -> {
            var _ = remote.admitChange("drain", List.of(request.getRecordsCount() + " records"), ControlPort.caller());
            intake.take(request.getRecordsList());
            return TakeRecordsReply.getDefaultInstance();
        });
    }
}
