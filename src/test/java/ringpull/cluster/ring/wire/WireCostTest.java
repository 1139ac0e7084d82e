package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.grpc.ManagedChannel;
import io.netty.handler.ssl.OpenSsl;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.Status;
import ringpull.cluster.ring.MessageBody;
import ringpull.cluster.ring.Rumor;
import ringpull.core.config.TestConfig;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.TestCertificates;
import ringpull.sim.Network;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

/** What a connection and a message cost on the wire is what the simulator charges for them. */
class WireCostTest extends ClosingFixture {
    private static final int LIMIT_SECONDS = 60;

    /** IP and TCP headers of a packet, and of its acknowledgement. */
    private static final int PACKET_BYTES = 104;

    /** Packets of a handshake, the end of the connection included. */
    private static final int HANDSHAKE_PACKETS = 8;

    private static final int DIALS = 5;
    private static final int EXCHANGES = 40;

    @TempDir
    Path directory;

    private static Member member(PeerTls tls, int port) {
        MemberId id = new MemberId(tls.identity().memberId());
        return new Member(id, 1_000, "node", List.of("127.0.0.1"), port, port, "", "", List.of("tcp", "v=0.9.0"));
    }

    @Test
    void connectionsAndMessagesCostWhatTheSimulatorCharges() throws IOException {
        assumeTrue(OpenSsl.isAvailable(), "the TLS library for this processor is another");
        TestCertificates ring = new TestCertificates(directory, "ring");
        PeerTls one = PeerTls.of(ring.member("one"), InstantSource.system());
        PeerTls two = PeerTls.of(ring.member("two"), InstantSource.system());
        ControlPort port = closing(
                ControlPort.bind(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), Optional.of(one)));
        closing(FixedBlobs.start(
                port, member(one, port.address().getPort()), TestConfig.ring(TestCertificates.CLUSTER), Map.of()));
        Counted way = closing(new Counted(port.address()));
        Channels channels = closing(new Channels(two.controlClient(), Executors.newVirtualThreadPerTaskExecutor()));
        RingMessage ping = RingCodec.encode(new GossipMessage(
                TestCertificates.CLUSTER,
                GossipMessage.PROTOCOL,
                0,
                new Rumor(member(two, 7746), 0, Status.ALIVE),
                List.of(),
                List.of(),
                new MessageBody.Ping()));

        double handshake = 0;
        double exchange = 0;
        for (int dial = 0; dial < DIALS; dial++) {
            ManagedChannel channel = channels.connect(way.address());
            handshake += way.bytes(channel, ping);
            for (int i = 0; i < EXCHANGES; i++) {
                exchange += way.bytes(channel, ping);
            }
            channel.shutdownNow();
        }
        exchange /= DIALS * EXCHANGES;
        handshake = handshake / DIALS - exchange;

        assertThat(exchange / 2 + PACKET_BYTES)
                .as("a message, beside what it says")
                .isBetween(0.75 * Network.FRAME_BYTES, 1.0 * Network.FRAME_BYTES);
        assertThat(handshake + HANDSHAKE_PACKETS * PACKET_BYTES)
                .as("a handshake")
                .isBetween(0.75 * Network.HANDSHAKE_BYTES, 1.0 * Network.HANDSHAKE_BYTES);
    }

    /** A way to a server that counts the bytes that pass, in both directions. */
    private static final class Counted implements AutoCloseable {
        private final AtomicLong passed = new AtomicLong();
        private final InetSocketAddress server;
        private final ServerSocket listener;

        private Counted(InetSocketAddress server) throws IOException {
            this.server = server;
            listener = new ServerSocket(0, 8, server.getAddress());
            Thread.ofVirtual().start(this::accept);
        }

        private Address address() {
            return new Address("127.0.0.1", listener.getLocalPort());
        }

        /** What passes for a question and its answer, beside those themselves. */
        private long bytes(ManagedChannel channel, RingMessage question) {
            long before = passed.get();
            RingMessage answer = RingGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(LIMIT_SECONDS, TimeUnit.SECONDS)
                    .exchange(question);
            return passed.get() - before - question.getSerializedSize() - answer.getSerializedSize();
        }

        private void accept() {
            try {
                while (true) {
                    Socket client = listener.accept();
                    Socket onward = new Socket(server.getAddress(), server.getPort());
                    Thread.ofVirtual().start(() -> pass(client, onward));
                    Thread.ofVirtual().start(() -> pass(onward, client));
                }
            } catch (IOException e) {
                // closed
            }
        }

        private void pass(Socket from, Socket to) {
            try (from;
                    to) {
                InputStream in = from.getInputStream();
                OutputStream out = to.getOutputStream();
                byte[] step = new byte[8 << 10];
                for (int read = in.read(step); read >= 0; read = in.read(step)) {
                    passed.addAndGet(read);
                    out.write(step, 0, read);
                }
            } catch (IOException e) {
                // either end went
            }
        }

        @Override
        public void close() throws IOException {
            listener.close();
        }
    }
}
