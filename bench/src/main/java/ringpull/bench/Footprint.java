package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import ringpull.cli.demo.NodeConfig;

/** What a daemon with certificates takes from its node: while many clients read one blob on one CPU, and when it idles afterwards. */
final class Footprint {
    private static final int READERS = 8;

    /** Until blobs are synced, connections closed, and memory given back. */
    static final Duration SETTLE = Duration.ofSeconds(75);

    static final Duration IDLE = Duration.ofSeconds(30);

    private final Run run;
    private final long bytes;
    private final BenchCertificates certificates;

    Footprint(Run run) throws IOException {
        this.run = run;
        this.bytes = SwarmSim.bytes(run.text("--size", "1GiB"));
        this.certificates = BenchCertificates.make(run);
    }

    String measure() throws IOException, InterruptedException {
        try (Started started = new Started();
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Nginx origin = started.add(Nginx.start(run, certificates.of("origin")));
            NodeConfig.Registry registry = NodeConfig.Registry.open(BenchNode.REGISTRY, origin.url(false));
            BenchNode holder = started.add(BenchNode.start(run, config("holder", List.of(registry)), List.of()));
            String blob = RandomBlob.write(origin.www(), 1, bytes);
            holder.fetch(blob);
            Files.delete(origin.file(blob));
            BenchNode puller = started.add(BenchNode.start(
                    run, config("puller", List.of()).joining(holder.control()), List.of("taskset", "--cpu-list", "0")));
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

    private NodeConfig config(String name, List<NodeConfig.Registry> registries) throws IOException {
        NodeConfig.Certificates own = certificates.of(name);
        return NodeConfig.first(run.file(name), name, registries)
                .peer("address = \"127.0.0.1\"")
                .certificates(own.cert(), own.key(), own.ca())
                .quota((2 * bytes >> 20) + " MiB");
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
                "{\"bytes\":%d,\"seconds\":%.3f,\"peak_mib\":%.1f,\"rss_mib\":%.1f,\"anonymous_mib\":%.1f,\"idle_cpu_pct\":%.2f,\"wake_ups_per_s\":%.1f}",
                bytes, seconds, peak, resident, anonymous, idlePercent, wakeUps);
    }
}
