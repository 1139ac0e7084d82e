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
import java.util.stream.IntStream;
import ringpull.demo.NodeConfig;

/**
 * Measures the resource use of a daemon with TLS: memory while many clients read one blob on one CPU, memory and CPU when idle
 * afterwards, and disk reads when a blob does not fit into memory. A further case times its clients on a slow disk, and
 * {@link InstalledFootprint} adds the root services.
 *
 * <p>A daemon in a control group with a limit of {@code memory_limit} bytes downloads a blob of twice that size from
 * another node. {@code read_back_client} is what it reads from disk meanwhile, divided by the blob's size, if a client
 * reads the blob. {@code read_back_pull} is the same for {@code ringpull pull}. All three are null if the benchmark
 * cannot create a control group. {@code --case slow-disk} throttles the disk instead, and times a client that reads
 * along, a later one, {@code ringpull pull}, and the first read after it.
 */
final class Footprint {
    private static final int READERS = 8;

    /** Long enough to sync blobs, close connections and release memory. */
    static final Duration SETTLE = Duration.ofSeconds(75);

    static final Duration IDLE = Duration.ofSeconds(30);

    /** Long enough for the JVM to release the memory that it needed at startup. */
    static final Duration AFTER_START = Duration.ofSeconds(35);

    private static final Duration SLOW_DISK_TIME = Duration.ofMinutes(3);

    private final Run run;
    private final long bytes;
    private final long limitBytes;
    private final long cores;
    private final BenchCertificates certificates;

    Footprint(Run run) throws IOException {
        this.run = run;
        this.bytes = run.size("--size", "1GiB");
        this.limitBytes = run.size("--memory", "1GiB");
        this.cores = run.number("--cores", 0);
        this.certificates = BenchCertificates.make(run);
    }

    String measure() throws IOException, InterruptedException {
        String only = run.text("--case", "");
        if (!List.of("", "readers", "read-back", "installed", "slow-disk").contains(only)) {
            throw new IOException("--case takes readers, read-back, installed or slow-disk");
        }
        InstalledFootprint installed = new InstalledFootprint(run.within("i"), cores);
        List<String> json = new ArrayList<>();
        if (!only.equals("installed")) {
            json.addAll(daemonAlone(only));
        }
        if (only.isEmpty() || only.equals("installed")) {
            json.add(installed.measure());
        }
        return "{" + String.join(",", json) + "}";
    }

    private List<String> daemonAlone(String only) throws IOException, InterruptedException {
        try (Started started = new Started()) {
            Nginx origin = started.add(Nginx.start(run, certificates.of("origin")));
            NodeConfig.Registry registry = NodeConfig.Registry.open(BenchNode.REGISTRY, origin.url(false));
            BenchNode holder = started.add(start(config("holder", List.of(registry)), List.of()));
            List<String> json = new ArrayList<>();
            if (only.isEmpty() || only.equals("readers")) {
                json.add(readers(holder, hold(origin, holder, 1, bytes)));
            }
            if (only.isEmpty() || only.equals("read-back")) {
                json.add(readBack(origin, holder));
            }
            if (only.equals("slow-disk")) {
                json.add(slowDisk(holder, hold(origin, holder, 1, bytes)));
            }
            return json;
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
            Thread.sleep(AFTER_START);
            double beforeMib = puller.residentMib();
            double seconds =
                    Collections.max(ColdStart.all(threads, Collections.nCopies(READERS, () -> puller.pull(blob, 1))));
            Thread.sleep(SETTLE);
            double cpu = puller.cpuSeconds();
            long wakeUps = Measure.wakeUps(puller.pid());
            Thread.sleep(IDLE);
            return before(beforeMib, holder) + ","
                    + report(
                            puller,
                            seconds,
                            100 * (puller.cpuSeconds() - cpu) / IDLE.toSeconds(),
                            (double) (Measure.wakeUps(puller.pid()) - wakeUps) / IDLE.toSeconds());
        }
    }

