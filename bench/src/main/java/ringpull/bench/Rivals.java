package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.cli.demo.Containerd;
import ringpull.cli.demo.NodeConfig;
import ringpull.cli.demo.SampleImage;

/**
 * containerd pulls the same images through Ringpull, through Spegel, and without a mirror: on one node while another holds the
 * image, and on all nodes at once while nobody does.
 */
final class Rivals {
    private static final int NODES = 4;
    private static final long BYTES = 256 << 20;
    private static final int FIRST_COLD_IMAGE = 3;
    private static final Duration WARM_END = Duration.ofMinutes(4);
    private static final Duration END = Duration.ofMinutes(9);

    private final Run run;
    private final Path spegel;
    private final long bytes;
    private final long mbit;

    /** The one case that is measured; empty: both. */
    private final String only;

    private boolean cutShort;

    Rivals(Run run) throws IOException {
        this.run = run;
        this.spegel = Path.of(run.argument("the path of a Spegel binary")).toAbsolutePath();
        this.bytes = run.number("--bytes", BYTES);
        this.mbit = SwarmSim.rate(run.text("--rate", "200mbit")) * 8 / 1_000_000;
        this.only = run.text("--case", "");
        if (!List.of("", "warm", "cold").contains(only)) {
            throw new IOException("--case takes warm or cold, not " + only);
        }
    }

    private record Node(Lab.Host host, Containerd containerd, BenchNode ringpull, SpegelNode spegel) {
        PullingClient client() {
            return new PullingClient.OfContainerd(containerd);
        }
    }

