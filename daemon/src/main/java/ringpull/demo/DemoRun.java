package ringpull.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import ringpull.core.blob.Digest;

/** The demo scenario: all nodes pull one image at once, without Ringpull and then with it. Not thread-safe. */
final class DemoRun {
    /** The registry's limit, 160 Mbit/s. */
    private static final long LIMIT_BYTES_PER_SECOND = 20_000_000;

    /** A larger image gets a higher limit, so that one copy takes no longer than this. */
    private static final long COPY_SECONDS_MAX = 4;

    /** Tolerated origin traffic beyond two copies. On a busy machine a node may find its peers slow and sample the origin's speed. */
    private static final long SAMPLES_BYTES = 4 << 20;

    private final DemoOrigin origin;
    private final Consumer<String> progress;
    private final List<String> problems = new ArrayList<>();
    private Optional<DemoReport.Direct> direct = Optional.empty();

    DemoRun(DemoOrigin origin, Consumer<String> progress) {
        this.origin = origin;
        this.progress = progress;
    }

    /**
     * Limits the embedded registry for this run and the next, and pulls from it directly. Call it before the daemons start, so that
     * they take no CPU time from these pulls.
     *
     * @param directory for the clients, which are stopped and deleted afterwards
     */
    void withoutRingpull(Path directory, long imageBytes, DemoClients choice, Cleanup cleanup)
            throws IOException, InterruptedException {
        CountingRegistry registry = origin.counter().orElseThrow();
        long limit = Math.max(LIMIT_BYTES_PER_SECOND, imageBytes / COPY_SECONDS_MAX);
        registry.limit(limit);
        progress.accept("the demo limits the origin's link to " + DemoReport.rate(limit));
        Files.createDirectory(directory);
        try (Cleanup own = new Cleanup()) {
            cleanup.add(own::close);
            List<DemoClient> clients =
                    choice.start(directory, Collections.nCopies(DemoRing.NODES, Optional.empty()), own);
            Duration took = Collections.max(pullAtOnce("without Ringpull", clients));
            direct = Optional.of(new DemoReport.Direct(took, registry.bytesSent(), limit));
        }
        Cleanup.delete(directory);
    }

    /** Pulls through daemons that do not have the image yet, and checks what each client has received. */
    DemoReport withRingpull(DemoRing ring) throws IOException, InterruptedException {
        List<DemoRing.Node> nodes = ring.nodes();
        long sentBefore = origin.counter().map(CountingRegistry::bytesSent).orElse(0L);
        List<Duration> tooks = pullAtOnce(
                "with Ringpull", nodes.stream().map(DemoRing.Node::client).toList());
        Map<Digest, Long> content = nodes.getFirst().client().verified();
        checkExpected(content.keySet());
        List<DemoReport.Node> rows = new ArrayList<>();
        for (int i = 0; i < nodes.size(); i++) {
            rows.add(row(nodes.get(i), tooks.get(i), content));
        }
        long originBytes = origin.counter()
                .map(registry -> registry.bytesSent() - sentBefore)
                .orElseGet(() ->
                        rows.stream().mapToLong(DemoReport.Node::originBytes).sum());
        long imageBytes = content.values().stream().mapToLong(Long::longValue).sum();
        if (direct.isPresent() && originBytes > 2 * imageBytes + SAMPLES_BYTES) {
            problems.add("the origin sent " + originBytes + " bytes for an image of " + imageBytes
                    + ": the nodes did not share it");
        }
        return new DemoReport(rows, imageBytes, originBytes, ring.client(), Collections.max(tooks), direct, problems);
    }

    /** Returns the time from the common start until the end of each client's pull. */
    private List<Duration> pullAtOnce(String way, List<DemoClient> clients) throws IOException, InterruptedException {
        progress.accept(clients.size() + " nodes pull " + origin.image() + " at once, " + way);
        long start = System.nanoTime();
        List<Callable<Duration>> pulls = new ArrayList<>();
        for (DemoClient client : clients) {
            String name = DemoRing.name(pulls.size() + 1);
            pulls.add(() -> {
                client.pull(origin.image());
                Duration took = Duration.ofNanos(System.nanoTime() - start);
                progress.accept("  " + name + ": pulled in " + DemoReport.seconds(took) + " s");
                return took;
            });
        }
        List<Duration> tooks = DemoRing.atOnce(pulls);
        progress.accept("");
        return tooks;
    }

    private DemoReport.Node row(DemoRing.Node node, Duration took, Map<Digest, Long> expected)
            throws IOException, InterruptedException {
        boolean verified;
        try {
            verified = node.client().verified().equals(expected);
            if (!verified) {
                problems.add(node.name() + " does not have the same content as the first node");
            }
        } catch (IOException e) {
            verified = false;
            problems.add(node.name() + " has wrong content: " + e.getMessage());
        }
        DemoReport.Node row =
                new DemoReport.Node(node.name(), took, node.received("origin"), node.received("peer"), verified);
        if (row.originBytes() + row.peerBytes() == 0) {
            problems.add(node.name() + " downloaded nothing: its client bypassed the daemon");
        }
        return row;
    }

    private void checkExpected(Set<Digest> content) {
        origin.expected().ifPresent(expected -> {
            if (!content.equals(expected)) {
                problems.add("the first node has " + content.size() + " blobs and manifests, but the image has "
                        + expected.size());
            }
        });
    }
}
