package ringpull.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.bench.SerialStages.Stage;
import ringpull.bench.StartNode.Way;

/**
 * containerd pulls one image as it does for kubelet: from a registry on loopback, through a mirror, with the unpacker, and after a rollout.
 *
 * <p>{@code seconds} is the time of the CRI's {@code PullImage}. Each way has its own processes, which are idle during
 * the other ways' pulls. The warm-up round uses the small image, and leaves out the first two ways.
 *
 * <ul>
 *   <li>{@code containerd}: from nginx on loopback, without TLS. This is the baseline, with containerd's defaults and
 *       its own gzip decoder, not {@code unpigz}
 *   <li>{@code tuned}: the same, with {@code igzip}
 *   <li>{@code mirror}: from a daemon, which downloads it from a warm neighbour with TLS
 *   <li>{@code unpack-first}: as snapshots from the unpacker, as the first node of its ring. The daemon downloads the
 *       layers from the neighbour
 *   <li>{@code rolled-out}: from the snapshots of {@code ringpull pull --on NODE --unpack}, which ran on the neighbour
 *       just before. The keys {@code rollout_…} are for that command, without its own CPU time. The goal for {@code
 *       seconds_ratio} is 0.05. This way is not sampled
 * </ul>
 *
 * <p>{@code cpu_s} is the CPU time of the registry, containerd, both daemons and the unpacker, each with its children,
 * until they are idle again. The kernel's later writeback is not included. {@code same_tree} compares a checksum of the
 * mounted image with the baseline's after the first counted pull and the sampled one: content, links, owners, modes,
 * times and extended attributes. A layer must list all its folders, because an unlisted one gets the time of the pull.
 * The run fails if a layer is declined.
 *
 * <p>{@code serial_s} is the busiest stage of any of these processes in one further pull, in which new daemons and a
 * new unpacker have the pools of {@code --cores} processors. A stage is a thread, or a pool's time divided by its
 * sampled width, as in {@code floor}. Locks are not measured. Go moves its work between threads, so containerd counts
 * as one pool, which is only an estimate. {@code serial_ratio} divides by the baseline's {@code cpu_s}. {@code
 * unpacker_mib} is the sum of the peak resident memory of the unpacker and its extractor in that pull. The confined
 * extractor cannot name its threads, so it is one pool too, and its figure is higher than that of its ordered stage
 * alone.
 */
final class StartBench {
    /** The scenario may take ten minutes. The remainder is for the sampled round. */
    private static final int MINUTES = 6;

    private static final List<Way> WAYS =
            List.of(Way.CONTAINERD, Way.TUNED, Way.MIRROR, Way.UNPACK_FIRST, Way.ROLLED_OUT);
    private static final int CORES = 32;
    private static final int STAGES_PRINTED = 4;

    private final Run run;

    /** The first is the baseline. */
    private final List<Row> rows = new ArrayList<>();

    StartBench(Run run) throws IOException {
        this.run = run;
        if (run.number("--rounds", 1) < 1) {
            throw new IOException("--rounds takes at least 1");
        }
        Way.chosen(run, WAYS).forEach(way -> rows.add(new Row(way)));
    }

    /** @param cpu the CPU seconds of each process */
    private record Pull(double seconds, Map<String, Double> cpu) {
        double cpuSeconds() {
            return cpu.values().stream().mapToDouble(Double::doubleValue).sum();
        }
    }

    private interface Timed {
        double seconds() throws IOException, InterruptedException;
    }

    private static final class Row {
        final Way way;
        final List<Pull> pulls = new ArrayList<>();
        final List<Pull> rollouts = new ArrayList<>();
        final Set<String> trees = new HashSet<>();
        final List<Stage> stages = new ArrayList<>();
        double unpackerMib;

        Row(Way way) {
            this.way = way;
        }
    }

