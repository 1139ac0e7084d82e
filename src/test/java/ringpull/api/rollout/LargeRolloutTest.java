package ringpull.api.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.Await;
import ringpull.v1.MemberRolloutsGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.RolloutEvent;
import ringpull.v1.RolloutTask;
import ringpull.v1.TakePiece;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** A thousand simulated members, of which every twentieth accepts connections and never answers. */
@Slow
class LargeRolloutTest {
    private static final int MEMBERS = 1_000;
    private static final int SILENT = 50;

    private final List<Member> members = IntStream.range(0, MEMBERS)
            .mapToObj(i -> new Member(
                    new MemberId("%032x".formatted(i + 1)),
                    1,
                    "node-%04d".formatted(i),
                    List.of("127.0.0.1"),
                    1,
                    1,
                    "",
                    "",
                    List.of("tcp")))
            .toList();
    private final AtomicInteger open = new AtomicInteger();
    private final AtomicInteger mostOpen = new AtomicInteger();
    private final AtomicInteger silentCalls = new AtomicInteger();
    private final List<ManagedChannel> channels = new ArrayList<>();
    private Server server;
    private ServerSocket silent;

    @BeforeEach
    void listen() throws IOException {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        server = NettyServerBuilder.forAddress(new InetSocketAddress(loopback, 0))
                .addService(new QuickMember())
                .directExecutor()
                .build()
                .start();
        silent = new ServerSocket(0, SILENT, loopback);
        for (int port : List.of(server.getPort(), silent.getLocalPort())) {
            channels.add(NettyChannelBuilder.forAddress(new InetSocketAddress(loopback, port))
                    .usePlaintext()
                    .build());
        }
    }

    @AfterEach
    void stop() throws IOException {
        channels.forEach(ManagedChannel::shutdownNow);
        server.shutdownNow();
        silent.close();
    }

    private static boolean isSilent(String name) {
        return Integer.parseInt(name.substring("node-".length())) % (MEMBERS / SILENT) == 1;
    }

    private void withChannel(Member member, Consumer<Channel> calls) {
        mostOpen.accumulateAndGet(open.incrementAndGet(), Math::max);
        try {
            silentCalls.addAndGet(isSilent(member.name()) ? 1 : 0);
            calls.accept(channels.get(isSilent(member.name()) ? 1 : 0));
        } finally {
            open.decrementAndGet();
        }
    }

    private OtherMembers others(Timeouts timeouts) {
        List<Membership.MemberState> states = members.stream()
                .map(member -> new Membership.MemberState(member, Membership.Status.ALIVE, "", 0, Duration.ZERO))
                .toList();
        Membership ring = new Membership() {
            @Override
            public Member self() {
                return members.getFirst();
            }

            @Override
            public List<MemberState> members() {
                return states;
            }
        };
        return new OtherMembers(ring, this::withChannel, timeouts, () -> Optional.of(Map.of()), Optional::empty, true);
    }

    private RolloutEvent rollOut(Timeouts timeouts, Consumer<RolloutEvent> progress) throws InterruptedException {
        OtherMembers others = others(timeouts);
        try (NodeTasks local = new NodeTasks((_, _, _, _) -> {}, timeouts)) {
            return new Rollout(others.select("", false), others, local, timeouts, new Nothing())
                    .run(Optional.empty(), progress);
        }
    }

    @Test
    void silentMembersDelayNoOther() throws Exception {
        AtomicReference<RolloutEvent> last = new AtomicReference<>(RolloutEvent.getDefaultInstance());
        Future<RolloutEvent> running = Tasks.start("rollout", () -> rollOut(Timeouts.STRETCHED, last::set));
        try {
            Await.until(
                    "all others are done",
                    () -> Objects.requireNonNull(last.get()).getDone() == MEMBERS - SILENT);

            assertThat(open).as("the first calls of the silent members").hasValue(SILENT);
            assertThat(mostOpen.get()).isLessThanOrEqualTo(OtherMembers.CALLS_AT_ONCE);
            assertThat(Objects.requireNonNull(last.get()).getSlowestList())
                    .hasSize(3)
                    .allMatch(node -> isSilent(node.getNode()));
            assertThat(Objects.requireNonNull(last.get()).getSerializedSize()).isLessThan(200);
        } finally {
            running.cancel(true);
        }
        Await.until("the end of the command has ended its calls", () -> open.get() == 0);
    }

