package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import ringpull.cli.demo.NodeConfig;

/**
 * What a daemon with certificates takes from its node: while many clients read one blob on one CPU, when it idles afterwards,
 * and from the disk when a blob does not fit into its memory.
 */
final class Footprint {
    private static final int READERS = 8;

    /** Until blobs are synced, connections closed, and memory given back. */
    static final Duration SETTLE = Duration.ofSeconds(75);

    static final Duration IDLE = Duration.ofSeconds(30);

    private final Run run;
    private final long bytes;
    private final long limitBytes;
    private final BenchCertificates certificates;

    Footprint(Run run) throws IOException {
        this.run = run;
        this.bytes = SwarmSim.bytes(run.text("--size", "1GiB"));
        this.limitBytes = SwarmSim.bytes(run.text("--memory", "1GiB"));
        this.certificates = BenchCertificates.make(run);
    }

    String measure() throws IOException, InterruptedException {
        String only = run.text("--case", "");
        if (!List.of("", "readers", "read-back").contains(only)) {
            throw new IOException("--case takes readers or read-back");
        }
        try (Started started = new Started()) {
            Nginx origin = started.add(Nginx.start(run, certificates.of("origin")));
            NodeConfig.Registry registry = NodeConfig.Registry.open(BenchNode.REGISTRY, origin.url(false));
            BenchNode holder = started.add(BenchNode.start(run, config("holder", List.of(registry)), List.of()));
            List<String> json = new ArrayList<>();
            if (!only.equals("read-back")) {
                json.add(readers(holder, hold(origin, holder, 1, bytes)));
            }
            if (!only.equals("readers")) {
                json.add(readBack(origin, holder));
            }
            return "{" + String.join(",", json) + "}";
        }
    }

    /** Returns a new blob that only the holder has. */
    private static String hold(Nginx origin, BenchNode holder, long seed, long size)
            throws IOException, InterruptedException {
        String blob = RandomBlob.write(origin.www(), seed, size);
        holder.fetch(blob);
        Files.delete(origin.file(blob));
        return blob;
    }

    private String readers(BenchNode holder, String blob) throws IOException, InterruptedException {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                BenchNode puller = puller("puller", holder, List.of("taskset", "--cpu-list", "0"))) {
            puller.awaitHolders(blob, 1);
            double seconds =
                    Collections.max(ColdStart.all(threads, Collections.nCopies(READERS, () -> puller.pull(blob, 1))));
            Thread.sleep(SETTLE);
            double cpu = puller.cpuSeconds();
            long wakeUps = Measure.wakeUps(puller.pid());
            Thread.sleep(IDLE);
            return report(
                    puller,
                    seconds,
                    100 * (puller.cpuSeconds() - cpu) / IDLE.toSeconds(),
                    (double) (Measure.wakeUps(puller.pid()) - wakeUps) / IDLE.toSeconds());
        }
    }

    /** What a daemon reads from disk while it downloads a blob of twice its memory limit. */
    private String readBack(Nginx origin, BenchNode holder) throws IOException, InterruptedException {
        MemoryLimit limit;
        try {
            limit = MemoryLimit.create(run.directory().getFileName().toString(), limitBytes);
        } catch (IOException e) {
            System.out.println("bytes read back: not measured, because no memory limit can be set here: " + e);
            return "\"memory_limit\":null,\"read_back_client\":null,\"read_back_pull\":null";
        }
        try (limit) {
            String blob = hold(origin, holder, 2, 2 * limitBytes);
            double client = readBack(holder, blob, limit, true);
            double pull = readBack(holder, blob, limit, false);
            System.out.println(Bench.format(
                    "%d MiB under a memory limit of %d MiB, read back from disk / the blob: %.2f with a client, %.2f"
                            + " for ringpull pull",
                    2 * limitBytes >> 20, limitBytes >> 20, client, pull));
            return Bench.format(
                    "\"memory_limit\":%d,\"read_back_client\":%.3f,\"read_back_pull\":%.3f", limitBytes, client, pull);
        }
    }

    private double readBack(BenchNode holder, String blob, MemoryLimit limit, boolean withClient)
            throws IOException, InterruptedException {
        Path stored;
        long readBytes;
        try (BenchNode puller = puller(withClient ? "client" : "command", holder, limit.enter())) {
            long before = Measure.diskReadBytes(puller.pid());
            double _ = withClient ? puller.pull(blob, 1) : puller.pullByCommand(blob, 1);
            readBytes = Measure.diskReadBytes(puller.pid()) - before;
            stored = puller.stored(blob);
        }
        Files.delete(stored); // frees its page cache, which counts against the limit
        return readBytes / (2.0 * limitBytes);
    }

    private BenchNode puller(String name, BenchNode holder, List<String> enter)
            throws IOException, InterruptedException {
        return BenchNode.start(run, config(name, List.of()).joining(holder.control()), enter);
    }

    private NodeConfig config(String name, List<NodeConfig.Registry> registries) throws IOException {
        NodeConfig.Certificates own = certificates.of(name);
        return NodeConfig.first(run.file(name), name, registries)
                .peer("address = \"127.0.0.1\"")
                .certificates(own.cert(), own.key(), own.ca())
                .quota((2 * bytes + 4 * limitBytes >> 20) + " MiB");
    }

    private String report(BenchNode node, double seconds, double idlePercent, double wakeUps) throws IOException {
        double peak = node.peakMib();
        double resident = node.residentMib();
        double anonymous = Measure.mib(node.pid(), "RssAnon");
        System.out.println(Bench.format(
                "%d readers of %d MiB, one CPU: %.1f s, %.0f MiB at most", READERS, bytes >> 20, seconds, peak));
        System.out.println(Bench.format(
                "idle afterwards: %.0f MiB, of which %.0f are no page cache; %.2f %% of a core, %.0f wake-ups per"
                        + " second",
                resident, anonymous, idlePercent, wakeUps));
        return Bench.format(
                "\"bytes\":%d,\"seconds\":%.3f,\"peak_mib\":%.1f,\"rss_mib\":%.1f,\"anonymous_mib\":%.1f,\"idle_cpu_pct\":%.2f,\"wake_ups_per_s\":%.1f",
                bytes, seconds, peak, resident, anonymous, idlePercent, wakeUps);
    }
}
