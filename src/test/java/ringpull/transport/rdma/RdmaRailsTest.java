package ringpull.transport.rdma;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import ringpull.EndToEnd;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.AddressRange;
import ringpull.transport.Await;
import ringpull.transport.TestBlobs;
import ringpull.transport.TransferException;
import ringpull.transport.session.HolderSessions;
import ringpull.transport.session.Sessions;
import ringpull.transport.session.TestAdmission;

/** Two rails, one of which uses IPv6. */
@EnabledIfEnvironmentVariable(named = Fabric.VARIABLE, matches = ".+", disabledReason = "there is no RDMA device here")
@EndToEnd
class RdmaRailsTest {
    private static final int SIZE = 2 << 20;
    private static final int TRAFFIC_CLASS = 106;

    @TempDir
    Path folder;

    private final Sessions sessions = new Sessions(System::nanoTime);
    private final Set<InetAddress> used = ConcurrentHashMap.newKeySet();

    /** The reader also polls for completions before it sleeps. */
    @Test
    void oneRailIsUsedAndAnotherWhileItIsDown() throws Exception {
        RdmaTimes times = RdmaFixture.times(
                RdmaFixture.LONG_TIMEOUTS.connect(), RdmaFixture.LONG_TIMEOUTS.stall(), Duration.ofNanos(50_000));
        TestBlobs blobs = new TestBlobs(folder);
        byte[] blob = blobs.add(SIZE, 1);
        List<InetAddress> rails = List.of(Fabric.host(2), Fabric.host6(2));
        int handles = Native.handles();
        try (RdmaServer server = new RdmaServer(blobs, sessions, 3, (_, _) -> {}, times);
                RdmaTransport reader = new RdmaTransport(
                        4,
                        new HolderSessions(
                                new TestAdmission(_ -> sessions.make("reader").at(server.addresses())),
                                System::nanoTime),
                        (rail, _) -> used.add(rail),
                        times)) {
            InetSocketAddress holder = server.listen(new InetSocketAddress(Fabric.host(1), 0), TRAFFIC_CLASS);
            server.listen(new InetSocketAddress(Fabric.host6(1), 0), TRAFFIC_CLASS);
            for (InetAddress rail : rails) {
                reader.addRail(new AddressRange(rail, 24), rails.indexOf(rail), TRAFFIC_CLASS);
            }
            InetAddress best = railOfRead(reader, holder, blob);
            InetAddress other = rails.get(1 - rails.indexOf(best));
            assertThat(server.connections()).isOne();

            reader.retainRails(Set.of(other));
            Await.until("the connection has ended", () -> reader.connections() == 0);
            assertThat(railOfRead(reader, holder, blob)).isEqualTo(other);

            reader.addRail(new AddressRange(best, 24), rails.indexOf(best), TRAFFIC_CLASS);
            Await.until(
                    "the rail is used again",
                    () -> reader.isReady(holder)
                            && railOfRead(reader, holder, blob).equals(best));
            Await.until("one connection is left", () -> server.connections() == 1);
        }
        Await.until("no native object is left", () -> Native.handles() <= handles);
    }

    private InetAddress railOfRead(RdmaTransport reader, InetSocketAddress holder, byte[] blob) {
        used.clear();
        TestBlobs.MemorySink received = new TestBlobs.MemorySink(0, SIZE);
        try {
            reader.read(holder, Digest.of(blob), new ByteRange(0, SIZE), received);
        } catch (TransferException | InterruptedException e) {
            throw new AssertionError(e);
        }
        assertThat(received.bytes()).isEqualTo(blob);
        assertThat(used).hasSize(1);
        return used.iterator().next();
    }
}
