package ringpull.api.members;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.core.limits.Timeouts;
import ringpull.v1.LabelsReply;
import ringpull.v1.MemberLabels;
import ringpull.v1.MissedNode;
import ringpull.v1.ShareLabelsReply;
import ringpull.v1.ShareLabelsRequest;

/** Members that call each other in memory, one round at a time. */
class LabelGossipTest {
    private static final Map<String, String> GPU = Map.of("gpu", "h100");

    private final List<Node> nodes = new ArrayList<>();
    private final AtomicInteger calls = new AtomicInteger();

    @Test
    void allMembersLearnAChangeInFewRoundsAndThenSendNothing() throws Exception {
        for (int i = 0; i < 100; i++) {
            var _ = add();
        }
        settle();
        nodes.getLast().labels = GPU;
        calls.set(0);
        settle();

        assertThat(calls).hasValue(3 * nodes.size());
        assertThat(nodes)
                .allSatisfy(node -> assertThat(node.others.knownLabels().of(nodes.getLast().self))
                        .contains(GPU));
    }

    @Test
    void anAbsentMemberIsReportedOnlyIfItMatchesOrIsUnknown() throws Exception {
        Node caller = add();
        add().labels = GPU;
        add().labels = GPU;
        Node silent = add();
        add().labels = Map.of("long", "x".repeat(KnownLabels.ENTRY_BYTES_MAX));
        var _ = add();
        var _ = add();
        silent.gossips = false;
        settle();

        for (Membership.Status status : Membership.Status.values()) {
            for (Node node : nodes.subList(1, nodes.size())) {
                node.answers = false;
                node.status = status;
            }
            assertThat(caller.others.ask(caller.others.select("gpu=h100", true), _ -> "", (_, _) -> {}))
                    .as("%s", status)
                    .map(MissedNode::getNode)
                    .containsExactly("n1", "n2", "n3", "n4");
        }
        assertThat(caller.others.select("gpu=h100", false).left()).containsExactly("n1", "n2", "n3", "n4");
    }

    @Test
    void theAnswerOfAMemberOverridesItsLastKnownLabels() throws Exception {
        Node caller = add();
        Node changed = add();
        settle();
        changed.labels = GPU;

        List<Member> called = new ArrayList<>();
        assertThat(caller.others.ask(
                        caller.others.select("gpu=h100", false), _ -> "", (member, _) -> called.add(member)))
                .isEmpty();
        assertThat(called).containsExactly(changed.self);
        assertThat(caller.others.knownLabels().of(changed.self)).contains(GPU);
    }

    @Test
    void aRestartedMemberLearnsAllLabelsAgainDespiteAFailedCall() throws Exception {
        Node first = add();
        var _ = add();
        settle();
        Node restarted = new Node(1, 2);
        nodes.set(1, restarted);
        restarted.labels = GPU;
        restarted.answers = false;
        first.gossip.round();
        restarted.answers = true;
        settle();

        assertThat(restarted.others.knownLabels().of(first.self)).contains(Map.of());
        assertThat(first.others.knownLabels().of(restarted.self)).contains(GPU);
    }

    @Test
    void entriesAreCheckedAndEndWithTheirMember() {
        Member member = add().self;
        KnownLabels known = new KnownLabels();
        assertThatThrownBy(() -> known.merge(MemberLabels.getDefaultInstance()))
                .isInstanceOf(IllegalArgumentException.class);
        known.record(member, GPU);
        known.retain(Set.of());
        assertThat(known.of(member)).contains(GPU);
        known.retain(Set.of());
        assertThat(known.of(member)).isEmpty();
    }

    private Node add() {
        nodes.add(new Node(nodes.size(), 1));
        return nodes.getLast();
    }

    /** Runs rounds until one makes no call. The order is the slowest one for news that passes from successor to successor. */
    private void settle() throws InterruptedException {
        int before = -1;
        for (int round = 0; before != calls.get(); round++) {
            assertThat(round).isLessThan(15);
            before = calls.get();
            for (Node node : nodes.reversed()) {
                if (node.gossips) {
                    node.gossip.round();
                }
            }
        }
    }

    private final class Node extends Channel implements Membership {
        final Member self;
        final OtherMembers others;
        final LabelGossip gossip;
        Map<String, String> labels = Map.of();
        Membership.Status status = Membership.Status.ALIVE;
        boolean answers = true;
        boolean gossips = true;

        Node(int number, long epoch) {
            self = new Member(
                    new MemberId("%032x".formatted(number + 1)),
                    epoch,
                    "n" + number,
                    List.of("127.0.0.1"),
                    number + 1,
                    1,
                    "",
                    "",
                    List.of("tcp"));
            others = new OtherMembers(
                    this,
                    (member, call) -> call.accept(nodes.get(member.controlPort() - 1)),
                    Timeouts.STRETCHED,
                    () -> Optional.of(labels),
                    Optional::empty,
                    true);
            gossip = new LabelGossip(this, others);
        }

        @Override
        public Member self() {
            return self;
        }

        @Override
        public List<MemberState> members() {
            return nodes.stream()
                    .map(node -> new MemberState(node.self, node.status, "", 0, Duration.ZERO))
                    .toList();
        }

        @Override
        public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
            calls.incrementAndGet();
            return new Call<>(this, method);
        }

        @Override
        public String authority() {
            return self.name();
        }
    }

    private static final class Call<Q, R> extends ClientCall<Q, R> {
        private final Node node;
        private final MethodDescriptor<Q, R> method;
        private @Nullable Listener<R> listener;

        Call(Node node, MethodDescriptor<Q, R> method) {
            this.node = node;
            this.method = method;
        }

        @Override
        public void start(Listener<R> replies, Metadata headers) {
            listener = replies;
        }

        @Override
        public void sendMessage(Q request) {
            Listener<R> replies = Objects.requireNonNull(listener);
            if (node.answers && request instanceof ShareLabelsRequest shared) {
                shared.getEntriesList().forEach(node.others.knownLabels()::merge);
                replies.onMessage(method.parseResponse(
                        ShareLabelsReply.getDefaultInstance().toByteString().newInput()));
            } else if (node.answers) {
                replies.onMessage(method.parseResponse(LabelsReply.newBuilder()
                        .putAllLabels(node.labels)
                        .build()
                        .toByteString()
                        .newInput()));
            }
            replies.onClose(node.answers ? Status.OK : Status.UNAVAILABLE, new Metadata());
        }

        @Override
        public void request(int messages) {}

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {}

        @Override
        public void halfClose() {}
    }
}