    String measure() throws IOException, InterruptedException {
        String version = run.measured(List.of("containerd", "--version")).split(" +")[2];
        BenchCertificates certificates = BenchCertificates.make(run);
        try (Nginx registry = Nginx.start(run, certificates.of("origin"))) {
            List<StartImage> images = StartImage.serve(run, registry.www());
            StartImage image = images.getLast();
            int cores = Runtime.getRuntime().availableProcessors();
            Rounds rounds = time(new StartNode.Setup(run, certificates, registry, images, cores, run.directory()));
            for (Row row : rows) {
                if (!run.has("--no-sampling") && row.way != Way.ROLLED_OUT) {
                    sample(
                            row,
                            new StartNode.Setup(
                                    run,
                                    certificates,
                                    registry,
                                    List.of(image),
                                    run.number("--cores", CORES),
                                    run.directory()));
                }
            }
            Bench.print(
                    "containerd %s, %d cores, %d MB in %d layers, medians of %d rounds after a warm-up",
                    version, cores, image.bytes() / 1_000_000, image.layers().size(), rounds.measured());
            System.out.println("way           seconds  ratio    CPU s  ratio  same tree");
            List<String> json = rows.stream().map(this::report).toList();
            List<Double> baseline =
                    rows.getFirst().pulls.stream().map(Pull::seconds).toList();
            return Bench.format(
                    "{\"rows\":[%s],\"containerd\":\"%s\",\"bytes\":%d,\"rounds\":%d,\"noisy\":%b}",
                    String.join(",", json),
                    version,
                    image.bytes(),
                    rounds.measured(),
                    rounds.cutShort() || Measure.spread(baseline) > Measure.NOISE);
        }
    }

    /** The warm-up is for the JIT compiler, and so uses the small image and leaves out the ways without Ringpull. */
    private Rounds time(StartNode.Setup setup) throws IOException, InterruptedException {
        try (Started started = new Started()) {
            Map<Row, StartNode> nodes = new LinkedHashMap<>();
            for (Row row : rows) {
                nodes.put(row, new StartNode(setup, row.way, "w" + row.way.ordinal(), started));
            }
            Rounds rounds = run.rounds(Rounds.DEFAULT, Duration.ofMinutes(run.number("--minutes", MINUTES)));
            while (rounds.next()) {
                for (Row row : rows) {
                    if (!rounds.warmUp()) {
                        round(row, nodes.get(row), setup.images().getLast(), rounds);
                    } else if (row.way.hasDaemons()) {
                        round(new Row(row.way), nodes.get(row), setup.images().getFirst(), rounds);
                    }
                }
            }
            return rounds;
        }
    }

    private void round(Row row, StartNode node, StartImage image, Rounds rounds)
            throws IOException, InterruptedException {
        if (row.way == Way.ROLLED_OUT) {
            row.rollouts.add(pull(node, rounds, "rollout", () -> node.rollOut(image)));
        }
        row.pulls.add(pull(node, rounds, row.way.toString(), () -> node.pull(image)));
        node.checkUnpacked(image);
        if (rounds.measured() == 1) {
            row.trees.add(node.tree(image));
        }
        node.reset(image);
    }

    private Pull pull(StartNode node, Rounds rounds, String name, Timed action)
            throws IOException, InterruptedException {
        run.seconds("sync", "-f", run.directory().toString());
        node.awaitIdle();
        Map<String, Double> before = cpu(node);
        double seconds = action.seconds();
        node.awaitIdle();
        Map<String, Double> cpu = cpu(node);
        cpu.replaceAll((process, after) -> after - before.get(process));
        Pull pull = new Pull(seconds, cpu);
        String round = rounds.warmUp() ? "warm-up" : "round " + rounds.measured();
        Bench.print("%-8s %-12s %6.2f s, %6.2f CPU s", round, name, seconds, pull.cpuSeconds());
        return pull;
    }

    private static Map<String, Double> cpu(StartNode node) throws IOException {
        Map<String, Double> cpu = new LinkedHashMap<>();
        for (Map.Entry<String, Long> process : node.pids().entrySet()) {
            cpu.put(process.getKey(), Measure.cpuSeconds(process.getValue()));
            cpu.put(childOf(process.getKey()), Measure.cpuSecondsOfChildren(process.getValue()));
        }
        return cpu;
    }

    private static String childOf(String process) {
        return process.equals(StartNode.UNPACKER) ? "extractor" : process + "'s children";
    }

