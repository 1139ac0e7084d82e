package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.transport.rdma.Fabric;

/** Daemons with an RDMA device, whose data and control ports are on loopback: what the device's link carries is RDMA alone. */
abstract class RdmaRing {
    private static final String RECEIVED = "ringpull_transport_received_bytes_total";

    @TempDir
    Path directory;

    private final List<NodeProcess> nodes = new ArrayList<>();
    BlobRing ring;

    /** A guest on a busy machine stalls for seconds. */
    String maxWait = "30 s";

    @BeforeEach
    void start() throws Exception {
        ring = new BlobRing(directory);
    }

    @AfterEach
    void stop() throws Exception {
        nodes.forEach(NodeProcess::close);
        ring.close();
        cable(true);
    }

    NodeProcess node(int number) throws Exception {
        String name = "n" + number;
        NodeConfig config = ring.config(name)
                .quota("90 %")
                .peer(
                        "address = \"127.0.0.1\"",
                        "data = \"plain\"",
                        "rdma = [\"" + Fabric.host(number).getHostAddress() + "\"]",
                        "rdma_port = 0",
                        "rdma_patience = \"" + maxWait + "\"",
                        "rdma_memory = \"64 MiB\"");
        Files.createDirectories(directory.resolve(name));
        NodeProcess node = NodeProcess.start(
                nodes.isEmpty() ? config : config.joining(nodes.getFirst().control()));
        nodes.add(node);
        return node;
    }

    /**
     * Without their local routes packets between the device's addresses go out by d0, which swallows them: as a cable that was
     * pulled, or a switch that forgot. Soft iWARP feels that; what Soft-RoCE sends to itself takes no route.
     */
    static void cable(boolean plugged) throws IOException, InterruptedException {
        for (int number = 1; number <= 3; number++) {
            String address = Fabric.host(number).getHostAddress();
            String change = plugged
                    ? "replace local " + address + " dev d0 table local proto kernel scope host src " + address
                    : "del local " + address + " dev d0 table local";
            int exit = new ProcessBuilder(("ip route " + change).split(" "))
                    .inheritIO()
                    .start()
                    .waitFor();
            assertThat(exit).as(change).isZero();
        }
    }

    /** Pulls a small blob until the reader has a connection to the holder. Before that, reads may use TCP. */
    void connect(NodeProcess reader, NodeProcess holder) throws IOException, InterruptedException {
        reader.await("a pull over RDMA from " + holder.name(), Cluster.CEILING, () -> {
            byte[] blob = ring.blob(System.nanoTime(), 2 << 20);
            ring.pull(holder, blob, true);
            Cluster.awaitHolder(reader, holder.name(), Digest.of(blob));
            long before = overRdma(reader);
            assertThat(ring.pull(reader, blob, false)).isEqualTo(blob);
            Cluster.awaitIdle(reader);
            return overRdma(reader) - before == blob.length;
        });
    }

    /** A transport counts bytes after it has written them, so a client may have them first. */
    static void awaitCounted(NodeProcess node, long bytes) throws IOException, InterruptedException {
        node.await(bytes + " bytes to be counted", Cluster.CEILING, () -> overRdma(node) + overTcp(node) >= bytes);
    }

    static long overRdma(NodeProcess node) throws IOException, InterruptedException {
        return (long) node.metric(RECEIVED, Map.of("transport", "rdma"));
    }

    static long overTcp(NodeProcess node) throws IOException, InterruptedException {
        return (long) node.metric(RECEIVED, Map.of("transport", "tcp"));
    }

    static long fallbacks(NodeProcess node) throws IOException, InterruptedException {
        return (long) node.metric("ringpull_transport_fallbacks_total", Map.of("from", "rdma"));
    }
}
