package ringpull.cluster.peer;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.TestCertificates;
import ringpull.host.helper.NvmeofEndpoint;
import ringpull.host.helper.WillingHelper;
import ringpull.transport.Await;
import ringpull.transport.TestBlobs;
import ringpull.transport.nvmeof.Exports;
import ringpull.transport.session.Sessions;

/** A ring of a member that shows blobs as disks, and one that reads them, by their own control ports. */
public abstract class DiskLeasesFixture {
    private static final int DATA_PORT = 7;
    protected static final InetSocketAddress HOLDER =
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), DATA_PORT);

    protected static final Digest ANY = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);

    protected final List<AutoCloseable> open = new ArrayList<>();
    protected final Sessions sessions = new Sessions(System::nanoTime);

    @TempDir
    protected Path directory;

    private Optional<Exports> exports = Optional.empty();
    protected TestBlobs blobs;
    private TestCertificates ring;
    protected Config.Tls reader;
    protected volatile boolean isShortOfCpu;

    @BeforeEach
    void certificates() throws IOException {
        blobs = new TestBlobs(directory);
        ring = new TestCertificates(directory, "ring");
        reader = ring.member("reader");
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable part : open.reversed()) {
            part.close();
        }
    }

    /** A ring of a holder, which announces these transports, and a reader: what the reader asks. */
    protected DiskLeases join(String... transports) throws Exception {
        InetSocketAddress holder =
                node(ring.member("holder"), DATA_PORT, List.of(transports)).address();
        RingNode node = node(reader, 1, List.of("tcp-plain"), "127.0.0.1:" + holder.getPort())
                .node();
        PeerSessions admissions = new PeerSessions(node);
        Await.until(
                "the reader to know the holder", () -> admissions.member(HOLDER).isPresent());
        return new DiskLeases(node, admissions);
    }

    private record Joined(RingNode node, InetSocketAddress address) {}

    private Joined node(Config.Tls files, int dataPort, List<String> transports, String... seeds) throws IOException {
        PeerTls tls = PeerTls.of(files, InstantSource.system());
        InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        ControlPort port = ControlPort.bind(any, Optional.of(tls), new DiskLeaseService(exports, () -> isShortOfCpu));
        open.add(port);
        Member self = new Member(
                new MemberId(tls.identity().memberId()),
                1,
                "node",
                List.of("127.0.0.1"),
                port.address().getPort(),
                dataPort,
                "",
                "",
                transports);
        RingNode node = FixedBlobs.start(port, self, TestConfig.ring("test", seeds), Map.of());
        open.add(node);
        return new Joined(node, port.address());
    }

    protected WillingHelper helper() throws IOException {
        WillingHelper helper = new WillingHelper(directory.resolve("h"));
        open.add(helper);
        return helper;
    }

    protected void serve() throws IOException {
        helper();
        Exports started = Exports.start(
                directory.resolve("h"),
                new NvmeofEndpoint(NvmeofEndpoint.Fabric.TCP, InetAddress.ofLiteral("127.0.0.1"), 4420),
                blobs,
                sessions,
                directory.resolve("exports"),
                64 << 20,
                System::nanoTime,
                Timeouts.STANDARD);
        open.add(started);
        shows(Optional.of(started));
    }

    /** By what the members that join from here on show blobs. */
    protected void shows(Optional<Exports> by) {
        exports = by;
    }
}
