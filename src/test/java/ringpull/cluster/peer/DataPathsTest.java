package ringpull.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.ProblemType;
import ringpull.transport.Await;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

class DataPathsTest {
    private static final InetAddress HOST = InetAddress.ofLiteral("127.0.7.7");
    private static final Digest BLOB = Digest.of(new byte[1]);

    private final List<AutoCloseable> open = new CopyOnWriteArrayList<>();
    private final List<InetSocketAddress> tried = new CopyOnWriteArrayList<>();
    private final Map<ServerSocket, Thread> acceptors = new HashMap<>();
    private volatile int largestBytes = Integer.MAX_VALUE;
    private volatile ProblemType reported = ProblemType.OTHER;
    private ServerSocket control;
    private ServerSocket data;

    private Member holder;
    private DataPaths paths;

    @BeforeEach
    void start() throws IOException {
        control = listen(0);
        data = listen(0);
        holder = new Member(
                new MemberId("a".repeat(32)),
                1,
                "far",
                List.of("127.0.7.8", HOST.getHostAddress()),
                control.getLocalPort(),
                data.getLocalPort(),
                "",
                "",
                List.of("tcp"));
        Membership ring = new Membership() {
            @Override
            public Member self() {
                return holder;
            }

            @Override
            public List<MemberState> members() {
                return List.of(new MemberState(
                        holder, Status.ALIVE, reported, "any text", 1, Duration.ZERO, true, 0, List.of()));
            }
        };
        Transport failing = new Transport() {
            @Override
            public String name() {
                return "tcp";
            }

            @Override
            public void read(InetSocketAddress at, Digest blob, ByteRange range, ReadSink sink)
                    throws TransferException {
                tried.add(at);
                throw new TransferException.Unreachable("timed out");
            }

            @Override
            public boolean isSilent(InetSocketAddress at) {
                return true;
            }

            @Override
            public void close() {}
        };
        paths = new DataPaths(
                failing,
                ring,
                member -> new Address(HOST.getHostAddress(), member.controlPort()),
                System::nanoTime,
                Timeouts.STRETCHED.withStandard(Wait.PATH_ANSWER));
        open.add(paths);
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : open) {
            each.close();
        }
    }

    /** A port that hangs up on a message, unless the message is too large to arrive. */
    private ServerSocket listen(int port) throws IOException {
        ServerSocket server = new ServerSocket(port, 16, HOST);
        open.add(server);
        Thread acceptor = Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    Socket socket = server.accept();
                    open.add(socket);
                    InputStream in = socket.getInputStream();
                    int bytes = 0;
                    for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
                        bytes++;
                    }
                    if (bytes <= largestBytes) {
                        socket.close();
                    }
                }
            } catch (IOException e) {
                // The test has closed the port.
            }
        });
        acceptors.put(server, acceptor);
        return server;
    }

    /** The kernel accepts connections until the thread that waits for them has woken up. */
    private void close(ServerSocket port) throws IOException, InterruptedException {
        port.close();
        Objects.requireNonNull(acceptors.get(port)).join();
    }

    private void read(String failure) {
        assertThatThrownBy(() -> paths.read(holder.dataAddress(), BLOB, new ByteRange(0, 1), (_, _) -> {}))
                .isInstanceOf(TransferException.Unreachable.class)
                .hasMessageContaining(failure);
    }

    @Test
    void aClosedPortIsSkippedUntilItOpens() throws Exception {
        close(data);
        read("timed out");
        Await.until("the finding", () -> !paths.problems().isEmpty());
        read("far is skipped");
        assertThat(paths.problems())
                .singleElement()
                .asString()
                .contains("far is closed", "127.0.7.7:" + holder.dataPort());
        assertThat(tried).containsExactly(new InetSocketAddress(HOST, holder.dataPort()));

        listen(holder.dataPort());
        Await.until("the port to count as open", () -> paths.problems().isEmpty());
        read("timed out");
    }

    @Test
    void aPortThatTheRingFoundClosedIsNotTriedOrReportedAgain() throws Exception {
        close(data);
        reported = ProblemType.DATA_PORT_UNREACHABLE;
        read("far is skipped");
        assertThat(tried).isEmpty();
        assertThat(paths.problems()).isEmpty();
        assertThat(paths.isOwnPortClosed()).isTrue();
    }

    @Test
    void lostLargePacketsPointToTheMtu() throws Exception {
        largestBytes = 1_400;
        read("timed out");
        // A probe that gets a late answer finds nothing, and only another failed read starts the next one.
        Await.until("the finding", () -> {
            read("");
            return !paths.problems().isEmpty();
        });
        assertThat(paths.problems()).singleElement().asString().contains("far", "MTU black hole");
        read("far is skipped");
    }

    @Test
    void aSilentHolderIsProbedAlthoughNoReadHasFailed() throws Exception {
        largestBytes = 1_400;

        Await.until(
                "the finding",
                () -> paths.isSilent(holder.dataAddress()) && !paths.problems().isEmpty());

        assertThat(tried).isEmpty();
        assertThat(paths.problems()).singleElement().asString().contains("far", "MTU black hole");
    }

    @Test
    void aProbeDuringWhichThisNodeWasStoppedFindsNoFault() throws Exception {
        AtomicLong nanos = new AtomicLong();
        RunningTime stopped =
                new RunningTime(() -> nanos.addAndGet(Duration.ofSeconds(1).toNanos()), _ -> {});
        InetSocketAddress port = new InetSocketAddress(HOST, holder.dataPort());
        largestBytes = 1_400;
        assertThat(new PathProbe(Timeouts.STANDARD.with(stopped)).of(port, holder.controlPort()))
                .isEqualTo(PathProbe.Finding.UNKNOWN);
        close(data);
        assertThat(new PathProbe(Timeouts.STANDARD.with(stopped)).of(port, holder.controlPort()))
                .isEqualTo(PathProbe.Finding.UNKNOWN);
    }

    @Test
    void aMemberThatIsStoppedOrDownIsLeftToTheRing() throws Exception {
        InetSocketAddress port = new InetSocketAddress(HOST, holder.dataPort());
        assertThat(new PathProbe(Timeouts.STANDARD).of(port, holder.controlPort()))
                .isEqualTo(PathProbe.Finding.NOTHING);
        largestBytes = 0;
        assertThat(new PathProbe(Timeouts.STANDARD).of(port, holder.controlPort()))
                .isEqualTo(PathProbe.Finding.NOTHING);
        close(data);
        close(control);
        assertThat(new PathProbe(Timeouts.STANDARD).of(port, holder.controlPort()))
                .isEqualTo(PathProbe.Finding.NOTHING);
    }
}
