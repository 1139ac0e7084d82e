package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import ringpull.EndToEnd;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeProcess;
import ringpull.transport.rdma.Fabric;

/** Pulls over RDMA, and a holder that dies in one. */
@EnabledIfEnvironmentVariable(named = Fabric.VARIABLE, matches = ".+", disabledReason = "there is no RDMA device here")
@EndToEnd
class RdmaPullTest extends RdmaRing {
    @Test
    void pullsFromOneHolderAndFromTwoComeEntirelyOverRdma() throws Exception {
        byte[] blob = ring.blob(2, (24 << 20) + 1);
        NodeProcess first = node(1);
        NodeProcess second = node(2);
        NodeProcess third = node(3);
        assertThat(ring.pull(first, blob, true)).isEqualTo(blob);
        Cluster.awaitHolder(second, "n1", Digest.of(blob));
        ring.registry.clear();
        connect(second, first);
        connect(third, first);
        connect(third, second);
        assertThat(pullWithoutTcp(second, blob)).isEqualTo(blob.length);
        assertThat(fallbacks(second)).isZero();
        Cluster.awaitHolder(third, "n1", Digest.of(blob));
        Cluster.awaitHolder(third, "n2", Digest.of(blob));
        NodeProcess.Condition counted =
                () -> servedOverRdma(first) + servedOverRdma(second) >= overRdma(second) + overRdma(third);
        first.await("the holders' parts to be counted", Cluster.CEILING, counted);
        double byFirst = servedOverRdma(first);
        double bySecond = servedOverRdma(second);

        // A holder that is slow to answer loses its reads to the other one, so a single pull may not use both.
        for (int pulls = 1; servedOverRdma(first) == byFirst || servedOverRdma(second) == bySecond; pulls++) {
            assertThat(pulls).as("pulls until both holders have served").isLessThanOrEqualTo(5);
            if (pulls > 1) {
                Cluster.ringpull(third, "rm", Digest.of(blob).toString());
            }

            // The chunks that a slow holder has in flight arrive twice.
            assertThat(pullWithoutTcp(third, blob)).isBetween((long) blob.length, 2L * blob.length);

            first.await("the holders' parts to be counted", Cluster.CEILING, counted);
        }
    }

    /** Returns the bytes that arrived over RDMA. */
    private long pullWithoutTcp(NodeProcess reader, byte[] blob) throws IOException, InterruptedException {
        long rdma = overRdma(reader);
        long tcp = overTcp(reader);
        assertThat(ring.pull(reader, blob, false)).isEqualTo(blob);
        awaitCounted(reader, rdma + tcp + blob.length);
        assertThat(overTcp(reader)).isEqualTo(tcp);
        return overRdma(reader) - rdma;
    }

    @Test
    void holderWithAnUploadLimitServesOnlyOverTcp() throws Exception {
        byte[] blob = ring.blob(3, 4 << 20);
        NodeProcess first = node(1);
        NodeProcess second = node(2);
        connect(second, first);
        long before = overRdma(second);
        Files.writeString(
                first.config().directory().resolve("ringpull.toml"),
                first.config().more("[limits]\nupload = '100 MiB'").toml());
        Cluster.ringpull(first, "reload");
        assertThat(ring.pull(first, blob, true)).isEqualTo(blob);
        Cluster.awaitHolder(second, "n1", Digest.of(blob));

        assertThat(ring.pull(second, blob, false)).isEqualTo(blob);

        assertThat(overRdma(second)).isEqualTo(before);
        Cluster.awaitIdle(second);
        assertThat(second.metric("ringpull_problems", Map.of("kind", "transport")))
                .isZero();
    }

    private static double servedOverRdma(NodeProcess holder) throws IOException, InterruptedException {
        return holder.metric("ringpull_transport_served_bytes_total", Map.of("transport", "rdma"));
    }

    /** The holder dies while its memory is being read; the rest comes from the origin. */
    @Test
    void aHolderThatIsKilledCostsNothingButTime() throws Exception {
        maxWait = "15 s"; // a guest on a busy machine stalls for seconds
        byte[] blob = ring.blob(5, 24 << 20);
        NodeProcess first = node(1);
        NodeProcess second = node(2);
        assertThat(ring.pull(first, blob, true)).isEqualTo(blob);
        Cluster.awaitHolder(second, "n1", Digest.of(blob));
        connect(second, first);
        long before = overRdma(second);

        CompletableFuture<byte[]> pulled = ring.pulling(second, blob);
        second.await("the first bytes", Cluster.CEILING, () -> overRdma(second) > before);
        ProcessHandle.of(first.pid()).ifPresent(ProcessHandle::destroyForcibly);

        assertThat(pulled.get(Cluster.CEILING.toSeconds(), TimeUnit.SECONDS)).isEqualTo(blob);
        assertThat(overRdma(second) - before).isBetween(1L, (long) blob.length);
    }
}
