package ringpull.fetch.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.StreamLimit;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;
import ringpull.fetch.TestHolders;
import ringpull.fetch.TestSwarmClient;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.memory.MemoryTransport;

class OriginProbeTest {
    private static final Digest DIGEST = Digest.of(new byte[1]);
    private static final ByteRange FIRST_BYTE = new ByteRange(0, 1);

    private final List<ByteRange> requests = new CopyOnWriteArrayList<>();
    private boolean ignoresRanges;
    private boolean refuses;

    private record Zeros(long sizeBytes, String mediaType, boolean authentic, String endpoint, boolean goOn)
            implements OriginStream {
        @Override
        public int read(ByteBuffer into) {
            into.put((byte) 0);
            return 1;
        }

        @Override
        public void close() {}
    }

    private final class Server implements Origin {
        @Override
        public TagAnswer resolve(Source source, String tag) {
            throw new AssertionError("a probe reads only ranges");
        }

        @Override
        public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes) {
            throw new AssertionError("a probe reads only ranges");
        }

        @Override
        public OriginStream openRun(Source source, Digest digest, ByteRange run) throws OriginException {
            requests.add(run);
            if (refuses) {
                throw new OriginException.Unreachable("overloaded");
            }
            return new Zeros(1_000, "a/layer", true, "https://registry.test", ignoresRanges);
        }

        @Override
        public StreamLimit.Share streams() {
            return new StreamLimit(64, System::nanoTime).share();
        }

        @Override
        public void close() {}
    }

    private double measure() throws Exception {
        try (MemoryBlobStore store = MemoryBlobStore.create();
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            SwarmEngine engine = new SwarmEngine(
                    new TestSwarmClient(new SilentHome(), false),
                    new SwarmPulls(store),
                    new TestHolders(),
                    new Server(),
                    new MemoryTransport(),
                    RateLimiter.NONE,
                    Reputation.inMemory(InstantSource.system()),
                    threads,
                    Timeouts.STRETCHED.with(Wait.SLOW_ORIGIN_PROBE, Duration.ofMinutes(1)));
            BlobTrace trace =
                    new BlobTrace(DIGEST, new Journal(InstantSource.system()), new Meters(new SimpleMeterRegistry()));
            return OriginProbe.measure(
                            engine,
                            new Repository("registry.test", "app"),
                            trace,
                            new SwarmEffect.ProbeOrigin(DIGEST, 30, 3))
                    .bytesPerSecond();
        }
    }

    @Test
    void streamsReadDifferentRanges() throws Exception {
        assertThat(measure()).isPositive();
        assertThat(requests)
                .containsExactlyInAnyOrder(
                        FIRST_BYTE, new ByteRange(0, 10), new ByteRange(10, 10), new ByteRange(20, 10));
    }

    @Test
    void originThatIgnoresRangesIsMeasuredWithOneStream() throws Exception {
        ignoresRanges = true;

        assertThat(measure()).isPositive();
        assertThat(requests).containsExactly(FIRST_BYTE, new ByteRange(0, 30));
    }

    @Test
    void originThatRefusesGetsOneRequest() throws Exception {
        refuses = true;

        assertThat(measure()).isZero();
        assertThat(requests).containsExactly(FIRST_BYTE);
    }
}
