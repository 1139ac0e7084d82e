package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Change;
import ringpull.cluster.ring.Delta;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.Status;
import ringpull.cluster.ring.MessageBody;
import ringpull.cluster.ring.Rumor;
import ringpull.cluster.ring.Version;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.Strangers;
import ringpull.core.tls.TestCertificates;
import ringpull.transport.Await;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

/** Who gets into a ring with certificates, and as whom; over real connections. */
class StrangersTest extends ClosingFixture {
    private static final Digest SECRET = Digest.parse("sha256:" + "5".repeat(64));
    private static final Digest INJECTED = Digest.parse("sha256:" + "6".repeat(64));

    @TempDir
    Path directory;

    private TestCertificates ring;
    private Strangers strangers;
    private PeerTls tls;
    private ControlPort port;
    private RingNode node;

    @BeforeEach
    void startOne() throws IOException {
        ring = new TestCertificates(directory, "ring");
        strangers = new Strangers(ring, directory);
        tls = PeerTls.of(strangers.knownTo(ring.member("one")), InstantSource.system());
        port = bind(tls);
        node = start(port, tls);
        node.hold(SECRET, 1);
    }

    private ControlPort bind(PeerTls certificates) throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        return closing(ControlPort.bind(address, Optional.of(certificates)));
    }

    private RingNode start(ControlPort at, PeerTls certificates, String... seeds) throws IOException {
        Member self = member(
                new MemberId(certificates.identity().memberId()), at.address().getPort());
        return closing(FixedBlobs.start(at, self, TestConfig.ring("test", seeds), Map.of()));
    }

    private static Member member(MemberId id, int controlPort) {
        return new Member(
                id, 1_000, "node-" + id, List.of("127.0.0.1"), controlPort, 1, "", "", List.of("tcp", "v=0.9.0"));
    }

    /** Wants to know what the node holds, and says that it is a member that holds something. */
    private GossipMessage question(MemberId sender) {
        Member member = member(sender, 7746);
        Delta delta = new Delta(sender, 1_000, 0, 1, List.of(new Change(1, INJECTED, 1)));
        return new GossipMessage(
                "test",
                GossipMessage.PROTOCOL,
                0,
                new Rumor(member, 0, Status.ALIVE),
                List.of(),
                List.of(delta),
                new MessageBody.Repair(
                        List.of(),
                        List.of(new Version(node.self().id(), node.self().epoch(), 0, 0)),
                        0));
    }

    /** What a port answers; a refusal as text. */
    private static String ask(ControlPort asked, @Nullable SslContext client, GossipMessage question) {
        return ask(asked, client, RingCodec.encode(question));
    }

    private static String ask(ControlPort asked, @Nullable SslContext client, RingMessage question) {
        Channels channels = new Channels(client, Runnable::run);
        ManagedChannel channel =
                channels.connect(new Address("127.0.0.1", asked.address().getPort()));
        try {
            RingMessage answer = RingGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(60, TimeUnit.SECONDS)
                    .exchange(question);
            long secret = new Change(1, SECRET, 1).blob();
            boolean reported = answer.getDeltasList().stream()
                    .anyMatch(delta -> delta.getBlobsList().contains(secret));
            return answer.getBodyCase() + (reported ? " with the secret" : "");
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() + " " + e.getStatus().getDescription();
        } finally {
            channel.shutdownNow();
        }
    }

    private void nothingGotIn() {
        assertThat(node.members()).hasSize(1);
        assertThat(node.holders(INJECTED)).isEmpty();
    }

    @Test
    void unfinishedHandshakesOfOneAddressAreLimitedAndKeepNoMemberOut() throws Exception {
        InetAddress stranger = InetAddress.ofLiteral("127.0.0.3");
        List<SocketChannel> silent = new ArrayList<>();
        Selector closed = closing(Selector.open());
        for (int i = 0; i <= ControlEventLoops.HANDSHAKES_MAX; i++) {
            SocketChannel socket = closing(SocketChannel.open()).bind(new InetSocketAddress(stranger, 0));
            socket.connect(port.address());
            socket.configureBlocking(false).register(closed, SelectionKey.OP_READ);
            silent.add(socket);
        }

        assertThat(closed.select()).isPositive();
        assertThat(closed.selectedKeys())
                .as("the first to end is not the oldest, as it would be by the timeout")
                .noneMatch(key -> key.channel().equals(silent.getFirst()));
        PeerTls two = PeerTls.of(ring.member("two"), InstantSource.system());
        RingNode other = start(bind(two), two, "127.0.0.1:" + port.address().getPort());
        Await.until("a member joins", () -> other.members().size() == 2);
    }

    @Test
    void aMemberAsksAndIsHeard() throws IOException, InterruptedException {
        Config.Tls two = ring.member("two");
        MemberId id =
                new MemberId(PeerTls.of(two, InstantSource.system()).identity().memberId());
        Await.until(
                "its own blob is announced",
                () -> ask(port, client(two), question(id)).equals("REPAIRED with the secret"));
        Await.until("what it said is known", () -> !node.holders(INJECTED).isEmpty());
        assertThat(node.members()).hasSize(2);
    }

    private static SslContext client(Config.Tls presented) {
        try {
            return Strangers.grpcClient(Optional.of(presented));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void strangersNeitherLearnNorInject() throws IOException {
        for (Map.Entry<String, Config.Tls> stranger : strangers.certificates().entrySet()) {
            long before = tls.refused();
            MemberId id = new MemberId("0123456789abcdef0123456789abcdef");
            assertThat(ask(port, client(stranger.getValue()), question(id)))
                    .as(stranger.getKey())
                    .startsWith("UNAVAILABLE");
            assertThat(tls.refused()).as("refused here: " + stranger.getKey()).isGreaterThan(before);
        }
        nothingGotIn();
    }

    @Test
    void noCertificateAndNoTlsAreRefused() throws IOException {
        MemberId id = new MemberId("0123456789abcdef0123456789abcdef");
        assertThat(ask(port, Strangers.grpcClient(Optional.empty()), question(id)))
                .startsWith("UNAVAILABLE");
        assertThat(ask(port, null, question(id))).startsWith("UNAVAILABLE");
        nothingGotIn();
    }

    @Test
    void aRevocationClosesOpenConnections() throws IOException, InterruptedException {
        Path list = Files.writeString(directory.resolve("list"), "");
        Config.Tls files = ring.member("four");
        PeerTls four = PeerTls.of(TestConfig.revoking(files, list), InstantSource.system());
        ControlPort fourth = bind(four);
        Config.Tls lost = ring.member("five");
        MemberId id =
                new MemberId(PeerTls.of(lost, InstantSource.system()).identity().memberId());
        RingNode dialling = start(fourth, four, "127.0.0.1:" + port.address().getPort());
        Await.until("it dialled", () -> dialling.members().size() == 2);

        Channels channels = new Channels(client(lost), Runnable::run);
        ManagedChannel channel =
                channels.connect(new Address("127.0.0.1", fourth.address().getPort()));
        try {
            RingMessage answer = RingGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(60, TimeUnit.SECONDS)
                    .exchange(RingCodec.encode(question(id)));
            assertThat(answer.getBodyCase()).isEqualTo(RingMessage.BodyCase.REPAIRED);
            assertThat(channel.getState(false)).isEqualTo(ConnectivityState.READY);
            Await.until("told of", () -> dialling.members().size() == 3);

            Files.writeString(list, Strangers.fingerprint(lost) + "\n");
            four.refresh();
            four.refresh();

            Await.until("closed", () -> channel.getState(false) != ConnectivityState.READY);
        } finally {
            channel.shutdownNow();
        }
        assertThat(ask(fourth, client(lost), question(id))).startsWith("UNAVAILABLE");
        Await.until("the others stay", () -> sees(dialling, node) && sees(node, dialling));
    }

    private static boolean sees(RingNode by, RingNode other) {
        return by.members().stream()
                .anyMatch(state -> state.member().id().equals(other.self().id()) && state.status() == Status.ALIVE);
    }

    @Test
    void aMemberThatSpeaksAsAnotherIsRefused() throws IOException {
        SslContext two = Strangers.grpcClient(Optional.of(ring.member("two")));
        MemberId three = new MemberId(PeerTls.of(ring.member("three"), InstantSource.system())
                .identity()
                .memberId());

        assertThat(ask(port, two, question(three))).startsWith("PERMISSION_DENIED");
        assertThat(ask(port, two, question(node.self().id()))).startsWith("PERMISSION_DENIED");

        assertThat(node.messagesRejected()).isEqualTo(2);
        nothingGotIn();
    }

    @Test
    void anAnswererThatSpeaksAsAnotherIsNotBelieved() throws IOException, InterruptedException {
        // A member with a good certificate runs a daemon that says it is somebody else.
        PeerTls two = PeerTls.of(ring.member("two"), InstantSource.system());
        ControlPort falsePort = bind(two);
        MemberId other = new MemberId("0123456789abcdef0123456789abcdef");
        RingNode impostor = closing(FixedBlobs.start(
                falsePort, member(other, falsePort.address().getPort()), TestConfig.ring("test"), Map.of()));
        impostor.hold(INJECTED, 1);
        PeerTls three = PeerTls.of(ring.member("three"), InstantSource.system());
        RingNode asker =
                start(bind(three), three, "127.0.0.1:" + falsePort.address().getPort());

        Await.until("refused", () -> asker.messagesRejected() > 0);
        Await.until("told", () -> asker.members().getFirst().problem().contains("another member's certificate"));
        assertThat(asker.members()).hasSize(1);
        assertThat(asker.holders(INJECTED)).isEmpty();
    }

    @Test
    void aSeedOfAnotherRingOrAuthorityIsNotBelieved() throws IOException, InterruptedException {
        Map<String, String> reported = Map.of(
                "another authority's", "has a certificate that this node does not trust",
                "another ring's", "belongs to another ring");
        for (String kind : reported.keySet()) {
            PeerTls theirs = PeerTls.of(strangers.certificate(kind), InstantSource.system());
            ControlPort theirPort = bind(theirs);
            RingNode stranger = start(theirPort, theirs);
            stranger.hold(INJECTED, 1);
            PeerTls two = PeerTls.of(ring.member("two"), InstantSource.system());
            RingNode asker =
                    start(bind(two), two, "127.0.0.1:" + theirPort.address().getPort());

            Await.until(
                    kind + " is told",
                    () -> asker.members().getFirst().problem().contains(reported.getOrDefault(kind, "?")));
            assertThat(asker.members()).as(kind).hasSize(1);
            assertThat(stranger.members()).as(kind).hasSize(1);
            assertThat(two.refused()).as(kind).isPositive();
        }
    }

    @Test
    void reportsTwoNodesWithOneCertificate() throws IOException, InterruptedException {
        PeerTls two = PeerTls.of(ring.member("two"), InstantSource.system());
        RingNode first = start(bind(two), two, "127.0.0.1:" + port.address().getPort());
        Await.until("the first is a member", () -> node.members().size() == 2);
        ControlPort twinPort = bind(two);
        Member twin = new Member(
                first.self().id(),
                2_000,
                "twin",
                List.of("127.0.0.1"),
                twinPort.address().getPort(),
                1,
                "",
                "",
                List.of("tcp", "v=0.9.0"));
        closing(FixedBlobs.start(
                twinPort,
                twin,
                TestConfig.ring("test", "127.0.0.1:" + port.address().getPort()),
                Map.of()));

        Await.until(
                "told",
                () -> first.members().stream().anyMatch(state -> state.problem().contains("a certificate of its own")));
    }
}
