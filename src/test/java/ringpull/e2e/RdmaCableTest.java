package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import ringpull.EndToEnd;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeProcess;
import ringpull.transport.rdma.Fabric;

/** A fabric that swallows everything for a while. The device must be soft iWARP's. */
@EnabledIfEnvironmentVariable(named = Fabric.VARIABLE, matches = ".+", disabledReason = "there is no RDMA device here")
@EndToEnd
class RdmaCableTest extends RdmaRing {
    @Test
    void tcpTakesOverWhenTheCableIsPulledAndRdmaComesBack() throws Exception {
        maxWait = "15 s"; // a guest on a busy machine stalls for seconds
        byte[] blob = ring.blob(2, (24 << 20) + 5);
        NodeProcess first = node(1);
        NodeProcess second = node(2);
        assertThat(ring.pull(first, blob, true)).isEqualTo(blob);
        Cluster.awaitHolder(second, "n1", Digest.of(blob));
        ring.registry.clear();
        connect(second, first);
        long before = overRdma(second) + overTcp(second);

        cable(false);

        assertThat(ring.pull(second, blob, false)).isEqualTo(blob);
        awaitCounted(second, before + blob.length);
        assertThat(overTcp(second)).isPositive();
        // Only the reads that began before the timeout try RDMA.
        assertThat(fallbacks(second)).isBetween(1L, 3L);
        assertThat(overRdma(second) + overTcp(second)).isEqualTo(before + blob.length);

        cable(true);
        connect(second, first);
    }
}
