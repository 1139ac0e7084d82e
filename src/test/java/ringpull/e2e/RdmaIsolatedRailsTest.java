package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import ringpull.EndToEnd;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.transport.rdma.Fabric;

/** Four daemons with default timeouts, in network namespaces that four separate switches connect with soft iWARP. */
@EnabledIfEnvironmentVariable(named = Fabric.VARIABLE, matches = ".+", disabledReason = "there is no RDMA device here")
@EndToEnd
class RdmaIsolatedRailsTest {
    private static final String RECEIVED = "ringpull_transport_received_bytes_total";
    private static final int RAILS = 4;
    private static final int SIZE = 24 << 20;

    /** Node N has 10.8.R.N on rail R, and 10.7.0.N for TCP. Its port on that rail's switch is nNrailR. */
    private static final String NETWORK = """
        for name in hosts rail0 rail1 rail2 rail3; do ip link add $name up type bridge; done
        for n in 1 2 3 4; do
          ip netns add n$n
          ip -n n$n link set lo up
          for name in hosts rail0 rail1 rail2 rail3; do
            ip link add n$n$name mtu 9000 master $name up type veth peer name $name mtu 9000 netns n$n
            ip -n n$n link set $name up
          done
          ip -n n$n address add 10.7.0.$n/24 dev hosts
          for r in 0 1 2 3; do
            ip -n n$n address add 10.8.$r.$n/24 dev rail$r
            nsenter --net=/run/netns/n$n rdma link add siw${n}_$r type siw netdev rail$r
          done
        done
        """;

    @TempDir
    Path directory;

    private final List<NodeProcess> nodes = new ArrayList<>();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Random random = new Random(1);

    @AfterEach
    void stop() {
        nodes.forEach(NodeProcess::close);
        threads.shutdownNow();
    }

    @Test
    void cutRailCostsNoPullAndIsUsedAgain() throws Exception {
        shell(NETWORK + "ip link set n1rail0 down");
        start();
        NodeProcess first = nodes.getFirst();
        assertThat(problems(first)).as("for the cable that is out").isPositive();
        shell("ip link set n1rail0 up");
        first.await("no problem", Cluster.CEILING, () -> problems(first) == 0);

        List<Future<String>> pulls = beginPulls(4 * SIZE);
        first.await(
                "bytes over RDMA",
                Cluster.CEILING,
                () -> over("rdma") > 0 || pulls.getFirst().isDone());
        if (pulls.getFirst().isDone()) {
            throw new AssertionError(
                    "a pull has ended before the cut: " + pulls.getFirst().get());
        }
        int cut = 0;
        while (overRail(cut) == 0) {
            assertThat(++cut).as("a rail that has carried bytes").isLessThan(RAILS);
        }
        shell("ip link set rail" + cut + " down"); // the switch drops everything, and the nodes' links stay up
        assertThat(pulls).as("the cut is in mid-download").anyMatch(pull -> !pull.isDone());
        finish(pulls, "the cut");

        double overCut = overRail(cut);
        double overAll = over("rdma");
        finish(beginPulls(SIZE), "pulls on three rails");
        assertThat(overRail(cut)).isEqualTo(overCut);
        assertThat(over("rdma")).isGreaterThan(overAll);

        shell("ip link set rail" + cut + " up");
        for (int round = 1; overRail(cut) == overCut; round++) {
            assertThat(round).as("rounds until the rail carries bytes").isLessThan(10);
            finish(beginPulls(SIZE), "the repair");
        }
    }

    /** The download limit makes a pull last long enough to cut a rail during it. */
    private void start() throws IOException, InterruptedException {
        try (BlobRing ring = new BlobRing(directory)) {
            for (int number = 1; number <= 4; number++) {
                NodeConfig config = ring.config("n" + number)
                        .quota("90 %")
                        .peer(
                                "address = '10.7.0." + number + "'",
                                "data = 'plain'",
                                "rdma = ['10.8.0.0/16']",
                                "rdma_memory = '64 MiB'")
                        .more("[limits]\nback_off = false\ndownload = '1 MiB'");
                nodes.add(NodeProcess.start(
                        nodes.isEmpty()
                                ? config
                                : config.joining(nodes.getFirst().control()),
                        List.of("nsenter", "--net=/run/netns/n" + number),
                        List.of()));
            }
        }
    }

    /** The first node adds a file, which the others pull. There is no origin. */
    private List<Future<String>> beginPulls(int size) throws IOException, InterruptedException {
        byte[] blob = new byte[size];
        random.nextBytes(blob);
        Digest digest = Digest.of(blob);
        Path file = Files.write(Files.createTempFile(directory, "blob", ""), blob);
        ringpull(nodes.getFirst(), "add", file.toString());
        List<Future<String>> pulls = new ArrayList<>();
        for (NodeProcess node : nodes.subList(1, nodes.size())) {
            pulls.add(threads.submit(() -> {
                Cluster.awaitHolder(node, "n1", digest);
                return ringpull(node, "pull", digest.toString());
            }));
        }
        return pulls;
    }

    /** Runs a command in this JVM, because a guest may need a minute to start further ones. */
    private static String ringpull(NodeProcess node, String... arguments) {
        Ran ran = Ran.against(node.socket(), arguments);
        assertThat(ran.exitCode()).as(ran.err()).isZero();
        return ran.out();
    }

    private void finish(List<Future<String>> pulls, String phase) throws Exception {
        for (Future<String> pull : pulls) {
            pull.get(5, TimeUnit.MINUTES);
        }
        for (NodeProcess node : nodes) {
            Cluster.awaitIdle(node);
        }
        double rdma = over("rdma");
        System.out.println("RDMA's share of all bytes after " + phase + ": "
                + Math.round(100 * rdma / (rdma + over("tcp"))) + " %");
    }

    private static double problems(NodeProcess node) throws IOException, InterruptedException {
        return node.metric("ringpull_problems", Map.of("kind", "transport"));
    }

    private double over(String transport) throws IOException, InterruptedException {
        return received(_ -> Map.of("transport", transport));
    }

    private double overRail(int rail) throws IOException, InterruptedException {
        return received(number -> Map.of("rail", "10.8." + rail + "." + number));
    }

    private double received(IntFunction<Map<String, String>> labelsOfNode) throws IOException, InterruptedException {
        double bytes = 0;
        for (int number = 2; number <= nodes.size(); number++) {
            bytes += nodes.get(number - 1).metric(RECEIVED, labelsOfNode.apply(number));
        }
        return bytes;
    }

    private void shell(String script) throws IOException, InterruptedException {
        Programs.Outcome outcome =
                Programs.run(directory.resolve("shell.log"), Cluster.CEILING, List.of("bash", "-ec", script));
        assertThat(outcome.exit()).as(outcome.output()).isZero();
    }
}
