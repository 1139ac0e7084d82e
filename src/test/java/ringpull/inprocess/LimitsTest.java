package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.transport.Await;

/** No transfer is faster than {@code [limits]} allows. A slow machine cannot make these tests fail. */
@Slow
class LimitsTest extends LocalRingFixture {
    private static final long LIMIT = 8L * MIB;

    /** What may pass beyond the limit: the unused allowance of a moment before, and the run of chunks in progress. */
    private static final long BEYOND = LIMIT / 2 + 8L * MIB;

    /** So much that a transfer without a limit would have to take two seconds to stay unnoticed. */
    private static final long WATCHED_BYTES = BEYOND + 2 * LIMIT;

    private LocalNode limited(String key) throws IOException, InterruptedException {
        return ring.join(ring.config(key).more("[limits]\n" + key + " = '8 MiB'"));
    }

    @Test
    void noLimitIsExceeded() throws Exception {
        KnownBlob fromRegistry = ring.blob((int) WATCHED_BYTES);
        KnownBlob held = ring.blob((int) WATCHED_BYTES);
        KnownBlob served = ring.blob((int) WATCHED_BYTES / 2);
        List<LocalNode> others = ring.grow(2);
        LocalNode origin = limited("origin");
        LocalNode download = limited("download");
        LocalNode upload = limited("upload");
        for (LocalNode holder : others) {
            holder.pull(held);
            ring.awaitHolder(holder, held);
        }
        upload.pull(served);
        ring.awaitHolder(upload, served);
        KnownBlob alsoServed = ring.blob((int) WATCHED_BYTES / 2);
        upload.pull(alsoServed);
        ring.awaitHolder(upload, alsoServed);

        LocalRing.outcomesOf(List.of(
                watch(origin, LocalNode::fromOrigin, () -> origin.pull(fromRegistry)),
                watch(download, LocalNode::fromPeers, () -> download.pull(held)),
                watch(
                        upload,
                        LocalNode::toPeers,
                        () -> ring.atOnce(
                                others, node -> node.pull(node == others.getFirst() ? served : alsoServed)))));
    }

    /** Compares a node's counter with the limit for as long as the transfer runs. */
    private Future<Long> watch(LocalNode node, LocalRing.Task<Long> counter, Callable<?> transfer) {
        return ring.inBackground(() -> {
            long start = System.nanoTime();
            Future<?> running = ring.inBackground(transfer);
            Await.until("all bytes of " + node, () -> {
                long bytes = counter.on(node);
                double seconds = (System.nanoTime() - start) / 1e9;
                assertThat((double) bytes)
                        .as("bytes of %s in %.2f s", node, seconds)
                        .isLessThanOrEqualTo(LIMIT * seconds + BEYOND);
                return bytes >= WATCHED_BYTES;
            });
            LocalRing.outcomeOf(running);
            return counter.on(node);
        });
    }
}