    /** What pulls through one system took, a figure for each round. */
    private record Row(
            String when,
            String system,
            Optional<Function<Node, MirrorNode>> mirror,
            List<Double> seconds,
            List<Double> egress,
            List<Double> cpu,
            List<Double> resident) {
        Row(String when, String system, Optional<Function<Node, MirrorNode>> mirror) {
            this(when, system, mirror, new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        }

        /** The median of each round's ratio. */
        double secondsOver(Row other) {
            return Measure.median(IntStream.range(0, seconds.size())
                    .mapToDouble(round -> seconds.get(round) / other.seconds.get(round))
                    .toArray());
        }

        /** CPU seconds of all nodes' mirrors so far. */
        double cpuSeconds(List<Node> nodes) throws IOException {
            double seconds = 0;
            for (Node node : mirror.isPresent() ? nodes : List.<Node>of()) {
                seconds += mirror.get().apply(node).cpuSeconds();
            }
            return seconds;
        }
    }

    String measure() throws IOException, InterruptedException {
        Optional<String> unavailable = Containerd.unavailable();
        if (unavailable.isPresent()) {
            throw new IOException(unavailable.get());
        }
        Lab lab = Lab.open(run);
        try (Started started = new Started();
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Lab.Host far = lab.host();
            CountedOrigin origin = started.add(CountedOrigin.start(run, far));
            List<Node> nodes = new ArrayList<>();
            for (int i = 0; i < NODES; i++) {
                nodes.add(start(lab.host(), origin, nodes, started));
            }
            for (Node node : nodes) {
                node.ringpull.awaitMembers(NODES);
                node.spegel.awaitReady();
            }
            List<Row> rows = new ArrayList<>();
            if (!only.equals("cold")) {
                rows.addAll(warm(nodes, origin, threads));
            }
            if (!only.equals("warm")) {
                lab.shape(far, mbit);
                for (Node node : nodes) {
                    lab.shape(node.host, mbit);
                }
                rows.addAll(cold(nodes, origin, threads));
            }
            return report(rows);
        }
    }

    private List<Row> warm(List<Node> nodes, CountedOrigin origin, ExecutorService threads)
            throws IOException, InterruptedException {
        List<ServedImage> images =
                List.of(ServedImage.write(run, origin.www(), 1, bytes), ServedImage.write(run, origin.www(), 2, bytes));
        List<Row> rows = List.of(
                new Row("warm", "ringpull", Optional.of(Node::ringpull)),
                new Row("warm", "spegel", Optional.of(Node::spegel)));
        Rounds rounds = run.rounds(Rounds.USUAL, only.isEmpty() ? WARM_END : END);
        while (rounds.next()) {
            ServedImage image = images.get(rounds.turn());
            Node holder = nodes.getFirst();
            holder.client().pull(image.name(), origin.url(), Optional.of(holder.ringpull.mirror()));
            Node puller = nodes.get(1);
            for (SampleImage.Blob layer : image.layers()) {
                puller.ringpull.awaitHolders(layer.digest().hex(), 1);
            }
            puller.spegel.awaitHolder(image);
            for (Row row : rounds.turn() == 0 ? rows : rows.reversed()) {
                pull(row, nodes, List.of(puller), image, origin, threads, !rounds.warmUp());
            }
            holder.client().forget(image.name());
        }
        cutShort |= rounds.cutShort();
        return rows;
    }

    private List<Row> cold(List<Node> nodes, CountedOrigin origin, ExecutorService threads)
            throws IOException, InterruptedException {
        List<Row> rows = Stream.of(
                        new Row("cold", "direct", Optional.empty()),
                        new Row("cold", "spegel", Optional.of(Node::spegel)),
                        new Row("cold", "ringpull", Optional.of(Node::ringpull)))
                .filter(row -> row.system.equals("ringpull") || !run.has("--no-direct"))
                .toList();
        Rounds rounds = run.rounds(Rounds.USUAL, END);
        for (int number = FIRST_COLD_IMAGE; rounds.next(); number++) {
            ServedImage image = ServedImage.write(run, origin.www(), number, bytes); // no node has a layer of it
            for (Row row : rows) {
                pull(row, nodes, nodes, image, origin, threads, !rounds.warmUp());
            }
        }
        cutShort |= rounds.cutShort();
        return rows;
    }

    /** Each daemon has room for one image, so that no turn finds its own there. */
    private Node start(Lab.Host host, CountedOrigin origin, List<Node> others, Started started)
            throws IOException, InterruptedException {
        Containerd containerd = started.add(Containerd.start(run.file("c" + others.size()), false, host.enter()));
        NodeConfig config = NodeConfig.first(
                        run.file(host.name()),
                        host.name(),
                        List.of(NodeConfig.Registry.open(BenchNode.REGISTRY, origin.url())))
                .peer("address = \"" + host.address() + "\"", "insecure = true")
                .quota(((bytes + bytes / ServedImage.LAYERS / 2) >> 20) + " MiB");
        BenchNode ringpull = started.add(BenchNode.start(
                run,
                others.isEmpty()
                        ? config
                        : config.joining(others.getFirst().ringpull().control()),
                host.enter()));
        SpegelNode rival = started.add(SpegelNode.start(
                run,
                spegel.toString(),
                host,
                containerd,
                others.stream().map(Node::spegel).findFirst()));
        return new Node(host, containerd, ringpull, rival);
    }

    /** Pulls on some nodes at once; afterwards their containerds have nothing. */
    private void pull(
            Row row,
            List<Node> all,
            List<Node> pulling,
            ServedImage image,
            CountedOrigin origin,
            ExecutorService threads,
            boolean counts)
            throws IOException, InterruptedException {
        run.seconds("sync", "-f", run.directory().toString()); // else it waits for what earlier ones wrote
        long sent = sent(origin, image);
        double cpu = row.cpuSeconds(all);
        List<Callable<Double>> pulls = pulling.stream()
                .<Callable<Double>>map(node -> () -> {
                    long start = System.nanoTime();
                    node.client()
                            .pull(
                                    image.name(),
                                    origin.url(),
                                    row.mirror.map(of -> of.apply(node).mirror()));
                    return (System.nanoTime() - start) / 1e9;
                })
                .toList();
        List<Double> seconds = ColdStart.all(threads, pulls);
        if (counts) {
            row.seconds.add(Collections.max(seconds));
            row.egress.add((double) (sent(origin, image) - sent) / bytes);
            row.cpu.add((row.cpuSeconds(all) - cpu) * 1e9 / (bytes * pulling.size()));
            row.resident.add(
                    row.mirror.isPresent()
                            ? row.mirror.get().apply(pulling.getFirst()).residentMib()
                            : 0);
        }
        for (Node node : pulling) {
            node.client().forget(image.name());
        }
    }

    private static long sent(CountedOrigin origin, ServedImage image) throws IOException {
        long sent = 0;
        for (SampleImage.Blob layer : image.layers()) {
            sent += origin.sent(layer.digest().hex()).bytes();
        }
        return sent;
    }

    private String report(List<Row> rows) {
        System.out.println(Bench.format(
                "%d MiB; cold: %d nodes at once, links and registry at %d Mbit/s", bytes >> 20, NODES, mbit));
        System.out.println(Bench.format(
                "%-6s %-10s %8s %10s %18s %14s %14s",
                "case", "mirror", "seconds", "vs spegel", "registry, copies", "CPU s per GB", "MiB"));
        boolean noisy = cutShort;
        List<String> json = new ArrayList<>();
        for (Row row : rows) {
            double seconds = Measure.median(row.seconds);
            double egress = Measure.median(row.egress);
            double cpu = Measure.median(row.cpu);
            double resident = Measure.median(row.resident);
            String ratio = rows.stream()
                    .filter(rival -> rival.when.equals(row.when) && rival.system.equals("spegel"))
                    .map(rival -> Bench.format("%.2f", row.secondsOver(rival)))
                    .findFirst()
                    .orElse("null");
            System.out.println(Bench.format(
                    "%-6s %-10s %8.2f %10s %18.2f %14.2f %14.0f",
                    row.when, row.system, seconds, ratio, egress, cpu, resident));
            noisy |= !row.system.equals("ringpull") && Measure.spread(row.seconds) > Measure.NOISE;
            json.add(Bench.format(
                    "{\"case\":\"%s\",\"system\":\"%s\",\"seconds\":%.3f,\"egress\":%.3f,\"cpu_s_per_gb\":%.3f,"
                            + "\"rss_mib\":%.0f,\"ratio_vs_spegel\":%s,\"rounds\":%d}",
                    row.when, row.system, seconds, egress, cpu, resident, ratio, row.seconds.size()));
        }
        return "{\"rows\":[" + String.join(",", json) + "],\"bytes\":" + bytes + ",\"noisy\":" + noisy + "}";
    }
}
