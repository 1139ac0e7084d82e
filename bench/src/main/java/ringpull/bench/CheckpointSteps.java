package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;

/**
 * One node publishes weights under a name, and the others wait for them with {@code pull --wait}. A round publishes a first version,
 * which has no base, then a training step, then unrelated weights. Each time runs from the start of {@code add} until the last pull ends.
 */
final class CheckpointSteps {
    private static final double CHANGED = 0.02;
    private static final long WARM_UP_BYTES = 32 << 20;
    private static final Duration TIME_MAX = Duration.ofSeconds(220);
    private static final Duration PULL_MAX = Duration.ofMinutes(15);

    private final Run run;
    private final Lab lab;
    private final Weights weights;
    private final long bytes;
    private final List<Lab.Host> hosts = new ArrayList<>();
    private final List<NodeProcess> nodes = new ArrayList<>();

    private record Step(String name, double seconds, double movedShare, double fullSeconds) {}

    CheckpointSteps(Run run, Lab lab, Weights weights) throws IOException {
        this.run = run;
        this.lab = lab;
        this.weights = weights;
        this.bytes = run.size("--size", "512MiB");
    }

    /** Returns one row for each of the wanted cases that this class implements. */
    List<Deltas.Row> measure(List<String> wanted) throws IOException, InterruptedException {
        List<String> cases =
                Stream.of("checkpoint", "unrelated").filter(wanted::contains).toList();
        if (cases.isEmpty()) {
            return List.of();
        }
        System.out.println("weights: " + weights.origin() + "; the change of 2 % of the values is simulated");
        List<Step> steps = new ArrayList<>();
        try (Started started = new Started()) {
            start(started);
            var _ = round(0, Math.min(bytes, WARM_UP_BYTES), List.of("checkpoint"));
            Rounds rounds = run.rounds(3, TIME_MAX);
            var _ = rounds.next(); // the warm-up
            while (rounds.next()) {
                steps.addAll(round(rounds.measured(), bytes, cases));
            }
        }
        List<Deltas.Row> rows = new ArrayList<>();
        for (String name : cases) {
            List<Step> own =
                    steps.stream().filter(step -> step.name.equals(name)).toList();
            rows.add(new Deltas.Row(
                    name,
                    bytes,
                    Measure.median(own, Step::movedShare),
                    Measure.median(own, Step::seconds),
                    Measure.median(own, Step::fullSeconds)));
        }
        return rows;
    }

    private void start(Started started) throws IOException, InterruptedException {
        BenchCertificates certificates = BenchCertificates.make(run);
        long count = 1 + run.number("--nodes", 7);
        for (int i = 0; i < count; i++) {
            Lab.Host host = lab.host();
            lab.shape(host, run.mbit("--rate", "200mbit"));
            NodeConfig.Certificates own = certificates.of(host.name(), host.address());
            NodeConfig config = NodeConfig.first(run.file(host.name()), host.name(), List.of())
                    .peer("address = \"" + host.address() + "\"")
                    .more("[limits]\nback_off = false") // the nodes share this host's CPUs
                    .certificates(own.cert(), own.key(), own.ca())
                    .quota((4 * bytes >> 20) + 64 + " MiB");
            hosts.add(host);
            nodes.add(started.add(NodeProcess.start(
                    i == 0 ? config : config.joining(nodes.getFirst().control()), host.enter(), List.of())));
        }
        for (NodeProcess node : nodes) {
            node.await("the ring", PULL_MAX, () -> members(node) == count);
        }
    }

    private int members(NodeProcess node) throws IOException {
        try (ControlClient client = ControlClient.open(node.socket())) {
            return client.ringOrder(Digest.of(new byte[0]).toString(), 1).getEligible();
        }
    }

    private List<Step> round(int number, long sizeBytes, List<String> cases) throws IOException, InterruptedException {
        String name = "ring://round" + number;
        Path file = Files.createDirectories(run.file("checkpoint")).resolve("model.safetensors");
        weights.write(file, sizeBytes, 2 * number, 0, 1);
        double fullSeconds = publish(name, file, "whole", 0).seconds;
        List<Step> steps = new ArrayList<>();
        for (String next : cases) {
            boolean isStep = next.equals("checkpoint");
            weights.write(file, sizeBytes, 2 * number + (isStep ? 0 : 1), isStep ? CHANGED : 0, 2 + number);
            steps.add(publish(name, file, next, fullSeconds));
        }
        run.seconds(command(nodes.getFirst(), "rm", "--everywhere", name));
        return steps;
    }

    private Step publish(String name, Path file, String label, double fullSeconds)
            throws IOException, InterruptedException {
        run.seconds("sync", "-f", file.toString());
        List<Process> pulls = new ArrayList<>();
        for (NodeProcess node : nodes.subList(1, nodes.size())) {
            Path log = run.file(node.name() + ".pull");
            Process pull = new ProcessBuilder(command(node, "pull", "--wait", name))
                    .redirectErrorStream(true)
                    .redirectOutput(log.toFile())
                    .start();
            node.await(
                    "pull --wait",
                    PULL_MAX,
                    () -> !pull.isAlive() || Files.readString(log).contains("waiting"));
            pulls.add(pull);
        }
        long[] before = Lab.carried(hosts);
        long[] ticks = Measure.cpuTicks();
        double cpuBefore = cpuSeconds();
        long start = System.nanoTime();
        double addSeconds = run.seconds(
                command(nodes.getFirst(), "add", String.valueOf(file.getParent()), "--name", name, "--copies=1"));
        for (int i = 0; i < pulls.size(); i++) {
            if (!pulls.get(i).waitFor(PULL_MAX) || pulls.get(i).exitValue() != 0) {
                throw new IOException("a pull has failed: "
                        + Files.readString(run.file(nodes.get(i + 1).name() + ".pull")));
            }
        }
        double seconds = Measure.secondsSince(start);
        double busy = Measure.busyShare(ticks, Measure.cpuTicks());
        double cpu = cpuSeconds() - cpuBefore;
        long[] after = Lab.carried(hosts);
        double share = (double) IntStream.range(0, after.length)
                        .mapToLong(i -> after[i] - before[i])
                        .max()
                        .orElseThrow()
                / Files.size(file);
        check(nodes.getLast(), file);
        Bench.print(
                "%s, %s: %.2f s, of which add %.2f s; %.1f %% on the busiest link; daemons used %.1f CPU s, CPUs %.0f"
                        + " %% busy",
                name, label, seconds, addSeconds, 100 * share, cpu, 100 * busy);
        return new Step(label, seconds, share, fullSeconds);
    }

    private double cpuSeconds() throws IOException {
        double seconds = 0;
        for (NodeProcess node : nodes) {
            seconds += Measure.cpuSeconds(node.pid());
        }
        return seconds;
    }

    private static void check(NodeProcess node, Path file) throws IOException {
        try (Stream<Path> stored = Files.list(node.config().directory().resolve("state/blobs/sha256"))) {
            for (Path blob : stored.toList()) {
                if (Files.mismatch(blob, file) < 0) {
                    return;
                }
            }
        }
        throw new IOException(node.name() + " does not have the published bytes");
    }

    private static String[] command(NodeProcess node, String... arguments) throws IOException {
        return NodeProcess.command(Stream.concat(
                                Stream.of(arguments),
                                Stream.of("--socket", node.socket().toString()))
                        .toList())
                .toArray(String[]::new);
    }
}
