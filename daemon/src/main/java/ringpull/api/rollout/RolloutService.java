package ringpull.api.rollout;

import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.admin.NodeAdmin;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.Selection;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.cluster.rpc.Answers;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.blob.Reason;
import ringpull.core.text.SafeText;
import ringpull.v1.RolloutEvent;
import ringpull.v1.RolloutRequest;
import ringpull.v1.RolloutsGrpc;

/** Answers {@code pull} and {@code pin} for several nodes. */
public final class RolloutService extends RolloutsGrpc.RolloutsImplBase {
    private static final int DETAIL_CHARS_MAX = 1_000;

    private final TaskRunner runner;
    private final NodeTasks local;
    private final NodeAdmin node;
    private final OtherMembers others;
    private final RolloutRemoval removal;
    private final Answers answers = new Answers();

    public RolloutService(
            TaskRunner runner, NodeTasks local, NodeAdmin node, OtherMembers others, RolloutRemoval removal) {
        this.removal = removal;
        this.runner = runner;
        this.local = local;
        this.node = node;
        this.others = others;
    }

    @Override
    public void run(RolloutRequest request, StreamObserver<RolloutEvent> caller) {
        answers.stream(caller, progress -> run(request, progress));
    }

    private RolloutEvent run(RolloutRequest request, Consumer<RolloutEvent> progress)
            throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        Selection selection = others.select(request.getOn(), false);
        Relay relay = new Relay(runner);
        removal.relays.add(relay);
        try (RolloutContent content = new RolloutContent(runner, request.getOptions(), relay);
                relay) {
            var _ = Caller.platform(request.getOptions().getPlatform());
            List<RolloutEvent.Failure> failed = resolve(request, content);
            if (content.describe().isEmpty()) {
                return RolloutEvent.newBuilder()
                        .setFinal(true)
                        .addAllFailed(failed)
                        .setUnpacked(request.getOptions().getUnpack())
                        .build();
            }
            Optional<Duration> timeout = Optional.of(Duration.ofMillis(request.getTimeoutMillis()))
                    .filter(Duration::isPositive)
                    .map(whole -> whole.minusNanos(System.nanoTime() - startNanos));
            Rollout rollout =
                    new Rollout(selection, others, local, runner.ring().timeouts(), content);
            RolloutEvent end = rollout.run(timeout, progress);
            if (request.getNamesCount() == 1
                    && content.lacksOwnPlatform()
                    && rollout.withoutPlatform() == end.getSelected()) {
                throw new PullFailed(Reason.NO_PLATFORM, end.getMissed(0).getDetail());
            }
            return end.toBuilder()
                    .addAllFailed(failed)
                    .setUnpacked(request.getOptions().getUnpack())
                    .build();
        } catch (PullFailed e) {
            throw CallFailures.CONTROL.of(e);
        } finally {
            removal.relays.remove(relay);
        }
    }

    private static RolloutRequest.Name withLogin(RolloutRequest.Name name, RolloutRequest request) {
        int position = name.getLoginOf();
        return position < 1 || position > request.getNamesCount()
                ? name
                : name.toBuilder()
                        .setDockerConfig(request.getNames(position - 1).getDockerConfig())
                        .build();
    }

    /** Returns the names that are left out. */
    private List<RolloutEvent.Failure> resolve(RolloutRequest request, RolloutContent content)
            throws PullFailed, IOException, InterruptedException {
        List<RolloutEvent.Failure> failed = new ArrayList<>();
        for (RolloutRequest.Name name : request.getNamesList()) {
            try {
                if (name.getIsStored()) {
                    content.lookUp(name, node);
                } else {
                    content.resolve(withLogin(name, request), request.getHubToken());
                }
            } catch (PullFailed e) {
                if (!request.getKeepsGoing()) {
                    throw e;
                }
                failed.add(RolloutEvent.Failure.newBuilder()
                        .setName(name.getName())
                        .setReason(e.reason().toString())
                        .setDetail(SafeText.shorten(e.messageFor(name.getName()), DETAIL_CHARS_MAX, "..."))
                        .build());
            }
        }
        return failed;
    }
}
