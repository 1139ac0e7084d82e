package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SwarmSimulation;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;

/**
 * Daemons on slow links pull a whole image at once, as containerd does: tag, manifest, config, and then three layers at a time.
 *
 * <p>The ring has a secret, the registry is nginx without TLS, and the client is curl. It requests the layers in order,
 * which containerd 2.3 does not always do. The daemons are not warmed up. The ideal is the time of one copy over the
 * slowest link, with 4.5 % for headers. Copies are counted at the network device, with headers and retransmissions. If
 * {@code cpu_busy} is near 1, the time measures this machine and not the swarm. The scenario checks for failed requests
 * and further copies, and has no goal for the time.
 *
 * <p>Each shape is also run in the simulation, with the same layers, nodes and rates, and the same share for headers.
 * The simulation leaves out the tag, the manifest and the config.
 */
final class Crowd {
    /** Bytes on the wire for each byte of content. */
    private static final double WIRE_OVERHEAD = 1.045;

    private static final int LAYERS_AT_ONCE = 3;

    private final Run run;
    private final List<Node> ring = new ArrayList<>();
    private final AtomicLong failed = new AtomicLong();
    private final long mbit;
    private final long originMbit;

    private record Node(Lab.Host host, BenchNode daemon) {}

    /** What a node has used so far. */
    private record Usage(Node node, long sentBytes, ThreadTimes cpu) {
        static Usage of(Node node) throws IOException {
            return new Usage(node, Lab.sentBy(List.of(node.host)), ThreadTimes.of(node.daemon.pid()));
        }
    }

    Crowd(Run run) throws IOException {
        this.run = run;
        mbit = run.mbit("--rate", "20mbit");
        originMbit = run.mbit("--origin-rate", mbit + "mbit");
    }

    String measure() throws IOException, InterruptedException {
        try (Started started = new Started()) {
            Lab lab = Lab.open(run);
            Lab.Host originHost = lab.host();
            lab.shape(originHost, originMbit);
            CountedOrigin origin = started.add(CountedOrigin.start(run, originHost));
            String[] shapes = run.text("--shapes", "one").split(",", -1);
            List<CrowdImage> images = new ArrayList<>();
            for (String shape : shapes) {
                images.add(CrowdImage.write(origin.www(), images.size(), layerSizes(shape)));
            }
            startRing(lab, origin, started);
            List<String> rows = new ArrayList<>();
            for (String shape : shapes) {
                rows.add(row(shape, images.get(rows.size()), origin, originHost));
            }
            return "{\"rows\":[" + String.join(",", rows) + "]}";
        }
    }

    private List<Long> layerSizes(String shape) throws IOException {
        return CrowdImage.layerSizes(shape.replace(":warm", ""), run.size("--size", "96MiB"), run.number("--seed", 1));
    }

    private void startRing(Lab lab, CountedOrigin origin, Started started) throws IOException, InterruptedException {
        Path secret = run.file("secret");
        RingSecret.create().write(secret);
        while (ring.size() < run.number("--nodes", 14)) {
            Lab.Host host = lab.host();
            lab.shape(host, mbit);
            NodeConfig config = BenchNode.config(run, host, origin, Optional.empty())
                    .quota("8 GiB")
                    .peer("address = '" + host.address() + "'", "secret_file = '" + secret + "'");
            config = ring.isEmpty()
                    ? config
                    : config.joining(ring.getFirst().daemon.control());
            ring.add(new Node(host, started.add(BenchNode.start(run, config, host.enter()))));
        }
        for (Node node : ring) {
            node.daemon.awaitMembers(ring.size());
        }
    }

