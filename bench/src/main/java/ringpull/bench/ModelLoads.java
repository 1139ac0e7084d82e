package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import ringpull.cli.demo.NodeConfig;
import ringpull.core.pki.Authority;

/** Hosts load the same new model at the same moment, straight from its hub and through their daemons; and one host alone. */
final class ModelLoads {
    private static final int SHARDS = 4;
    private static final long MIB = 1 << 20;

    /** Of the model with which the daemons warm up. */
    private static final long WARM_UP_BYTES = 64 * MIB;

    private final Run run;
    private final int nodes;
    private final long bytes;
    private final String rate;
    private final BenchCertificates certificates;

    /** Made so far. */
    private int models;

    ModelLoads(Run run) throws IOException {
        this.run = run;
        this.nodes = (int) run.number("--nodes", 4);
        this.bytes = SwarmSim.bytes(run.text("--size", "128MiB"));
        this.rate = run.text("--rate", "100mbit");
        this.certificates = BenchCertificates.make(run);
    }

    /** @param egress copies of the model that the hub has sent */
    private record Load(List<Double> seconds, double egress) {
        double last() {
            return Collections.max(seconds);
        }
    }

    /** A host, and where its loader finds the hub. */
    private record Loader(Lab.Host host, String hub) {}

    String measure() throws IOException, InterruptedException {
        Deque<BenchNode> ring = new ArrayDeque<>();
        Lab lab = Lab.open(run);
        Lab.Host far = lab.host();
        try (CountedOrigin hub = CountedOrigin.hub(run, far, certificates.of("hub", far.address()))) {
            long mbit = SwarmSim.rate(rate) * 8 / 1_000_000;
            lab.shape(far, mbit);
            List<Loader> direct = new ArrayList<>();
            List<Loader> through = new ArrayList<>();
            for (int i = 0; i < nodes; i++) {
                Lab.Host host = lab.host();
                lab.shape(host, mbit);
                BenchNode node = node(host, hub, Optional.ofNullable(ring.peekFirst()));
                ring.addLast(node);
                direct.add(new Loader(host, hub.hubUrl().toString()));
                through.add(new Loader(host, node.mirror() + "/hf"));
            }
            for (BenchNode node : ring) {
                node.awaitMembers(nodes);
            }
            load(through, hub, WARM_UP_BYTES);
            long[] busyBefore = Measure.cpuTicks();
            Load oneDirect = load(direct.subList(0, 1), hub, bytes);
            Load oneCold = load(through.subList(0, 1), hub, bytes);
            Load allThrough = load(through, hub, bytes);
            double busy = Measure.busyShare(busyBefore, Measure.cpuTicks());
            Load allDirect = load(direct, hub, bytes);
            return report(oneDirect, oneCold, allDirect, allThrough, busy);
        } finally {
            ring.forEach(BenchNode::close);
        }
    }

    /** A member with a certificate, as in a ring with a secret, that trusts the hub's authority. */
    private BenchNode node(Lab.Host host, CountedOrigin hub, Optional<BenchNode> seed)
            throws IOException, InterruptedException {
        NodeConfig.Certificates own = certificates.of(host.name(), host.address());
        NodeConfig config = NodeConfig.first(run.file(host.name()), host.name(), List.of())
                .peer("address = \"" + host.address() + "\"")
                .certificates(own.cert(), own.key(), own.ca())
                .quota(4 * bytes / MIB + " MiB")
                .more("[hub]\nendpoints = [\"" + hub.hubUrl() + "\"]\n");
        List<String> enter = new ArrayList<>(List.of("env", "SSL_CERT_FILE=" + own.ca()));
        enter.addAll(host.enter());
        return BenchNode.start(
                run, seed.isEmpty() ? config : config.joining(seed.get().control()), enter);
    }

    /** Of a model that is new. */
    private Load load(List<Loader> loaders, CountedOrigin hub, long modelBytes)
            throws IOException, InterruptedException {
        List<String> shards = new ArrayList<>();
        long shardBytes = modelBytes / SHARDS;
        for (int i = 0; i < SHARDS; i++) {
            shards.add(RandomBlob.write(hub.www(), models * SHARDS + i, shardBytes));
        }
        models++;
        List<Double> seconds;
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            seconds = ColdStart.all(
                    threads,
                    loaders.stream()
                            .<Callable<Double>>map(loader -> () -> seconds(loader, shards, shardBytes))
                            .toList());
        }
        long sentBytes = 0;
        for (String shard : shards) {
            sentBytes += hub.sent(shard).bytes();
            hub.remove(shard);
        }
        return new Load(seconds, (double) sentBytes / modelBytes);
    }

    /** All shards at once, as loaders read them; a hub or a mirror that is busy is asked again, as they do. */
    private double seconds(Loader loader, List<String> shards, long shardBytes)
            throws IOException, InterruptedException {
        Path authority = certificates.directory().resolve(Authority.CERTIFICATE_FILE);
        List<String> command = new ArrayList<>(loader.host.enter());
        command.addAll(List.of("curl", "-fL", "--no-progress-meter", "--parallel", "--cacert", authority.toString()));
        command.addAll(List.of("--retry", "5", "-w", "%{http_code} %header{x-error-message}\\n"));
        for (String shard : shards) {
            command.addAll(List.of("-o", "/dev/null", loader.hub + CountedOrigin.modelFile(shard, shardBytes)));
        }
        return run.seconds(command.toArray(String[]::new));
    }

    private String report(Load oneDirect, Load oneCold, Load allDirect, Load allThrough, double busy) {
        System.out.println(Bench.format("%d MiB in %d files, links and hub at %s", bytes / MIB, SHARDS, rate));
        System.out.println("                       from the hub   through Ringpull");
        System.out.println(Bench.format("one node             %12.2f s %16.2f s", oneDirect.last(), oneCold.last()));
        System.out.println(
                Bench.format("last of %d nodes      %12.2f s %16.2f s", nodes, allDirect.last(), allThrough.last()));
        System.out.println(Bench.format("copies from the hub  %14.3f %18.3f", allDirect.egress, allThrough.egress));
        System.out.println(Bench.format("CPUs busy                              %14.0f %%", 100 * busy));
        return Bench.format(
                "{\"nodes\":%d,\"rate\":\"%s\",\"bytes\":%d,\"direct_s\":%.3f,\"ringpull_s\":%.3f,\"last_node_s\":%.3f,"
                        + "\"one_direct_s\":%.3f,\"one_cold_s\":%.3f,\"direct_egress\":%.3f,\"ringpull_egress\":%.3f,"
                        + "\"host_busy\":%.2f}",
                nodes,
                rate,
                bytes,
                allDirect.last(),
                Measure.median(allThrough.seconds),
                allThrough.last(),
                oneDirect.last(),
                oneCold.last(),
                allDirect.egress,
                allThrough.egress,
                busy);
    }
}