    /** Sampling costs CPU time and needs the pools of a large node, so it has a pull of its own, with new processes. */
    private void sample(Row row, StartNode.Setup setup) throws IOException, InterruptedException {
        try (Started started = new Started()) {
            StartNode node = new StartNode(setup, row.way, "s" + row.way.ordinal(), started);
            node.awaitIdle();
            Map<String, ProcessSamples> samples = new LinkedHashMap<>();
            for (Map.Entry<String, Long> process : node.pids().entrySet()) {
                samples.put(process.getKey(), ProcessSamples.start(process.getValue()));
            }
            StartImage image = setup.images().getLast();
            node.pull(image);
            for (String name : samples.keySet()) {
                ProcessSamples.Result result = samples.get(name).stop(name, childOf(name));
                row.stages.addAll(result.stages());
                if (name.equals(StartNode.UNPACKER)) {
                    row.unpackerMib = result.peakMib();
                }
            }
            row.stages.sort(Comparator.comparingDouble(Stage::seconds).reversed());
            node.checkUnpacked(image);
            row.trees.add(node.tree(image));
        }
    }

    /** Returns the median of each round's ratio to the baseline. */
    private double ratio(List<Pull> pulls, ToDoubleFunction<Pull> figure) {
        List<Pull> baseline = rows.getFirst().pulls;
        return Measure.median(IntStream.range(0, baseline.size())
                .mapToDouble(i -> figure.applyAsDouble(pulls.get(i)) / figure.applyAsDouble(baseline.get(i)))
                .toArray());
    }

    private String report(Row row) {
        boolean isSame = row.trees.size() == 1 && row.trees.equals(rows.getFirst().trees);
        List<String> keys = new ArrayList<>();
        keys.add(Bench.format("\"way\":\"%s\",\"same_tree\":%b", row.way, isSame));
        keys.add(report(row.pulls, row.way.toString(), "", isSame ? "yes" : "NO"));
        if (!row.rollouts.isEmpty()) {
            keys.add(report(row.rollouts, "its rollout", "rollout_", ""));
        }
        if (!row.stages.isEmpty()) {
            keys.add(reportSample(row));
        }
        return "{" + String.join(",", keys) + "}";
    }

    private String report(List<Pull> pulls, String name, String keyPrefix, String sameTree) {
        double seconds = Measure.median(pulls, Pull::seconds);
        double secondsRatio = ratio(pulls, Pull::seconds);
        double cpu = Measure.median(pulls, Pull::cpuSeconds);
        double cpuRatio = ratio(pulls, Pull::cpuSeconds);
        List<Stage> processes = pulls.getFirst().cpu.keySet().stream()
                .map(process -> new Stage(process, Measure.median(pulls, pull -> pull.cpu.get(process))))
                .filter(process -> process.seconds() > 0)
                .toList();
        Bench.print(
                "%-12s %8.2f %6.3f %8.2f %6.3f %10s%n    CPU s: %s",
                name, seconds, secondsRatio, cpu, cpuRatio, sameTree, list(processes.stream(), "%s %.2f"));
        return Bench.format(
                        "\"@seconds\":%.3f,\"@seconds_ratio\":%.4f,\"@cpu_s\":%.3f,\"@cpu_ratio\":%.4f,\"@cpu_s_by_process\":{%s}",
                        seconds, secondsRatio, cpu, cpuRatio, list(processes.stream(), "\"%s\":%.2f"))
                .replace("@", keyPrefix);
    }

    private String reportSample(Row row) {
        Stage busiest = row.stages.getFirst();
        Bench.print("    serial stages: %s", list(row.stages.stream().limit(STAGES_PRINTED), "%s %.2f"));
        if (row.way.unpacks()) {
            Bench.print("    unpacker: %.0f MiB", row.unpackerMib);
        }
        return Bench.format(
                "\"serial_s\":%.3f,\"serial_ratio\":%.3f,\"serial_stage\":\"%s\",\"unpacker_mib\":%s",
                busiest.seconds(),
                busiest.seconds() / Measure.median(rows.getFirst().pulls, Pull::cpuSeconds),
                busiest.name(),
                row.way.unpacks() ? Math.round(row.unpackerMib) : "null");
    }

    private static String list(Stream<Stage> stages, String format) {
        return stages.map(stage -> Bench.format(format, stage.name(), stage.seconds()))
                .collect(Collectors.joining(", "));
    }
}
