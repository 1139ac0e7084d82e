package ringpull.demo;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.core.pki.RingSecret;
import ringpull.v1.HoldersReply;

/** A ring of three daemons on loopback, each with its own client. Not thread-safe. */
final class DemoRing {
    static final int NODES = 3;

    private static final Duration RING_WAIT = Duration.ofMinutes(2);
    private static final String RECEIVED = "ringpull_received_bytes_total";

    /** One node: the daemon, its control client, and the client that pulls from it. */
    record Node(NodeProcess daemon, ControlClient control, DemoClient client) {
        String name() {
            return daemon.name();
        }

        /** Returns the bytes that the daemon has downloaded so far from {@code origin} or {@code peer}. */
        long received(String source) throws IOException, InterruptedException {
            return (long) daemon.metric(RECEIVED, Map.of("source", source));
        }
    }

    private record Daemon(NodeProcess process, ControlClient control) {}

    private final List<Node> nodes;
    private final String client;

    private DemoRing(List<Node> nodes, String client) {
        this.nodes = nodes;
        this.client = client;
    }

    /**
     * Starts the daemons and clients in {@code directory}, and waits until each daemon accepts the others as homes.
     *
     * @param record the file to which the last daemon's JVM writes its AOT cache on exit
     */
    static DemoRing start(
            Path directory,
            DemoOrigin origin,
            DemoClients choice,
            Optional<Path> record,
            Cleanup cleanup,
            Consumer<String> progress)
            throws IOException, InterruptedException {
        List<Daemon> daemons = daemons(directory, origin, record, cleanup);
        for (Daemon daemon : daemons) {
            awaitMembers(daemon.process, daemon.control, NODES);
        }
        progress.accept(NODES + " daemons form a ring on loopback");
        List<DemoClient> clients = choice.start(
                directory.resolve("c"),
                daemons.stream()
                        .map(daemon -> Optional.of(daemon.process.mirror()))
                        .toList(),
                cleanup);
        List<Node> nodes = IntStream.range(0, NODES)
                .mapToObj(i -> new Node(daemons.get(i).process, daemons.get(i).control, clients.get(i)))
                .toList();
        return new DemoRing(nodes, clients.getFirst() instanceof DemoClient.OwnContainerd ? "containerd" : "builtin");
    }

    private static void awaitMembers(NodeProcess daemon, ControlClient control, int count)
            throws IOException, InterruptedException {
        daemon.await(
                "a ring of " + count + " daemons",
                RING_WAIT,
                () -> control.members().getMembersList().stream()
                                .filter(member -> member.getEligible())
                                .count()
                        == count);
    }

    /** Stops a node, and waits until the remaining ones no longer choose it as a home. */
    void stop(Node node) throws IOException, InterruptedException {
        node.daemon.stop();
        List<Node> remaining =
                nodes.stream().filter(other -> other.daemon.isAlive()).toList();
        for (Node other : remaining) {
            awaitMembers(other.daemon, other.control, remaining.size());
        }
    }

    private static List<Daemon> daemons(Path directory, DemoOrigin origin, Optional<Path> record, Cleanup cleanup)
            throws IOException, InterruptedException {
        RingSecret.create().write(secret(directory));
        NodeConfig first = config(directory, 1, origin);
        List<Daemon> daemons = new ArrayList<>();
        daemons.add(daemon(first, List.of(), cleanup));
        String seed = daemons.getFirst().process.control();
        List<Callable<Daemon>> others = IntStream.rangeClosed(2, NODES)
                .mapToObj(i -> {
                    List<String> flags = i < NODES
                            ? List.<String>of()
                            : record.map(file -> List.of("-XX:AOTCacheOutput=" + file))
                                    .orElse(List.of());
                    NodeConfig config = config(directory, i, origin).joining(seed);
                    return (Callable<Daemon>) () -> daemon(config, flags, cleanup);
                })
                .toList();
        daemons.addAll(atOnce(others));
        return daemons;
    }

    /** @param number from 1 */
    static String name(int number) {
        return "node-" + number;
    }

    private static NodeConfig config(Path directory, int number, DemoOrigin origin) {
        return NodeConfig.first(directory.resolve("n" + number), name(number), origin.registries())
                .peer("address = \"127.0.0.1\"", "secret_file = \"" + secret(directory) + "\"")
                .quota("90 %");
    }

    /** Returns the ring's secret file. Members authenticate each other in the demo, as they should in production. */
    private static Path secret(Path directory) {
        return directory.resolve("ring.secret");
    }

    private static Daemon daemon(NodeConfig config, List<String> flags, Cleanup cleanup)
            throws IOException, InterruptedException {
        NodeProcess process = NodeProcess.start(config, List.of(), flags);
        cleanup.add(process::close);
        ControlClient control = ControlClient.open(process.socket());
        cleanup.add(control::close);
        return new Daemon(process, control);
    }

    /** Waits until {@code node} has learned that {@code holder} has all of the given blobs. */
    void awaitKnown(Node node, Node holder, Iterable<Digest> content) throws IOException, InterruptedException {
        for (Digest digest : content) {
            node.daemon.await(
                    node.name() + " to know that " + holder.name() + " holds " + digest,
                    RING_WAIT,
                    () -> holders(node, digest).contains(holder.name()));
        }
    }

    /** Returns the names of the members that have the complete blob, according to the given node. */
    private static List<String> holders(Node node, Digest digest) throws IOException {
        return node.control.holders(digest.toString(), "").getBlobsList().stream()
                .flatMap(blob -> blob.getHoldersList().stream())
                .filter(HoldersReply.Holder::getComplete)
                .map(HoldersReply.Holder::getMember)
                .sorted()
                .toList();
    }

    List<Node> nodes() {
        return nodes;
    }

    /** {@code containerd} or {@code builtin}. */
    String client() {
        return client;
    }

    /** Runs the tasks concurrently and waits for all of them. Throws the first failure in list order. */
    static <T> List<T> atOnce(List<Callable<T>> tasks) throws IOException, InterruptedException {
        List<T> results = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<T>> running = tasks.stream().map(threads::submit).toList();
            for (Future<T> task : running) {
                results.add(task.get());
            }
        } catch (ExecutionException e) {
            Throwable cause = e.getCause();
            throw new IOException(cause == null || cause.getMessage() == null ? e.toString() : cause.getMessage(), e);
        }
        return results;
    }
}