    @Test
    void eachSilentMemberCostsOneTimeoutAndIsNamed() throws Exception {
        RolloutEvent end = rollOut(Timeouts.STRETCHED.with(Wait.ADMIN_CALL, Duration.ofSeconds(10)), _ -> {});

        assertThat(end.getDone()).isEqualTo(MEMBERS - SILENT);
        assertThat(end.getMissedList())
                .hasSize(SILENT)
                .allMatch(node -> isSilent(node.getNode()))
                .map(MissedNode::getReason)
                .containsOnly("unreachable");
        assertThat(silentCalls).hasValue(SILENT);
    }

    @Test
    void aQuestionReachesAllOthersWhileTheSilentMembersWait() throws Exception {
        CountDownLatch answered = new CountDownLatch(MEMBERS - SILENT - 1);
        Future<List<MissedNode>> running = Tasks.start(
                "question",
                () -> others(Timeouts.STRETCHED)
                        .ask(
                                false,
                                channel -> MemberRolloutsGrpc.newBlockingStub(channel)
                                        .poll(TaskPoll.getDefaultInstance()),
                                (_, _) -> answered.countDown()));
        try {
            Await.until("all others have answered", () -> answered.getCount() == 0);
            assertThat(mostOpen.get()).isLessThanOrEqualTo(OtherMembers.CALLS_AT_ONCE);

            channels.getLast().shutdownNow();
            assertThat(running.get()).hasSize(SILENT).allMatch(node -> isSilent(node.getNode()));
        } finally {
            running.cancel(true);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aNodeThatHoldsNothingIsCheckedAgainAtTheEnd(boolean hasEvicted) throws Exception {
        AtomicInteger runs = new AtomicInteger();
        NodeTasks.Work work = (_, _, progress, _) -> {
            if (runs.incrementAndGet() > 1 && hasEvicted) {
                progress.expect(1, Map.of(Digest.of(new byte[1]), 1L));
                new CountDownLatch(1).await();
            }
        };
        OtherMembers others = others(Timeouts.STRETCHED);
        try (NodeTasks local = new NodeTasks(work, Timeouts.STRETCHED)) {
            RolloutEvent end = new Rollout(
                            others.select("node-0000", false), others, local, Timeouts.STRETCHED, new Nothing())
                    .run(Optional.empty(), _ -> {});

            assertThat(end.getMissedList())
                    .hasSize(hasEvicted ? 1 : 0)
                    .allMatch(node -> node.getDetail().contains("has lost the content"));
        }
    }

    private static final class Nothing implements Rollout.Content {
        @Override
        public List<RolloutEvent.Content> describe() {
            return List.of();
        }

        @Override
        public boolean isDryRun() {
            return false;
        }

        @Override
        public boolean needsPlatform(boolean copiesAll) {
            return false;
        }

        @Override
        public TaskPlan plan(String platform, boolean copiesAll) {
            return new TaskPlan(
                    Optional.empty(), List.of(), SentTask.of(RolloutTask.getDefaultInstance()), Optional.empty());
        }

        @Override
        public List<Supplier<TakeRecordsRequest>> records() {
            return List.of();
        }

        @Override
        public TaskState relayed() {
            return TaskState.getDefaultInstance();
        }
    }

    /** Has finished its task at the first poll. */
    private static final class QuickMember extends MemberRolloutsGrpc.MemberRolloutsImplBase {
        @Override
        public StreamObserver<TakePiece> start(StreamObserver<TaskState> caller) {
            return new StreamObserver<>() {
                @Override
                public void onNext(TakePiece piece) {}

                @Override
                public void onError(Throwable cancelled) {}

                @Override
                public void onCompleted() {
                    answer(caller, TaskState.Phase.RUNNING);
                }
            };
        }

        @Override
        public void poll(TaskPoll request, StreamObserver<TaskState> caller) {
            answer(caller, TaskState.Phase.DONE);
        }

        private static void answer(StreamObserver<TaskState> caller, TaskState.Phase phase) {
            caller.onNext(TaskState.newBuilder().setPhase(phase).setIsHeld(true).build());
            caller.onCompleted();
        }
    }
}
