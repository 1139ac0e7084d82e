package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.home.HomeClient;
import ringpull.cluster.home.HomeService;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.StatementFilter;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.store.TagRecords;
import ringpull.transport.Await;

/** Members on real control ports: the registry's last answer counts on all of them, also during an outage. */
class WithdrawnTagsTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "team/app");
    private static final ImageName V1 = new ImageName(REPOSITORY, "v1");
    private static final ImageName V2 = new ImageName(REPOSITORY, "v2");

    private final GatedOrigin registry = new GatedOrigin();
    private volatile Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private final Set<ImageName> imported = ConcurrentHashMap.newKeySet();
    private final List<Node> nodes = new ArrayList<>();
    private final List<AutoCloseable> open = new ArrayList<>();
    private final Digest manifest =
            registry.content.put(REPOSITORY, ContentKind.MANIFEST, "application/x", new byte[1]);

    /** A member that is no witness, so that a test decides which node asks the registry. */
    private final class Node extends SilentHome implements StatementFilter, ServerInterceptor {
        final MemoryTags records = new MemoryTags();
        final Set<Repository> loggedOut = ConcurrentHashMap.newKeySet();
        final RingNode ring;
        final SwarmNode swarm;
        final RepositoryAccess access;
        final LocalTags tags;
        final RecordedTags recorded;

        /** Misses all notices, like a member that is down. */
        volatile boolean deaf;

        /** Rejects the next notice, like a member that is overloaded. */
        volatile boolean busy;

        Node(String credential) throws IOException {
            ControlPort port =
                    ControlPort.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Optional.empty());
            open.add(port);
            MemberId id = MemberId.random(RandomGenerator.getDefault());
            Member self = new Member(
                    id,
                    1,
                    "node-" + nodes.size(),
                    List.of("127.0.0.1"),
                    port.address().getPort(),
                    1,
                    "",
                    "",
                    List.of("tcp"));
            String[] seeds = nodes.stream()
                    .limit(1)
                    .map(first -> "127.0.0.1:" + first.ring.self().controlPort())
                    .toArray(String[]::new);
            ring = FixedBlobs.start(port, self, TestConfig.ring("test", seeds), Map.of(), Timeouts.STRETCHED);
            swarm = SwarmNode.start(ring, "test", effect -> {});
            HomeClient homes = new HomeClient(ring, swarm, "test", System::nanoTime);
            access = new RepositoryAccess(
                    new Verdicts(records, homes, () -> true, _ -> new Reader(credential, ""), () -> now),
                    loggedOut::add,
                    Timeouts.STRETCHED);
            recorded = new RecordedTags(access, imported::contains, _ -> false, Duration.ofDays(1), true);
            tags = new LocalTags(registry, recorded, Timeouts.STRETCHED);
            open.addAll(List.of(ring, swarm, tags, homes));
            HomeService service = new HomeService("test", swarm, homes, this, this, this, System::nanoTime);
            port.add(() -> ServerInterceptors.intercept(service, this));
        }

        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
            if (busy && "Announce".equals(call.getMethodDescriptor().getBareMethodName())) {
                busy = false;
                call.close(Status.RESOURCE_EXHAUSTED, new Metadata());
                return new ServerCall.Listener<>() {};
            }
            return next.startCall(call, headers);
        }

        @Override
        public Optional<Recalled> recall(ImageName tag) {
            return recorded.forMember(tag);
        }

        @Override
        public Optional<Recalled> recall(ImageName name, Reader reader) {
            return recorded.forMember(name, reader);
        }

        @Override
        public void receive(Notice notice) {
            if (!deaf) {
                recorded.receive(notice);
            }
        }

        @Override
        public boolean accepts(MemberId member) {
            return true;
        }

        @Override
        public Optional<Statement> accepted(MemberId from, Digest digest, Statement statement) {
            return Optional.of(statement);
        }

        boolean serves(ImageName tag) throws InterruptedException {
            return tags.resolve(tag) instanceof Tags.TagOutcome.Resolved;
        }

        String describe() {
            return ring.self().name() + ", which has " + records.all() + " and knows " + ring.members();
        }

        void remember(ImageName tag) {
            records.record(tag, new TagRecords.TagRecord(manifest, "application/x", 1, now));
        }
    }

    /** Each node has resolved both tags before. */
    private void ring(String... credentials) throws IOException, InterruptedException {
        registry.content.tag(REPOSITORY, "v1", manifest);
        registry.content.tag(REPOSITORY, "v2", manifest);
        for (String credential : credentials) {
            Node node = new Node(credential);
            node.remember(V1);
            node.remember(V2);
            node.records.record(
                    new ImageName(REPOSITORY, TagRecords.REPOSITORY),
                    TagRecords.TagRecord.of(OriginVerdict.FOUND, now));
            nodes.add(node);
        }
        Await.until(
                "the ring to form",
                () -> nodes.stream()
                        .allMatch(node -> nodes.stream()
                                        .allMatch(other -> node.swarm
                                                .member(other.ring.self().id())
                                                .isPresent())
                                && node.ring.members().stream()
                                                .filter(Membership.MemberState::eligible)
                                                .count()
                                        == nodes.size()));
        later();
    }

    private synchronized void later() {
        now = now.plusSeconds(10);
    }

    private void outage(int status) {
        registry.outage = status;
        later();
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : open.reversed()) {
            each.close();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void aDeletedTagStaysDeletedAndTheOthersStay(int status) throws Exception {
        ring("", "", "");
        nodes.get(1).deaf = true;

        registry.deleted.add("v1");
        assertThat(nodes.getFirst().serves(V1)).isFalse();

        outage(status);

        for (Node node : nodes) {
            Await.until(() -> "the tag to be refused by " + node.describe(), () -> !node.serves(V1));
            assertThat(node.serves(V2)).isTrue();
            assertThat(node.recorded.forMember(V1))
                    .as("what a member is told that asks for no refusals")
                    .isEmpty();
        }
    }

    @Test
    void aDenialCoversTheRepositoryForTheSameCredentialsUntilTheNextSuccess() throws Exception {
        ring("aaaa", "aaaa", "bbbb");
        Node asker = nodes.getFirst();
        Node same = nodes.get(1);
        same.deaf = true;
        registry.denied.add(REPOSITORY);
        assertThat(asker.serves(V1)).isFalse();

        outage(503);
        assertThat(asker.serves(V2)).isFalse();
        Await.until("the repository to be refused", () -> !same.serves(V2));
        assertThat(nodes.get(2).serves(V1)).as("with other credentials").isTrue();

        registry.denied.clear();
        outage(0);
        assertThat(asker.serves(V1)).isTrue();
        outage(503);
        Await.until("the refusal to end", () -> same.serves(V1) && same.serves(V2));
    }

    @Test
    void aWithdrawalReachesMembersThatAskNobody() throws Exception {
        ring("", "", "", "", "", "", "");
        registry.denied.add(REPOSITORY);

        assertThat(nodes.getFirst().serves(V1)).isFalse();

        Await.until(
                "all to know",
                () -> nodes.stream()
                        .allMatch(node -> node.access.status(REPOSITORY) == RepositoryAccess.Status.WITHDRAWN
                                && node.recorded.forMember(V1).isEmpty()));
    }

    @Test
    void aWithdrawalReachesAMemberThatMissedTheFirstNotice() throws Exception {
        ring("", "");
        Node late = nodes.get(1);
        late.busy = true;

        nodes.getFirst().access.record(REPOSITORY, false);

        Await.until("the second notice", () -> late.access.status(REPOSITORY) == RepositoryAccess.Status.WITHDRAWN);
        assertThat(late.busy).isFalse();
    }

    @Test
    void aNoticeOfARefusalDropsCachedTokens() throws Exception {
        ring("", "");

        nodes.getFirst().access.record(REPOSITORY, false);

        Await.until("the token to be dropped", () -> nodes.get(1).loggedOut.contains(REPOSITORY));
    }

    @Test
    void aMemberThatMissedTheNoticeCatchesUpAtItsFirstCheck() throws Exception {
        ring("", "");
        nodes.get(1).deaf = true;
        nodes.getFirst().access.record(REPOSITORY, false);
        outage(503);

        var _ = nodes.get(1).access.check(REPOSITORY, () -> registry.probe(REPOSITORY, ContentKind.MANIFEST, manifest));

        Await.until("it to know", () -> nodes.get(1).access.status(REPOSITORY) == RepositoryAccess.Status.WITHDRAWN);
    }

    @Test
    void noRegistryWithdrawsAnImportedImage() throws Exception {
        imported.add(V1);
        ring("");
        registry.denied.add(REPOSITORY);
        assertThat(nodes.getFirst().serves(V1)).isFalse();

        outage(503);

        assertThat(nodes.getFirst().serves(V1)).isTrue();
        assertThat(nodes.getFirst().serves(V2)).isFalse();
    }
}
