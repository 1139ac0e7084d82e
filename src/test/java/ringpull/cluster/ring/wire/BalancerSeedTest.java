package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;

/** Joins through a TCP load balancer, which chooses a member for each connection. */
class BalancerSeedTest extends ClosingFixture {
    private static final InetAddress HERE = InetAddress.ofLiteral("127.0.0.1");

    private final AtomicInteger connections = new AtomicInteger();
    private volatile int backend;
    private String seed = "";

    @BeforeEach
    void startBalancer() throws IOException {
        ServerSocket balancer = closing(new ServerSocket(0, 50, HERE));
        seed = "lb://127.0.0.1:" + balancer.getLocalPort();
        Thread.startVirtualThread(() -> {
            try {
                while (true) {
                    Socket client = balancer.accept();
                    Socket server = new Socket(HERE, backend);
                    connections.incrementAndGet();
                    Thread.startVirtualThread(() -> copy(client, server));
                    Thread.startVirtualThread(() -> copy(server, client));
                }
            } catch (IOException e) {
                // The test is over.
            }
        });
    }

    private static void copy(Socket from, Socket to) {
        try (from;
                to) {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException e) {
            // The other direction has closed the sockets.
        }
    }

    /** Starts a node, to which the balancer leads from now on. */
    private RingNode node(String... seeds) throws IOException {
        ControlPort port = closing(ControlPort.bind(new InetSocketAddress(HERE, 0), Optional.empty()));
        backend = port.address().getPort();
        int data = closing(new ServerSocket(0, 50, HERE)).getLocalPort();
        MemberId id = MemberId.random(RandomGenerator.getDefault());
        Member self =
                new Member(id, 1, "node-" + id, List.of("127.0.0.1"), backend, data, "", "", List.of("tcp", "v=0.9.0"));
        return closing(FixedBlobs.start(port, self, TestConfig.ring("test", seeds), Map.of(), Timeouts.STRETCHED));
    }

    @Test
    void aNodeThatReachesItselfKeepsAskingAndMergesThePartsOfTheRing() throws IOException, InterruptedException {
        RingNode first = node();
        RingNode second = node();
        RingNode joining = node(seed);
        Await.until(() -> "it asks again after it has reached itself", () -> connections.get() >= 2);
        assertThat(joining.members())
                .singleElement()
                .matches(self -> self.problem().isEmpty());

        backend = first.self().controlPort();
        Await.until(() -> "it finds the first", () -> joining.members().size() == 2);
        backend = second.self().controlPort();
        Await.until(() -> "the first and the second meet", () -> first.members().size() == 3);
    }
}
