package ringpull.api.health;

import static ringpull.api.health.MemberHealthService.TEXT_CHARS_MAX;
import static ringpull.api.health.MemberHealthService.cut;

import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.health.Finding;
import ringpull.cluster.health.FindingGroups;
import ringpull.cluster.health.Note;
import ringpull.cluster.health.RingHealth;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.rpc.Answers;
import ringpull.v1.MemberHealthGrpc;
import ringpull.v1.MemberProblemsReply;
import ringpull.v1.MemberProblemsRequest;
import ringpull.v1.MissedNode;
import ringpull.v1.RingStatusQueryGrpc;
import ringpull.v1.RingStatusReply;
import ringpull.v1.RingStatusRequest;
import ringpull.v1.StoreUse;

/** Asks all members for their problems, and groups them. A member that does not answer is shown with what it has announced. */
public final class RingStatusService extends RingStatusQueryGrpc.RingStatusQueryImplBase {
    private static final int PROBLEMS_PER_MEMBER_MAX = 100;
    private static final int ID_CHARS_MAX = 64;
    private static final int SUMMARY_CHARS_MAX = 200;

    /** Every cache fills its store in time. From this share on, the pins tell which node is closer to refusing content. */
    private static final double FULL = 0.9;

    static final Comparator<StoreUse> FULLEST_FIRST = Comparator.comparingDouble(
                    (StoreUse store) -> Math.min(FULL, share(store.getUsedBytes(), store)))
            .thenComparingDouble(store -> share(store.getPinnedBytes(), store))
            .thenComparingDouble(store -> share(store.getUsedBytes(), store))
            .reversed()
            .thenComparing(StoreUse::getNode);

    private final MemberId self;
    private final MemberHealthService own;
    private final Supplier<RingHealth> health;
    private final OtherMembers others;
    private final Answers answers = new Answers();

    private record Answer(List<Finding> problems, boolean isMirrorUsed, Optional<StoreUse> store) {}

    public RingStatusService(MemberId self, MemberHealthService own, Supplier<RingHealth> health, OtherMembers others) {
        this.self = self;
        this.own = own;
        this.health = health;
        this.others = others;
    }

    @Override
    public void ask(RingStatusRequest request, StreamObserver<RingStatusReply> caller) {
        answers.send(caller, this::collect);
    }

    private RingStatusReply collect() throws InterruptedException {
        Map<MemberId, Answer> answered = new HashMap<>();
        answered.put(self, bounded(own.list(true)));
        List<MissedNode> missed = others.ask(
                false,
                channel ->
                        MemberHealthGrpc.newBlockingStub(channel).problems(MemberProblemsRequest.getDefaultInstance()),
                (member, reply) -> answered.put(member.id(), bounded(reply)));

        // In a ring that only serves commands and volumes, an unused mirror is normal.
        boolean isAnyMirrorUsed = answered.values().stream().anyMatch(Answer::isMirrorUsed);
        RingHealth ring = health.get();
        FindingGroups groups = new FindingGroups();
        List<StoreUse> stores = new ArrayList<>();
        for (Membership.MemberState state : ring.members()) {
            Answer answer = answered.get(state.member().id());
            List<Finding> findings = new ArrayList<>(answer == null ? ring.of(state) : answer.problems);
            if (answer != null) {
                findings.addAll(ring.besideOwnProblems(state.member()));
                answer.store.ifPresent(store -> stores.add(
                        store.toBuilder().setNode(state.member().name()).build()));
                if (isAnyMirrorUsed && !answer.isMirrorUsed) {
                    findings.add(Finding.of(Note.MIRROR_UNUSED, ""));
                }
            }
            groups.add(state.member().name(), findings);
        }
        stores.sort(FULLEST_FIRST);
        return RingStatusReply.newBuilder()
                .addAllStores(stores)
                .setNodes(answered.size() + missed.size())
                .setNodesAnswered(answered.size())
                .setNodesWithProblems(groups.nodesWithProblems())
                .addAllProblems(groups.problems())
                .addAllNotes(groups.notes())
                .addAllMissed(missed)
                .build();
    }

    private static Answer bounded(MemberProblemsReply reply) {
        return new Answer(
                reply.getProblemsList().stream()
                        .limit(PROBLEMS_PER_MEMBER_MAX)
                        .map(problem -> new Finding(
                                cut(problem.getId(), ID_CHARS_MAX),
                                true,
                                cut(problem.getSummary(), SUMMARY_CHARS_MAX),
                                cut(problem.getText(), TEXT_CHARS_MAX)))
                        .toList(),
                reply.getMirrorUsed(),
                Optional.of(reply.getStore()).filter(_ -> reply.hasStore()));
    }

    /** A store that may hold nothing is full. */
    private static double share(long bytes, StoreUse store) {
        return store.getAllowedBytes() <= 0 ? 1 : (double) bytes / store.getAllowedBytes();
    }
}
