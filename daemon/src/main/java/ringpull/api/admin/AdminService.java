package ringpull.api.admin;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import ringpull.api.handover.Cordon;
import ringpull.api.handover.Drain;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
import ringpull.catalog.name.NamePattern;
import ringpull.cluster.rpc.Answers;
import ringpull.core.blob.Reference;
import ringpull.jobs.load.Pause;
import ringpull.v1.AdminGrpc;
import ringpull.v1.DrainEvent;
import ringpull.v1.DrainRequest;
import ringpull.v1.ForgetReply;
import ringpull.v1.ForgetRequest;
import ringpull.v1.LabelsReply;
import ringpull.v1.LabelsRequest;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.NameAddedReply;
import ringpull.v1.NameAddedRequest;
import ringpull.v1.PauseReply;
import ringpull.v1.PauseRequest;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;
import ringpull.v1.ReleaseOnReply;
import ringpull.v1.ReleaseOnRequest;
import ringpull.v1.ReloadReply;
import ringpull.v1.ReloadRequest;
import ringpull.v1.RemoveReply;
import ringpull.v1.RemoveRequest;
import ringpull.v1.ResumeReply;
import ringpull.v1.ResumeRequest;
import ringpull.v1.SavingsReply;
import ringpull.v1.SavingsRequest;

/** Answers the command line, and passes commands with {@code --everywhere} or {@code --on} on to the other members. */
public final class AdminService extends AdminGrpc.AdminImplBase {
    private final NodeAdmin node;
    private final Savings savings;
    private final Drain drain;
    private final Cordon cordon;
    private final Pause pause;
    private final Reload reload;
    private final OtherMembers others;
    private final RosterExchange roster;
    private final Answers answers = new Answers();

    /** Reloads the configuration. */
    public interface Reload {
        /** @throws IOException with a message for the user */
        ReloadReply run() throws IOException;
    }

    public AdminService(
            NodeAdmin node,
            Savings savings,
            Drain drain,
            Cordon cordon,
            Pause pause,
            Reload reload,
            OtherMembers others,
            RosterExchange roster) {
        this.roster = roster;
        this.drain = drain;
        this.cordon = cordon;
        this.pause = pause;
        this.reload = reload;
        this.savings = savings;
        this.node = node;
        this.others = others;
    }

    @Override
    public void list(ListRequest request, StreamObserver<ListReply> caller) {
        answers.send(caller, () -> {
            ListRequest whole = request.toBuilder()
                    .setName(node.completed(request.getName()))
                    .build();
            if (request.getMounts()) {
                return listMounts(whole);
            }
            return request.getEverywhere() ? listRing(whole) : node.list(whole, true);
        });
    }

    private ListReply listMounts(ListRequest request) throws IOException, InterruptedException {
        MountListing listing = new MountListing();
        if (request.getEverywhere()) {
            return listing.reply(collect(request, listing::add)).build();
        }
        listing.add(node.name(), node.list(request, false));
        return listing.reply(List.of()).clearSelected().build();
    }

    /** Lists the content of the selected nodes. */
    public ListReply listRing(ListRequest request) throws IOException, InterruptedException {
        RingListing listing = new RingListing(!request.getName().isEmpty());
        return listing.reply(collect(request, listing::add));
    }

    /** Passes on the listing of each selected node with its name, and returns the nodes that were missed. */
    private List<MissedNode> collect(ListRequest request, BiConsumer<String, ListReply> listings)
            throws IOException, InterruptedException {
        Selection selection = others.select(request.getOn(), false);
        if (selection.includesSelf()) {
            listings.accept(node.name(), node.list(request, false));
        }
        return others.ask(
                selection,
                channel -> MemberAdminGrpc.newBlockingStub(channel).list(request),
                (member, reply) -> listings.accept(member.name(), reply));
    }

    @Override
    public void remove(RemoveRequest request, StreamObserver<RemoveReply> caller) {
        answers.send(caller, () -> {
            RemoveRequest.Builder whole = request.toBuilder().clearNames();
            for (String name : request.getNamesList()) {
                whole.addNames(node.completed(name));
            }
            return remove(whole.build());
        });
    }

