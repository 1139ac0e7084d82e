package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;

/** Several nodes pull a blob that one node already has. That node's upload is limited, so that the pulls overlap. */
@Slow
class WarmNodeTest {
    private static final int PULLERS = 5;
    private static final int BYTES = 24 * LocalRing.MIB + 17;
    private static final String LIMIT = "[limits]\nupload = '12 MiB'";

    @TempDir
    Path temp;

    private static double copies(long bytes) {
        return (double) bytes / BYTES;
    }

    @Test
    void aboutOneCopyLeavesTheNodeAndNoneTheRegistry() throws Exception {
        try (LocalRing ring = LocalRing.secure(temp)) {
            List<LocalNode> pullers = ring.grow(PULLERS);
            LocalNode warm = ring.join(ring.config("warm").more(LIMIT));
            KnownBlob blob = ring.blob(BYTES);
            warm.pull(blob);
            ring.awaitHolder(warm, blob);
            long before = ring.registry().valve().sentBytes();

            ring.atOnce(pullers, node -> node.pull(blob));

            warm.awaitIdle();
            assertThat(copies(warm.toPeers())).as(() -> ring.traces(blob)).isLessThan(1.3);
            assertThat(copies(ring.registry().valve().sentBytes() - before))
                    .as(() -> ring.traces(blob))
                    .isLessThan(0.01);
        }
    }

    @Test
    @LongRun
    void anAddedFileSpreadsInTheSameWay() throws Exception {
        try (LocalRing ring = LocalRing.withSecret(temp)) {
            List<LocalNode> pullers = ring.grow(PULLERS);
            LocalNode warm = ring.join(ring.config("warm").more(LIMIT));
            KnownBlob blob = KnownBlob.random(0, BYTES);
            warm.add(blob);
            ring.awaitHolder(warm, blob);

            ring.atOnce(pullers, node -> node.ringpull("pull", blob.digest().toString()));

            warm.awaitIdle();
            assertThat(copies(warm.toPeers())).as(() -> ring.traces(blob)).isLessThan(1.3);
            for (LocalNode node : pullers) {
                assertThat(node.storedFile(blob.digest())).hasBinaryContent(blob.bytes());
            }
        }
    }

    @Test
    void whenTheNodeDiesTheRestLeavesTheRegistryOnce() throws Exception {
        try (LocalRing ring = LocalRing.secure(temp)) {
            ring.useTimeouts(Timeouts.QUICK_RING);
            List<LocalNode> pullers = ring.grow(PULLERS);
            LocalNode warm = ring.join(ring.config("warm").more("[limits]\nupload = '4 MiB'"));
            KnownBlob blob = ring.blob(BYTES);
            warm.pull(blob);
            ring.awaitHolder(warm, blob);
            long before = ring.registry().valve().sentBytes();

            List<Future<KnownBlob>> pulls = ring.begin(pullers, node -> node.pull(blob));
            Await.until("half of the blob to be sent", () -> copies(warm.toPeers()) >= 0.5);
            warm.kill();
            LocalRing.outcomesOf(pulls);

            double copies = copies(ring.registry().valve().sentBytes() - before);
            assertThat(copies).as(() -> copies + ring.traces(blob)).isBetween(0.01, 0.85);
        }
    }
}
