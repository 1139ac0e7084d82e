package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.transport.Await;

/** The life of a small ring: members join, share blobs, die and return, and the registry comes and goes. */
class LocalRingTest {
    @TempDir
    Path temp;

    @Test
    void aDeadMemberHoldsNothingUntilItReturnsWithItsBlobs() throws Exception {
        try (LocalRing ring = LocalRing.secure(temp)) {
            List<LocalNode> nodes = ring.grow(3);
            LocalNode holder = nodes.getLast();
            LocalNode reader = nodes.getFirst();
            KnownBlob blob = KnownBlob.random(0, 3 * MIB + 1);
            holder.add(blob);
            ring.awaitHolder(holder, blob);

            holder.kill();
            ring.awaitSettled();

            assertThat(reader.view().member(holder.name()).orElseThrow().getState())
                    .isEqualTo("dead");
            assertThat(reader.view().holders(blob.digest())).isEmpty();

            LocalNode again = ring.join(holder.config());
            ring.awaitHolder(again, blob);

            reader.pull(blob);
            assertThat(reader.fromPeers()).isEqualTo(blob.sizeBytes());
            assertThat(reader.trace(blob.digest())).isNotEmpty();
            again.awaitIdle();
            assertThat(again.toPeers()).isGreaterThanOrEqualTo(blob.sizeBytes());
        }
    }

    @Test
    void aDownloadOutlivesARestartOfTheRegistry() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode node = ring.grow(2).getFirst();
            KnownBlob blob = ring.blob(6 * MIB);
            Valve valve = ring.registry().valve();
            valve.holdAfter(3 * MIB);
            Future<KnownBlob> pull = ring.inBackground(() -> node.pullDespiteRefusals(blob));
            Await.until("a part of the blob", () -> node.fromOrigin() >= 2 * MIB);

            ring.registry().stop();
            assertThat(valve.sentBytes()).isLessThanOrEqualTo(3 * MIB);
            ring.registry().restart();
            valve.open();
            valve.limit(32 * MIB);

            LocalRing.outcomeOf(pull);
            assertThat(ring.registry().requests(blob.digest())).hasSizeGreaterThan(1);
        }
    }

    @Test
    void aRefusalFailsAPull() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode node = ring.grow(1).getFirst();
            KnownBlob missing = KnownBlob.random(0, 100);

            assertThatThrownBy(() -> node.pull(missing)).isInstanceOf(AssertionError.class);
            assertThat(ring.registry().requests(missing.digest())).hasSize(1);
        }
    }

    @Test
    void aDownloadIsATaskUntilItIsStoredAlsoWithoutAClient() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            LocalNode node = ring.grow(1).getFirst();
            KnownBlob blob = ring.blob(3 * MIB);
            ring.registry().valve().holdAnswers();
            Future<?> client = ring.inBackground(() -> node.get(blob));
            Await.until("a response and a download", () -> node.metric("ringpull_tasks_running", Map.of()) == 2);
            client.cancel(true);
            Await.until("only the download", () -> node.metric("ringpull_tasks_running", Map.of()) == 1);

            ring.registry().valve().open();
            node.awaitIdle();

            assertThat(node.storedFile(blob.digest())).hasBinaryContent(blob.bytes());
        }
    }
}