    private static String before(double beforeMib, BenchNode holder) throws IOException {
        double holderMib = holder.residentMib();
        Bench.print("idle before the pull: %.0f MiB; the holder afterwards: %.0f MiB", beforeMib, holderMib);
        return Bench.format("\"rss_before_mib\":%.1f,\"holder_rss_mib\":%.1f", beforeMib, holderMib);
    }

    /** Times a client during the download and a later one, and then {@code ringpull pull} and the first read after it. */
    private String slowDisk(BenchNode holder, String blob) throws IOException, InterruptedException {
        long rate = run.size("--disk-rate", "100MiB");
        List<double[]> measured = new ArrayList<>();
        try (ControlGroup limit =
                        ControlGroup.withDiskRate(run.directory().getFileName().toString(), run.directory(), rate);
                BenchNode puller = puller("slow", holder, limit.enter())) {
            puller.awaitHolders(blob, 1);
            for (Rounds rounds = run.rounds(3, SLOW_DISK_TIME); rounds.next(); ) {
                double client = puller.read(blob);
                double later = puller.read(blob);
                puller.remove(blob);
                long start = System.nanoTime();
                puller.command("pull", "sha256:" + blob);
                double pull = Measure.secondsSince(start);
                double first = puller.read(blob);
                puller.remove(blob);
                if (!rounds.warmUp()) {
                    measured.add(new double[] {client, later, pull, first});
                }
            }
        }
        Object[] seconds = IntStream.range(0, 4)
                .mapToObj(i -> Measure.median(measured, round -> round[i]))
                .toArray();
        System.out.println(Bench.format("%d MiB on a disk with %d MiB/s; ", bytes >> 20, rate >> 20)
                + Bench.format(
                        "a client: %.1f s, a later client: %.1f s; ringpull pull: %.1f s, the first read: %.1f s",
                        seconds));
        return Bench.format("\"client_s\":%.3f,\"later_client_s\":%.3f,\"pull_s\":%.3f,\"first_read_s\":%.3f", seconds);
    }

    /** Measures the disk reads of a daemon that downloads a blob of twice its memory limit. */
    private String readBack(Nginx origin, BenchNode holder) throws IOException, InterruptedException {
        ControlGroup limit;
        try {
            limit = ControlGroup.withMemory(run.directory().getFileName().toString(), limitBytes);
        } catch (IOException e) {
            System.out.println("bytes read back: not measured, because no memory limit can be set here: " + e);
            return "\"memory_limit\":null,\"read_back_client\":null,\"read_back_pull\":null";
        }
        try (limit) {
            String blob = hold(origin, holder, 2, 2 * limitBytes);
            double client = readBack(holder, blob, limit, true);
            double pull = readBack(holder, blob, limit, false);
            Bench.print(
                    "%d MiB under a memory limit of %d MiB, read back from disk / the blob: %.2f with a client, %.2f"
                            + " for ringpull pull",
                    2 * limitBytes >> 20, limitBytes >> 20, client, pull);
            return Bench.format(
                    "\"memory_limit\":%d,\"read_back_client\":%.3f,\"read_back_pull\":%.3f", limitBytes, client, pull);
        }
    }

    private double readBack(BenchNode holder, String blob, ControlGroup limit, boolean withClient)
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
        return start(config(name, List.of()).joining(holder.control()), enter);
    }

    private BenchNode start(NodeConfig config, List<String> enter) throws IOException, InterruptedException {
        return cores > 0 ? BenchNode.start(run, config, enter, cores) : BenchNode.start(run, config, enter);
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
        Bench.print("%d readers of %d MiB, one CPU: %.1f s, %.0f MiB at most", READERS, bytes >> 20, seconds, peak);
        Bench.print(
                "idle afterwards: %.0f MiB, of which %.0f are no page cache; %.2f %% of a core, %.0f wake-ups per"
                        + " second",
                resident, anonymous, idlePercent, wakeUps);
        return Bench.format(
                "\"bytes\":%d,\"seconds\":%.3f,\"peak_mib\":%.1f,\"rss_mib\":%.1f,\"anonymous_mib\":%.1f,\"idle_cpu_pct\":%.2f,\"wake_ups_per_s\":%.1f",
                bytes, seconds, peak, resident, anonymous, idlePercent, wakeUps);
    }
}
