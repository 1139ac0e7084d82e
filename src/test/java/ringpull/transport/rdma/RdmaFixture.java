package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.AddressRange;
import ringpull.transport.Await;
import ringpull.transport.TestBlobs;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.transport.session.HolderSessions;
import ringpull.transport.session.Sessions;
import ringpull.transport.session.TestAdmission;

/** A holder on one address of the device, and readers on another. */
final class RdmaFixture {
    static final int SIZE = (6 << 20) + 77;
    static final RdmaTimes LONG_TIMEOUTS = new RdmaTimes(
            Duration.ofSeconds(10),
            Duration.ofSeconds(20),
            Duration.ofSeconds(40),
            Duration.ofSeconds(60),
            Duration.ofSeconds(60),
            Duration.ZERO);

    /** As patient, but for these. */
    static RdmaTimes times(Duration connect, Duration stall, Duration spin) {
        return new RdmaTimes(
                connect, LONG_TIMEOUTS.operation(), stall, LONG_TIMEOUTS.lease(), LONG_TIMEOUTS.idle(), spin);
    }

    final Sessions sessions = new Sessions(System::nanoTime);
    final AtomicLong fetched = new AtomicLong();
    final TestBlobs blobs;
    final FaultySource source;
    final byte[] blob;
    final Digest digest;
    final RdmaServer server;

    private final Deque<RdmaTransport> readers = new ArrayDeque<>();

    RdmaFixture(Path folder, RdmaTimes times, int windows) throws IOException {
        blobs = new TestBlobs(folder);
        source = new FaultySource(blobs);
        blob = blobs.add(SIZE, 1);
        digest = Digest.of(blob);
        server = new RdmaServer(source, sessions, windows, (rail, bytes) -> {}, times);
        server.listen(new InetSocketAddress(Fabric.host(1), 0), 0);
    }

    InetSocketAddress holder() {
        return server.addresses().getFirst();
    }

    RdmaTransport reader(RdmaTimes times) throws IOException {
        return reader(times, new TestAdmission(at -> sessions.make("reader").at(List.of(at))));
    }

    RdmaTransport reader(RdmaTimes times, TestAdmission admission) throws IOException {
        RdmaTransport reader = new RdmaTransport(
                8, new HolderSessions(admission, System::nanoTime), (rail, bytes) -> fetched.addAndGet(bytes), times);
        readers.add(reader);
        reader.addRail(new AddressRange(Fabric.host(2), 24), 0, 0);
        return reader;
    }

    byte[] read(Transport reader) throws TransferException, InterruptedException {
        return read(reader, holder());
    }

    byte[] read(Transport reader, InetSocketAddress from) throws TransferException, InterruptedException {
        TestBlobs.MemorySink received = new TestBlobs.MemorySink(0, SIZE);
        reader.read(from, digest, new ByteRange(0, SIZE), received);
        return received.bytes();
    }

    /** Ends all, and waits until nothing is left. */
    void close() throws InterruptedException {
        source.heal();
        readers.forEach(RdmaTransport::close);
        Await.until("every connection gone", () -> server.connections() == 0);
        server.close();
        Await.until("every file closed", () -> blobs.stillOpen().isEmpty());
    }
}