    private RemoveReply remove(RemoveRequest request) throws IOException, InterruptedException {
        Map<String, List<String>> onOthers = new LinkedHashMap<>();
        Optional<Selection> selection = Optional.empty();
        if (request.getEverywhere()) {
            selection = Optional.of(others.select(request.getOn(), true));
            for (String name : request.getNamesList()) {
                onOthers.put(name, namesOnOthers(name));
            }
        }
        return new RingRemoval(node, others).run(request, selection, onOthers);
    }

    /** On another node, the same path may stand for other files. A bare digest would also select their published names. */
    private List<String> namesOnOthers(String name) throws IOException {
        return Reference.parse(name) instanceof Reference.Added
                ? node.added(name).stream().map(NamePattern::ofAdded).toList()
                : List.of(name);
    }

    @Override
    public void pin(PinRequest request, StreamObserver<PinReply> caller) {
        answers.send(caller, () -> node.pin(completed(request)));
    }

    @Override
    public void release(PinRequest request, StreamObserver<PinReply> caller) {
        answers.send(caller, () -> node.release(completed(request)));
    }

    @Override
    public void releaseOn(ReleaseOnRequest request, StreamObserver<ReleaseOnReply> caller) {
        answers.send(caller, () -> {
            String name = node.completed(request.getName());
            var _ = NamePattern.parse(name);
            Selection selection = others.select(request.getOn(), true);
            return new RingRelease(node, others, request.getOn().isEmpty()).run(selection, name, namesOnOthers(name));
        });
    }

    @Override
    public void labels(LabelsRequest request, StreamObserver<LabelsReply> caller) {
        answers.send(
                caller,
                () -> LabelsReply.newBuilder()
                        .putAllLabels(others.ownLabels().orElse(Map.of()))
                        .build());
    }

    private PinRequest completed(PinRequest request) {
        return request.toBuilder().setName(node.completed(request.getName())).build();
    }

    @Override
    public void nameAdded(NameAddedRequest request, StreamObserver<NameAddedReply> caller) {
        answers.send(caller, () -> {
            node.nameAdded(request);
            return NameAddedReply.getDefaultInstance();
        });
    }

    @Override
    public void savings(SavingsRequest request, StreamObserver<SavingsReply> caller) {
        answers.send(caller, savings::ofRing);
    }

    @Override
    public void drain(DrainRequest request, StreamObserver<DrainEvent> caller) {
        answers.stream(caller, progress -> {
            DrainEvent end =
                    request.getWaitSeconds() != 0 ? cordon.await(request, progress) : drain.run(request, progress);
            roster.announce();
            return end;
        });
    }

    @Override
    public void forget(ForgetRequest request, StreamObserver<ForgetReply> caller) {
        answers.send(caller, () -> roster.forget(request.getNodes(), node.withdrawals()));
    }

    @Override
    public void resume(ResumeRequest request, StreamObserver<ResumeReply> caller) {
        answers.send(caller, () -> {
            ResumeReply reply = ResumeReply.newBuilder()
                    .setWasDrained(drain.resume())
                    .setWasPaused(pause.resume())
                    .build();
            roster.announce();
            return reply;
        });
    }

    @Override
    public void pause(PauseRequest request, StreamObserver<PauseReply> caller) {
        answers.send(caller, () -> {
            PauseReply.Builder reply = PauseReply.newBuilder();
            pause.begin(request.hasSeconds() ? Optional.of(Duration.ofSeconds(request.getSeconds())) : Optional.empty())
                    .ifPresent(end -> reply.setUntilMs(end.toEpochMilli()));
            return reply.build();
        });
    }

    @Override
    public void reload(ReloadRequest request, StreamObserver<ReloadReply> caller) {
        answers.send(caller, () -> {
            try {
                return reload.run();
            } catch (IOException e) {
                throw Status.FAILED_PRECONDITION.withDescription(e.getMessage()).asRuntimeException();
            }
        });
    }
}