    private String row(String shape, CrowdImage image, CountedOrigin origin, Lab.Host originHost)
            throws IOException, InterruptedException {
        boolean isWarm = shape.endsWith(":warm");
        List<Node> pullers = ring.subList(isWarm ? 1 : 0, ring.size());
        failed.set(0);
        if (isWarm) {
            warm(image, pullers);
        }
        origin.resetCounts();
        long originBefore = Lab.sentBy(List.of(originHost));
        List<Usage> before = new ArrayList<>();
        for (Node node : ring) {
            before.add(Usage.of(node));
        }
        double seconds;
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            seconds = Collections.max(ColdStart.all(
                    threads,
                    pullers.stream()
                            .<Callable<Double>>map(node -> () -> pull(node, image))
                            .toList()));
        }
        double ideal = image.bytes() * 8 * WIRE_OVERHEAD / 1e6 / (isWarm ? mbit : Math.min(mbit, originMbit));
        double copies = (double) (Lab.sentBy(List.of(originHost)) - originBefore) / image.bytes();
        Bench.print(
                "%s: last node %.1f s = %.2f x ideal, %.2f copies from the registry, %d failed requests",
                shape, seconds, seconds / ideal, copies, failed.get());
        return Bench.format(
                "{\"shape\":\"%s\",\"pullers\":%d,\"failed\":%d,\"ideal_s\":%.1f,\"last_s\":%.1f,\"last_over_ideal\":%.2f,"
                    + "\"registry_copies\":%.2f,\"registry_requests\":%d,\"layers\":%d,%s,%s}",
                shape,
                pullers.size(),
                failed.get(),
                ideal,
                seconds,
                seconds / ideal,
                copies,
                origin.sent("").requests(),
                image.layers().size(),
                costs(before, pullers.size(), image.bytes(), seconds),
                simulate(shape, image.bytes(), isWarm, ideal));
    }

    /** Returns the figures of {@code swarm-sim} for the same pull, which show how far the simulation can be trusted. */
    private String simulate(String shape, long bytes, boolean isWarm, double idealSeconds) throws IOException {
        SwarmSimulation simulation = new SwarmSimulation(Scenario.of(ring.size(), bytes)
                        .link(contentBytesPerSecond(mbit))
                        .origin(contentBytesPerSecond(originMbit)))
                .withBlobs(layerSizes(shape), LAYERS_AT_ONCE)
                .withHolders(isWarm ? 1 : 0)
                .startAll();
        if (!simulation.runUntilHealthyAreDone(100 * idealSeconds + 60)) {
            throw new IOException("the simulation of " + shape + " did not finish: " + simulation.describe());
        }
        double overIdeal = simulation.slowestSeconds() / idealSeconds;
        double copies = simulation.egress() * WIRE_OVERHEAD;
        Bench.print("  simulated: %.2f x ideal, %.2f copies from the registry", overIdeal, copies);
        return Bench.format("\"simulated_over_ideal\":%.2f,\"simulated_copies\":%.2f", overIdeal, copies);
    }

    private static long contentBytesPerSecond(long mbit) {
        return Math.round(mbit * 1e6 / 8 / WIRE_OVERHEAD);
    }

    private void warm(CrowdImage image, List<Node> pullers) throws IOException, InterruptedException {
        var _ = pull(ring.getFirst(), image);
        for (Node node : pullers) {
            for (String layer : image.layers()) {
                node.daemon.awaitHolders(layer, 1);
            }
        }
    }

    /** Prints where the CPU time went, and returns the figures of the nodes. */
    private static String costs(List<Usage> before, int pullers, long bytes, double seconds) throws IOException {
        Map<String, Double> byPool = new TreeMap<>();
        double cpu = 0;
        double peakMib = 0;
        long sentMax = 0;
        long connections = 0;
        for (Usage earlier : before) {
            Usage now = Usage.of(earlier.node);
            ThreadTimes used = now.cpu.since(earlier.cpu);
            used.threads().forEach(thread -> byPool.merge(thread.pool(), thread.seconds() / pullers, Double::sum));
            cpu += used.seconds();
            sentMax = Math.max(sentMax, now.sentBytes - earlier.sentBytes);
            peakMib = Math.max(peakMib, now.node.daemon.peakMib());
            connections = Math.max(connections, connections(now.node));
        }
        double busy = cpu / seconds / Runtime.getRuntime().availableProcessors();
        Bench.print("  %.2f CPU s per node; the daemons used %.0f %% of the CPUs", cpu / pullers, 100 * busy);
        byPool.entrySet().stream()
                .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
                .limit(8)
                .forEach(pool -> Bench.print("  %6.2f %s", pool.getValue(), pool.getKey()));
        return Bench.format(
                "\"busiest_node_copies\":%.2f,\"cpu_busy\":%.2f,\"cpu_s_per_node\":%.2f,\"most_connections\":%d,\"peak_mib\":%.0f",
                (double) sentMax / bytes, busy, cpu / pullers, connections, peakMib);
    }

    /** Counts the established TCP connections of a node's host. */
    private static long connections(Node node) throws IOException {
        long count = 0;
        for (String table : List.of("tcp", "tcp6")) {
            Path file = Path.of("/proc/" + node.daemon.pid() + "/net/" + table);
            count += Files.exists(file)
                    ? Files.readAllLines(file).stream()
                            .filter(line -> line.contains(" 01 "))
                            .count()
                    : 0;
        }
        return count;
    }

    private double pull(Node node, CrowdImage image) throws IOException, InterruptedException {
        long start = System.nanoTime();
        request(node, List.of(CrowdImage.MANIFESTS + image.tag()), "--head");
        request(node, List.of(CrowdImage.MANIFESTS + image.manifest(), RandomBlob.PATH + image.config()));
        request(
                node,
                image.layers().stream().map(layer -> RandomBlob.PATH + layer).toList(),
                "--parallel",
                "--parallel-immediate",
                "--parallel-max",
                String.valueOf(LAYERS_AT_ONCE));
        return Measure.secondsSince(start);
    }

    /** Counts the requests that containerd would repeat at the registry. */
    private void request(Node node, List<String> paths, String... options) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(node.host.enter());
        command.addAll(List.of(
                "curl",
                "-s",
                "-m",
                "600",
                "-A",
                "containerd/2.3.7",
                "-H",
                "Accept: " + CrowdImage.MEDIA_TYPE,
                "-w",
                "%{http_code} %{exitcode} after %{time_total} s and %{size_download} bytes: %{url}\n"));
        command.addAll(List.of(options));
        paths.forEach(path -> command.addAll(
                List.of("-o", "/dev/null", node.daemon.mirror().resolve("/" + path) + "?ns=" + BenchNode.REGISTRY)));
        Process curl = new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (var out = curl.inputReader()) {
            List<String> answers = out.lines().toList();
            List<String> failures =
                    answers.stream().filter(line -> !line.startsWith("200 0 ")).toList();
            failed.addAndGet(paths.size() - answers.size() + failures.size());
            if (!failures.isEmpty()) {
                Bench.print(
                        "%s: HTTP status and curl's exit code %s%n%s",
                        node.host.name(), failures.getFirst(), node.daemon.lastLogLines());
            }
        }
        curl.waitFor();
    }
}
