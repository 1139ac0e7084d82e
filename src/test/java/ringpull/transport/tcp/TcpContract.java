package ringpull.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.tls.PeerTls;
import ringpull.transport.Await;
import ringpull.transport.ChunkSource;
import ringpull.transport.ReadSink;
import ringpull.transport.ReadSink.Priority;
import ringpull.transport.Relay;
import ringpull.transport.TestBlobs;
import ringpull.transport.TransferException;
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

    private record Prioritized(ReadSink sink, Priority priority) implements ReadSink {
        @Override
        public void write(long offset, ByteBuffer bytes) throws IOException {
            sink.write(offset, bytes);
        }
    }

    @Test
    void aSmallBlobDoesNotQueueBehindLargeReads() throws Exception {
        AtomicLong held = new AtomicLong();
        ChunkSource source = new ChunkSource() {
            @Override
            public Optional<BlobFile> open(Digest wanted) throws IOException {
                return blobs.open(wanted);
            }

            @Override
            public CompletableFuture<Optional<Serving>> serve(Digest wanted, ByteRange range, SocketAddress reader) {
                if (range.length() < blob.length) {
                    return ChunkSource.super.serve(wanted, range, reader);
                }
                held.incrementAndGet();
                return new CompletableFuture<>();
            }
        };
        TestBlobs.MemorySink received = new TestBlobs.MemorySink(0, 1_000);
        try (ChunkServer other = bind(source);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                for (int i = 0; i < ConnectionPool.PER_HOLDER_MAX + 2; i++) {
                    var _ = threads.submit(() -> {
                        transport.read(other.address(), digest, new ByteRange(0, blob.length), (_, _) -> {});
                        return null;
                    });
                }
                Await.until("all connections to be in use", () -> held.get() == ConnectionPool.PER_HOLDER_MAX);

                transport.read(
                        other.address(), digest, new ByteRange(0, 1_000), new Prioritized(received, Priority.HIGH));

                assertThat(received.bytes()).isEqualTo(Arrays.copyOf(blob, 1_000));
                assertThat(held).hasValue(ConnectionPool.PER_HOLDER_MAX);
            } finally {
                threads.shutdownNow();
            }
        }
    }

    /** Other reads of the same size mark the time in which the paused one would have ended. */
    @Test
    void aPausedConnectionStopsWithinABodyAndContinuesLater() throws Exception {
        byte[] large = blobs.add(24 << 20, 3);
        ByteRange all = new ByteRange(0, large.length);
        TestBlobs.MemorySink received = new TestBlobs.MemorySink(0, large.length);
        ConnectionPool pool = ((TcpTransport) transport).pool();
        TcpConnection connection = pool.take(holder).connection();
        AtomicBoolean hasResumed = new AtomicBoolean();
        RangeRequest request = new RangeRequest(
                Digest.of(large),
                all,
                (offset, bytes) -> {
                    if (offset == 0) {
                        connection.gate().setPaused(true);
                    } else if (hasResumed.get() && offset > large.length / 2) {
                        connection.gate().setPaused(true); // the shortest possible pauses
                        connection.gate().setPaused(false);
                    }
                    received.write(offset, bytes);
                },
                () -> {});
        Future<Optional<TransferException>> paused = Tasks.start("paused", () -> connection.run(request));
        Await.until("the first bytes", () -> request.rest().offset() > 0);

        for (int i = 0; i < 2; i++) {
            transport.read(holder, request.blob(), all, (_, bytes) -> bytes.position(bytes.limit()));
        }
        assertThat(request.rest().length()).isPositive();

        hasResumed.set(true);
        connection.gate().setPaused(false);
        assertThat(paused.get()).isEmpty();
        assertThat(Digest.of(received.bytes())).isEqualTo(request.blob());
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
