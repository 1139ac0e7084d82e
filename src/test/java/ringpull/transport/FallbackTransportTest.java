package ringpull.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.transport.memory.MemoryTransport;

class FallbackTransportTest {
    private static final InetSocketAddress HOLDER = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
    private static final int SIZE = 3 << 20;

    @TempDir
    Path folder;

    private final MemoryTransport better = new MemoryTransport();
    private final MemoryTransport always = new MemoryTransport();
    private final Map<Transport, Long> brought = new HashMap<>();
    private final List<String> fallbacks = new ArrayList<>();
    private byte[] blob;
    private Digest digest;
    private boolean fits = true;
    private FallbackTransport transport;

    @BeforeEach
    void serve() throws IOException {
        TestBlobs blobs = new TestBlobs(folder);
        blob = blobs.add(SIZE, 1);
        digest = Digest.of(blob);
        better.serve(HOLDER, blobs);
        always.serve(HOLDER, blobs);
        transport = new FallbackTransport(
                List.of(new FallbackTransport.Preferred(new Named(better, "better"), (holder, asked, range) -> fits)),
                new Named(always, "always"),
                (name, bytes) -> brought.merge(name.equals("better") ? better : always, bytes, Long::sum),
                (from, to) -> fallbacks.add(from + " to " + to));
    }

    private byte[] read() throws TransferException, InterruptedException {
        TestBlobs.MemorySink received = new TestBlobs.MemorySink(0, SIZE);
        transport.read(HOLDER, digest, new ByteRange(0, SIZE), received);
        return received.bytes();
    }

    @Test
    void theBetterOneBringsAllIfItCan() throws Exception {
        assertThat(read()).isEqualTo(blob);
        assertThat(brought).isEqualTo(Map.of(better, (long) SIZE));
    }

    @Test
    void whatItLeavesTheOtherBringsInOrder() throws Exception {
        better.fault(HOLDER, new MemoryTransport.Fault.BreakAfter(1 << 20));

        assertThat(read()).isEqualTo(blob);
        assertThat(brought).isEqualTo(Map.of(better, 1L << 20, always, 2L << 20));
        assertThat(fallbacks).containsExactly("better to always");
    }

    @Test
    void whereItDoesNotFitItIsNotAsked() throws Exception {
        fits = false;

        assertThat(read()).isEqualTo(blob);
        assertThat(brought).isEqualTo(Map.of(always, (long) SIZE));
    }

    @Test
    void theLastOnesFailureIsTheReads() {
        better.fault(HOLDER, new MemoryTransport.Fault.Refuse());
        always.fault(HOLDER, new MemoryTransport.Fault.BreakAfter(1 << 20));

        assertThatThrownBy(this::read).isInstanceOf(TransferException.Unreachable.class);
        assertThat(brought).containsEntry(always, 1L << 20);
    }

    @Test
    void sinkFailureIsNotRetried() {
        assertThatThrownBy(() -> transport.read(HOLDER, digest, new ByteRange(0, SIZE), (offset, bytes) -> {
                    throw new IOException("full");
                }))
                .isInstanceOf(TransferException.SinkFailed.class);
        assertThat(brought).doesNotContainKey(always);
    }

    private void prefer(FallbackTransport.Preferred preferred) {
        transport = new FallbackTransport(List.of(preferred), always, (_, _) -> {}, (from, _) -> fallbacks.add(from));
    }

    @Test
    void finalRefusalIsPassedOnButAFailureIsNot() throws Exception {
        better.serve(HOLDER, _ -> Optional.empty());
        assertThat(read()).isEqualTo(blob);
        fallbacks.clear();
        prefer(new FallbackTransport.Preferred(better, (_, _, _) -> true, true));

        assertThatThrownBy(this::read).isInstanceOf(TransferException.NotHeld.class);
        assertThat(fallbacks).isEmpty();
        better.fault(HOLDER, new MemoryTransport.Fault.Refuse());
        assertThat(read()).isEqualTo(blob);
    }

    @Test
    void exceptedHolderIsNotAsked() throws Exception {
        better.fault(HOLDER, new MemoryTransport.Fault.Refuse());
        prefer(new FallbackTransport.Preferred(better, (_, _, _) -> true).except(HOLDER::equals));

        assertThat(read()).isEqualTo(blob);
        assertThat(fallbacks).isEmpty();
    }

    private record Named(MemoryTransport transport, String name) implements Transport {
        @Override
        public void read(InetSocketAddress holder, Digest asked, ByteRange range, ReadSink sink)
                throws TransferException, InterruptedException {
            transport.read(holder, asked, range, sink);
        }

        @Override
        public void close() {
            transport.close();
        }
    }
}
