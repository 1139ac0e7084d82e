package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.core.blob.ByteRange;
import ringpull.demo.LocalServer;

/** One node downloads a blob from a registry that limits each connection. */
@Slow
class OriginStreamsTest {
    private final KnownBlob blob = KnownBlob.random(1, 64 * MIB);

    @TempDir
    Path directory;

    /** Sends slowly until it has a certain number of streams, and then as fast as it can. */
    private final class SlowRegistry implements AutoCloseable {
        private static final int PIECE_BYTES = 64 << 10;

        final AtomicInteger openMost = new AtomicInteger();
        /** The statuses of the next range requests. With 200, the whole blob is sent. */
        final Queue<Integer> faults = new ConcurrentLinkedQueue<>();

        private final AtomicInteger open = new AtomicInteger();
        private final CountDownLatch hasEnough = new CountDownLatch(1);
        private final int enough;
        private final LocalServer server;

        SlowRegistry(int enough) {
            this.enough = enough;
            server = LocalServer.start(blob.path(LocalRing.REPOSITORY), this::serve);
        }

        URI url() {
            return server.url();
        }

        private void serve(HttpExchange exchange) throws IOException, InterruptedException {
            String range = LocalServer.range(exchange);
            Integer fault = range.isEmpty() ? null : faults.poll();
            if (fault != null) {
                hasEnough.countDown();
                if (fault != 200) {
                    exchange.sendResponseHeaders(fault, -1);
                    return;
                }
            }
            boolean isPart = !range.isEmpty() && fault == null;
            exchange.getResponseHeaders().set("Accept-Ranges", "bytes");
            ByteRange part = LocalServer.beginDownload(exchange, isPart ? range : "", blob.sizeBytes());
            if (part.length() == 0) {
                return;
            }
            int last = (int) part.end() - 1;
            if (isPart) {
                sendCounted(exchange, (int) part.offset(), last);
            } else {
                send(exchange, 0, last);
            }
            // The node may send its next request as soon as it has the last byte.
            exchange.getResponseBody().write(blob.bytes(), last, 1);
        }

        private void sendCounted(HttpExchange exchange, int first, int end) throws IOException, InterruptedException {
            try {
                if (openMost.accumulateAndGet(open.incrementAndGet(), Math::max) >= enough) {
                    hasEnough.countDown();
                }
                send(exchange, first, end);
            } finally {
                open.decrementAndGet();
            }
        }

        private void send(HttpExchange exchange, int first, int end) throws IOException, InterruptedException {
            for (int at = first; at < end; at += PIECE_BYTES) {
                var _ = hasEnough.await(40, TimeUnit.MILLISECONDS);
                exchange.getResponseBody().write(blob.bytes(), at, Math.min(PIECE_BYTES, end - at));
            }
        }

        @Override
        public void close() {
            hasEnough.countDown();
            server.close();
        }
    }

    /** A node starts with one stream if it is alone or the only one of its rack, and otherwise with four. */
    @ParameterizedTest
    @CsvSource({"1, '', 2", "1, r1, 2", "2, '', 5"})
    void aNodeAddsStreamsAndReadsTheBlobOnce(int nodes, String rack, int streams) throws Exception {
        try (LocalRing ring = LocalRing.plain(directory);
                SlowRegistry registry = new SlowRegistry(streams)) {
            ring.grow(nodes - 1);
            LocalNode node = ring.join(ring.config("puller", registry.url()).rack(rack));

            node.pull(blob);

            assertThat(registry.openMost.get()).as(ring.traces(blob)).isGreaterThanOrEqualTo(streams);
            assertThat(node.fromOrigin()).isBetween(64L * MIB, 68L * MIB);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {200, 429, 503})
    void aLoneNodeCompletesTheBlobIfItsFurtherRequestsFail(int status) throws Exception {
        try (LocalRing ring = LocalRing.plain(directory);
                SlowRegistry registry = new SlowRegistry(2)) {
            registry.faults.addAll(List.of(status, status));
            LocalNode node = ring.join(ring.config("puller", registry.url()));

            node.pull(blob);

            assertThat(registry.faults).hasSizeLessThan(2);
            assertThat(node.fromOrigin()).isBetween(64L * MIB, 68L * MIB);
        }
    }

    @Test
    void theConfiguredLimitAppliesFromTheStart() throws Exception {
        try (LocalRing ring = LocalRing.plain(directory);
                SlowRegistry registry = new SlowRegistry(2)) {
            ring.grow(1);
            LocalNode node = ring.join(ring.config("puller", registry.url()).more("[limits]\norigin_streams = 2"));

            node.pull(blob);

            assertThat(registry.openMost).hasValue(2);
        }
    }
}
