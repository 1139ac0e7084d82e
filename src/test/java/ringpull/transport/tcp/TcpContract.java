package ringpull.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.tls.PeerTls;
import ringpull.transport.Await;
import ringpull.transport.ChunkSource;
import ringpull.transport.Relay;
import ringpull.transport.TestBlobs;
import ringpull.transport.Transport;
import ringpull.transport.TransportContract;
import ringpull.transport.session.Admission;
import ringpull.transport.session.HolderSessions;

/** The contract over real sockets, with a relay in between that can fail. */
abstract class TcpContract extends TransportContract {
    /** TLS and headers add to what passes for a byte of the blob, and the reader gathers; never as much as this. */
    private static final long OVERHEAD_BYTES = (64 << 10) + RangeRequest.GATHER_BYTES;

    protected final AtomicLong servedBytes = new AtomicLong();

    @Nullable
    protected ChunkServer server;

    @Nullable
    protected Relay relay;

    protected abstract Config.Io io();

    protected Optional<PeerTls> tls() throws IOException {
        return Optional.empty();
    }

    protected ChunkServer bind(ChunkSource source) throws IOException {
        return TestServers.bind(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                source,
                tls(),
                io(),
                servedBytes::addAndGet);
    }

    @Override
    protected InetSocketAddress serve(ChunkSource source) throws IOException {
        ChunkServer bound = bind(source);
        server = bound;
        Relay between = Relay.open(bound.address());
        relay = between;
        return between.address();
    }

    @Override
    protected Transport transport() throws IOException {
        return new TcpTransport(
                tls(),
                io(),
                new HolderSessions(Admission.NONE, System::nanoTime),
                System::nanoTime,
                Timeouts.STRETCHED,
                new TcpTransport.Limits(
                        ConnectionPool.PER_HOLDER_MAX, ConnectionPool.TOTAL_MAX, Duration.ofSeconds(30), 0));
    }

    @Override
    protected InetSocketAddress nobody() throws IOException {
        try (ServerSocket gone = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return (InetSocketAddress) gone.getLocalSocketAddress();
        }
    }

    @Override
    protected void breakAfter(long bytes) {
        relay().breakAfter(bytes + OVERHEAD_BYTES);
    }

    @Override
    protected void holdAfter(long bytes) {
        relay().holdAfter(bytes + OVERHEAD_BYTES);
    }

    protected final Relay relay() {
        Relay between = relay;
        if (between == null) {
            throw new IllegalStateException("not served yet");
        }
        return between;
    }

    protected final ChunkServer server() {
        ChunkServer bound = server;
        if (bound == null) {
            throw new IllegalStateException("not served yet");
        }
        return bound;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void onlyWhatIsAtHandIsOpenedWithoutAThreadForTheDisk(boolean atHand) throws Exception {
        List<String> openers = new CopyOnWriteArrayList<>();
        ChunkSource source = new ChunkSource() {
            @Override
            public Optional<BlobFile> open(Digest wanted) throws IOException {
                openers.add(Thread.currentThread().getName());
                return blobs.open(wanted);
            }

            @Override
            public boolean isNonBlocking(Digest wanted, ByteRange range) {
                return atHand;
            }
        };
        TestBlobs.MemorySink received = new TestBlobs.MemorySink(0, blob.length);

        try (ChunkServer other = bind(source)) {
            transport.read(other.address(), digest, new ByteRange(0, blob.length), received);
            Await.until("the file closed", () -> blobs.stillOpen().isEmpty());
        }

        assertThat(Digest.of(received.bytes())).isEqualTo(digest);
        assertThat(openers).isNotEmpty().allMatch(name -> name.startsWith("serve-disk-") != atHand);
    }

    @AfterEach
    void stop() throws InterruptedException {
        transport.close();
        relay().close();
        Await.until(
                () -> "every connection gone; left are those " + server().connections(),
                () -> server().connections().count() == 0);
        Await.until(
                "every buffer back",
                () -> server().budget().free()
                        == ChunkServer.Limits.of(Timeouts.STRETCHED).buffers());
        server().close();
    }
}
