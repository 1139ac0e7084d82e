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

/** containerd pulls one image as it does for kubelet: from a registry on loopback, through a mirror, and with Ringpull's unpacker. */
final class StartBench {
    /** The scenario may take ten minutes. The remainder is for the sampled round. */
    private static final int MINUTES = 6;

    private static final int CORES = 32;
    private static final int STAGES_PRINTED = 4;

    private final Run run;

    /** The first is the baseline. */
    private final List<Row> rows = new ArrayList<>();

    StartBench(Run run) throws IOException {
        this.run = run;
        List<String> all = Stream.of(Way.values()).map(Way::toString).toList();
        List<String> chosen = List.of(run.text("--ways", String.join(",", all)).split(",", -1));
        if (!all.containsAll(chosen) || run.number("--rounds", 1) < 1) {
            throw new IOException("--ways takes one or more of " + String.join(",", all) + ", and --rounds at least 1");
        }
        Stream.of(Way.values())
                .filter(way -> way == Way.CONTAINERD || chosen.contains(way.toString()))
                .forEach(way -> rows.add(new Row(way)));
    }

    /** @param cpu the CPU seconds of each process */
    private record Pull(double seconds, Map<String, Double> cpu) {
        double cpuSeconds() {
            return cpu.values().stream().mapToDouble(Double::doubleValue).sum();
        }
    }

    private static final class Row {
        final Way way;
        final List<Pull> pulls = new ArrayList<>();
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
            StartImage image = StartImage.serve(run, registry.www());
            int cores = Runtime.getRuntime().availableProcessors();
            Rounds rounds = time(new StartNode.Setup(run, certificates, registry, image, cores));
            for (Row row : rows) {
                sample(row, new StartNode.Setup(run, certificates, registry, image, run.number("--cores", CORES)));
            }
            Bench.print(
                    "containerd %s, %d cores, %d MB in %d layers, medians of %d rounds after a warm-up",
                    version, cores, image.bytes() / 1_000_000, image.layers().size(), rounds.measured());
            System.out.println(
                    "way           seconds  ratio    CPU s  ratio  serial s  ratio  same tree  unpacker MiB");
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

    /** The warm-up is for the JIT compiler, and so leaves out the ways without Ringpull. */
    private Rounds time(StartNode.Setup setup) throws IOException, InterruptedException {
        try (Started started = new Started()) {
            Map<Row, StartNode> nodes = new LinkedHashMap<>();
            for (Row row : rows) {
                nodes.put(row, new StartNode(setup, row.way, "w" + row.way.ordinal(), started));
            }
            Rounds rounds = run.rounds(Rounds.DEFAULT, Duration.ofMinutes(run.number("--minutes", MINUTES)));
            while (rounds.next()) {
                for (Row row : rows) {
                    if (rounds.warmUp() && !row.way.hasDaemons()) {
                        continue;
                    }
                    StartNode node = nodes.get(row);
                    Pull pull = pull(node);
                    Bench.print(
                            "%-8s %-12s %6.2f s, %6.2f CPU s",
                            rounds.warmUp() ? "warm-up" : "round " + rounds.measured(),
                            row.way,
                            pull.seconds,
                            pull.cpuSeconds());
                    if (!rounds.warmUp()) {
                        row.pulls.add(pull);
                        row.trees.add(node.tree());
                    }
                    node.reset();
                }
            }
            return rounds;
        }
    }

    private Pull pull(StartNode node) throws IOException, InterruptedException {
        run.seconds("sync", "-f", run.directory().toString());
        node.awaitIdle(node.pids().values());
        Map<String, Double> before = cpu(node);
        double seconds = node.pull();
        node.awaitIdle(node.pids().values());
        Map<String, Double> cpu = cpu(node);
        cpu.replaceAll((name, after) -> after - before.get(name));
        node.checkUnpacked();
        return new Pull(seconds, cpu);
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
            node.awaitIdle(node.pids().values());
            Map<String, ProcessSamples> samples = new LinkedHashMap<>();
            for (Map.Entry<String, Long> process : node.pids().entrySet()) {
                samples.put(process.getKey(), ProcessSamples.start(process.getValue()));
            }
            node.pull();
            for (String name : samples.keySet()) {
                ProcessSamples.Result result = samples.get(name).stop(name, childOf(name));
                row.stages.addAll(result.stages());
                if (name.equals(StartNode.UNPACKER)) {
                    row.unpackerMib = result.peakMib();
                }
            }
            row.stages.sort(Comparator.comparingDouble(Stage::seconds).reversed());
            node.checkUnpacked();
            row.trees.add(node.tree());
        }
    }

    /** Returns the median of each round's ratio to the baseline. */
    private double ratio(Row row, ToDoubleFunction<Pull> figure) {
        List<Pull> baseline = rows.getFirst().pulls;
        return Measure.median(IntStream.range(0, baseline.size())
                .mapToDouble(i -> figure.applyAsDouble(row.pulls.get(i)) / figure.applyAsDouble(baseline.get(i)))
                .toArray());
    }

    private String report(Row row) {
        double seconds = Measure.median(row.pulls, Pull::seconds);
        double cpu = Measure.median(row.pulls, Pull::cpuSeconds);
        Stage busiest = row.stages.getFirst();
        double serialRatio = busiest.seconds() / Measure.median(rows.getFirst().pulls, Pull::cpuSeconds);
        boolean isSame = row.trees.size() == 1 && row.trees.equals(rows.getFirst().trees);
        List<Stage> processes = row.pulls.getFirst().cpu.keySet().stream()
                .map(name -> new Stage(name, Measure.median(row.pulls, pull -> pull.cpu.get(name))))
                .filter(process -> process.seconds() > 0)
                .toList();
        Bench.print(
                "%-12s %8.2f %6.2f %8.2f %6.2f %9.2f %6.3f %10s %13s%n    CPU s: %s%n    stages: %s",
                row.way,
                seconds,
                ratio(row, Pull::seconds),
                cpu,
                ratio(row, Pull::cpuSeconds),
                busiest.seconds(),
                serialRatio,
                isSame ? "yes" : "NO",
                row.way.unpacks() ? Math.round(row.unpackerMib) : "",
                list(processes.stream(), "%s %.2f"),
                list(row.stages.stream().limit(STAGES_PRINTED), "%s %.2f"));
        return Bench.format(
                "{\"way\":\"%s\",\"seconds\":%.3f,\"seconds_ratio\":%.3f,\"cpu_s\":%.3f,\"cpu_ratio\":%.3f,"
                        + "\"serial_s\":%.3f,\"serial_ratio\":%.3f,\"serial_stage\":\"%s\",\"same_tree\":%b,"
                        + "\"unpacker_mib\":%s,\"cpu_s_by_process\":{%s}}",
                row.way,
                seconds,
                ratio(row, Pull::seconds),
                cpu,
                ratio(row, Pull::cpuSeconds),
                busiest.seconds(),
                serialRatio,
                busiest.name(),
                isSame,
                row.way.unpacks() ? Math.round(row.unpackerMib) : "null",
                list(processes.stream(), "\"%s\":%.2f"));
    }

    private static String list(Stream<Stage> stages, String format) {
        return stages.map(stage -> Bench.format(format, stage.name(), stage.seconds()))
                .collect(Collectors.joining(", "));
    }
}
