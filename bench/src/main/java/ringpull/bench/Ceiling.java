package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;

/**
 * Measures what a GB costs the warmed-up nodes of a swarm with TLS and the pools of a large machine. A second build can take
 * turns with this one in each round.
 *
 * <p>Three nodes with a client each download one blob over loopback: from nginx with TLS ({@code cold}), or from a
 * fourth node ({@code warm}). The CPU time of all four daemons is divided by three. {@code first-read} counts only the
 * node whose client reads. Memory for the page cache is touched before each round, and freed as the daemons write,
 * unless {@code --fresh-pages} is given. With {@code --against}, the builds take turns, and both use this build's JVM
 * flags.
 */
final class Ceiling {
    /** In this order, because the holder keeps the blob once it has it. */
    private static final List<String> CASES = List.of("cold", "warm", "first-read");

    private static final int POOLS_PRINTED = 6;

    private final Run run;
    private final long bytes;
    private final List<String> cases;

    Ceiling(Run run) throws IOException {
        this.run = run;
        this.bytes = run.number("--bytes", 2L << 30);
        this.cases = List.of(run.text("--case", String.join(",", CASES)).split(",", -1));
        if (!CASES.containsAll(cases)) {
            throw new IOException("--case takes one or more of " + String.join(",", CASES));
        }
        if (bytes < 1 || run.number("--rounds", 1) < 1 || run.number("--nodes", 1) < 1) {
            throw new IOException("--bytes, --rounds and --nodes must be at least 1");
        }
    }

    /** CPU times are those of all daemons, in seconds per GB that one client reads. */
    private record Round(double cpu, Map<String, Double> pools, double seconds, double copies, double peakMib) {}

    String measure() throws IOException, InterruptedException {
        BenchCertificates certificates = BenchCertificates.make(run);
        try (Started started = new Started()) {
            Nginx origin = started.add(Nginx.start(run, certificates.of("origin")));
            String blob = RandomBlob.write(origin.www(), 1, bytes);
            FloorRing.Setup setup = new FloorRing.Setup(
                    run, started, origin, blob, (int) run.number("--nodes", 3), run.number("--cores", 192));
            List<CeilingRing> rings = new ArrayList<>();
            rings.add(CeilingRing.start(setup, "this", Path.of("").toAbsolutePath(), certificates));
            if (run.has("--against")) {
                rings.add(CeilingRing.start(
                        setup, "other", Path.of(run.text("--against", "")).toAbsolutePath(), certificates));
            }
            Bench.print("CPU seconds per GB; %d MiB, medians after a warm-up", bytes >> 20);
            System.out.println("case        build    cpu  ratio  seconds  copies  peak MiB  busiest pools");
            List<String> rows = new ArrayList<>();
            for (String kind : CASES.stream().filter(cases::contains).toList()) {
                rows.addAll(compare(kind, rings, blob));
            }
            return Bench.format(
                    "{\"rows\":[%s],\"bytes\":%d,\"nodes\":%d}", String.join(",", rows), bytes, setup.pullers());
        }
    }

    private List<String> compare(String kind, List<CeilingRing> rings, String blob)
            throws IOException, InterruptedException {
        Map<CeilingRing, List<Round>> results = new HashMap<>();
        Rounds rounds = run.rounds(3, Duration.ofMinutes(15));
        while (rounds.next()) {
            for (CeilingRing ring : rounds.turn() == 0 ? rings : rings.reversed()) {
                Round round = round(kind, ring, blob, rounds.warmUp() || run.has("--fresh-pages"));
                if (!rounds.warmUp()) {
                    results.computeIfAbsent(ring, _ -> new ArrayList<>()).add(round);
                }
            }
        }
        double base = Measure.median(results.get(rings.getLast()), Round::cpu);
        return rings.stream()
                .map(ring -> report(kind, ring.build(), results.get(ring), base))
                .toList();
    }

    private Round round(String kind, CeilingRing ring, String blob, boolean hasFreshPages)
            throws IOException, InterruptedException {
        ring.reset(blob, !kind.equals("cold"));
        boolean isStored = kind.equals("first-read");
        List<BenchNode> readers = isStored ? ring.pullers().subList(0, 1) : ring.pullers();
        if (isStored) {
            readers.getFirst().command("pull", "sha256:" + blob);
        }
        Round round;
        try (var _ = new RecycledPages(readers, hasFreshPages || isStored ? 0 : readers.size() * bytes)) {
            round = read(isStored ? readers : ring.nodes(), readers, blob);
        }
        ring.remove(blob); // before the kernel writes it during the other build's turn
        return round;
    }

    private Round read(List<BenchNode> nodes, List<BenchNode> readers, String blob)
            throws IOException, InterruptedException {
        double originBytes = 0;
        Map<BenchNode, ThreadTimes> before = new HashMap<>();
        for (BenchNode node : nodes) {
            originBytes -= node.originBytes();
            before.put(node, ThreadTimes.of(node.pid()));
        }
        long start = System.nanoTime();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            ColdStart.all(
                    threads,
                    readers.stream()
                            .<Callable<Double>>map(node -> () -> node.cold(blob))
                            .toList());
        }
        double seconds = Measure.secondsSince(start);
        double gb = readers.size() * (bytes / 1e9);
        double cpu = 0;
        double peakMib = 0;
        Map<String, Double> pools = new HashMap<>();
        for (BenchNode node : nodes) {
            ThreadTimes used = ThreadTimes.of(node.pid()).since(before.get(node));
            cpu += used.seconds() / gb;
            used.threads().forEach(thread -> pools.merge(thread.pool(), thread.seconds() / gb, Double::sum));
            pools.merge("ended threads", used.secondsOfEndedThreads() / gb, Double::sum);
            peakMib = Math.max(peakMib, node.peakMib());
            originBytes += node.originBytes();
        }
        return new Round(cpu, pools, seconds, originBytes / bytes, peakMib);
    }

    private static String report(String kind, String build, List<Round> rounds, double base) {
        double cpu = Measure.median(rounds, Round::cpu);
        double ratio = base == 0 ? 1 : cpu / base;
        double seconds = Measure.median(rounds, Round::seconds);
        double copies = Measure.median(rounds, Round::copies);
        double peakMib = rounds.getLast().peakMib;
        String pools = rounds.getLast().pools.keySet().stream()
                .map(pool -> Map.entry(pool, Measure.median(rounds, round -> round.pools.getOrDefault(pool, 0.0))))
                .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
                .limit(POOLS_PRINTED)
                .map(pool -> Bench.format("%s %.2f", pool.getKey(), pool.getValue()))
                .collect(Collectors.joining(", "));
        Bench.print(
                "%-11s %-5s %6.2f %6.2f %8.1f %7.2f %9.0f  %s",
                kind, build, cpu, ratio, seconds, copies, peakMib, pools);
        return Bench.format(
                "{\"case\":\"%s\",\"build\":\"%s\",\"cpu_s_per_gb\":%.3f,\"ratio\":%.3f,\"seconds\":%.3f,"
                        + "\"origin_copies\":%.3f,\"peak_mib\":%.0f,\"rounds_cpu_s_per_gb\":%s}",
                kind,
                build,
                cpu,
                ratio,
                seconds,
                copies,
                peakMib,
                rounds.stream().map(round -> Bench.format("%.3f", round.cpu)).toList());
    }
}
