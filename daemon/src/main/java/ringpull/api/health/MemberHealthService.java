package ringpull.api.health;

import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import ringpull.api.admin.RemoteCommands;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.Answers;
import ringpull.core.metrics.ProblemList;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;
import ringpull.store.BlobStore;
import ringpull.v1.MemberHealthGrpc;
import ringpull.v1.MemberProblemsReply;
import ringpull.v1.MemberProblemsRequest;

/** Lists this node's problems and the size of its store for other members. Only a member that may give commands gets the texts that may name content. */
public final class MemberHealthService extends MemberHealthGrpc.MemberHealthImplBase {
    static final int TEXT_CHARS_MAX = 1_000;
    private static final int PER_TYPE_MAX = 5;

    private final ProblemList problems;
    private final BooleanSupplier isMirrorUsed;
    private final BlobStore store;
    private final RemoteCommands remote;
    private final Answers answers = new Answers();

    public MemberHealthService(
            ProblemList problems, BooleanSupplier isMirrorUsed, BlobStore store, RemoteCommands remote) {
        this.store = store;
        this.problems = problems;
        this.isMirrorUsed = isMirrorUsed;
        this.remote = remote;
    }

    @Override
    public void problems(MemberProblemsRequest request, StreamObserver<MemberProblemsReply> caller) {
        Optional<String> id = ControlPort.caller();
        answers.send(caller, () -> list(id.isPresent() && isAdmitted(id)));
    }

    private boolean isAdmitted(Optional<String> id) {
        try {
            var _ = remote.admit("the full texts for status --everywhere", id);
            return true;
        } catch (StatusRuntimeException e) {
            return false;
        }
    }

    MemberProblemsReply list(boolean mayNameContent) {
        MemberProblemsReply.Builder reply = MemberProblemsReply.newBuilder().setMirrorUsed(isMirrorUsed.getAsBoolean());
        BlobStore.Usage usage = store.usage();
        reply.getStoreBuilder()
                .setUsedBytes(usage.usedBytes())
                .setPinnedBytes(store.pins().pinnedBytes())
                .setAllowedBytes(usage.quotaBytes());
        Map<ProblemType, Integer> counts = new EnumMap<>(ProblemType.class);
        for (ProblemList.Entry entry : problems.entries()) {
            ProblemType type = entry.problem().type();
            if (counts.merge(type, 1, Integer::sum) <= PER_TYPE_MAX) {
                String text = mayNameContent
                        ? entry.line()
                        : entry.forAnybody().text().orElse("");
                reply.addProblemsBuilder()
                        .setId(type.id())
                        .setSummary(type.summary())
                        .setText(cut(text, TEXT_CHARS_MAX));
            }
        }
        return reply.build();
    }

    static String cut(String text, int charsMax) {
        return SafeText.shorten(text, charsMax, "…");
    }
}
