package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import ringpull.cli.demo.NodeConfig;

/**
 * Daemons on hosts of their own want the same blob at the same moment, and nobody has it: how long the last one takes,
 * and how often the blob leaves the origin, which has one such link too.
 */
final class ColdStart {
    private static final int ROUNDS = 3;
    private static final long MIB = 1 << 20;

    /** Rounds that warm the daemons' JIT and are not counted: eight of them share the cores of one machine here. */
    private static final int WARM_UPS = 2;

    private static final double BUSY_MOST = 0.8;

    private final Run run;
    private final int nodes;
    private final long bytes;
    private final String rate;
    private final boolean kill;
    private final boolean racks;
    private final Optional<BenchCertificates> certificates;

    ColdStart(Run run) throws IOException {
        this.run = run;
        this.nodes = (int) run.number("--nodes", 8);
        this.racks = run.has("--two-racks");
        this.bytes = SwarmSim.bytes(run.text("--size", racks ? "32MiB" : "256MiB"));
        this.rate = run.text("--rate", "200mbit");
        this.kill = run.has("--kill");
        this.certificates = run.has("--tls") ? Optional.of(BenchCertificates.make(run)) : Optional.empty();
    }

    /** One cold start; times by the slowest, and those of hosts that were killed are left out. */
    private record Round(List<Double> seconds, CountedOrigin.Sent sent, double crossed, double cpuPerGb, double busy) {
        double last() {
            return Collections.max(seconds);
        }
    }

    /** The least work that a node could do: curl writes the blob to a file, and OpenSSL hashes that once. */
    private record OneAlone(double seconds, double cpuPerGb) {}

    String measure() throws IOException, InterruptedException {
        int rounds = (int) run.number("--rounds", kill ? 1 : ROUNDS);
        Lab lab = Lab.open(run);
        try (Started started = new Started();
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Lab.Host far = lab.host();
            CountedOrigin origin = started.add(CountedOrigin.start(run, far));
            lab.shape(far, mbit());
            if (racks) {
                lab.secondRack(mbit() / 10);
            }
            List<Lab.Host> hosts = new ArrayList<>();
            List<BenchNode> ring = new ArrayList<>();
            for (int i = 0; i < nodes; i++) {
                Lab.Host host = lab.host(racks && i % 2 == 1);
                lab.shape(host, mbit());
                hosts.add(host);
                Optional<String> seed = ring.isEmpty()
                        ? Optional.empty()
                        : Optional.of(ring.getFirst().control());
                BenchNode node =
                        started.add(node(host, origin, seed, (rounds + 4) * bytes, racks ? "rack" + i % 2 : ""));
                ring.add(node);
            }
            for (BenchNode node : ring) {
                node.awaitMembers(nodes);
            }
            String one = RandomBlob.write(origin.www(), 100, bytes);
            OneAlone alone = alone(hosts.getFirst(), origin, one);
            double ideal = alone.seconds;
            for (int i = 0; i < WARM_UPS; i++) {
                round(threads, ring, origin, RandomBlob.write(origin.www(), 99 - i, bytes), ideal, false);
            }
            List<Round> measured = new ArrayList<>();
            for (int i = 0; i < rounds; i++) {
                measured.add(round(threads, ring, origin, RandomBlob.write(origin.www(), i, bytes), ideal, kill));
            }
            boolean rivals = !run.has("--no-direct");
            Optional<Double> direct =
                    rivals ? Optional.of(direct(threads, hosts, origin, one) / ideal) : Optional.empty();
            Optional<BitTorrent.Outcome> torrent = rivals && !kill && !racks && BitTorrent.isInstalled()
                    ? Optional.of(BitTorrent.race(run, far, hosts, origin.www().resolve(RandomBlob.PATH + one)))
                    : Optional.empty();
            return report(alone, measured, direct, torrent);
        }
    }

    private long mbit() throws IOException {
        return SwarmSim.rate(rate) * 8 / 1_000_000;
    }

    private BenchNode node(Lab.Host host, CountedOrigin origin, Optional<String> seed, long quota, String rack)
            throws IOException, InterruptedException {
        NodeConfig config = NodeConfig.first(
                        run.file(host.name()),
                        host.name(),
                        List.of(NodeConfig.Registry.open(BenchNode.REGISTRY, origin.url())))
                .peer("address = \"" + host.address() + "\"", "insecure = " + certificates.isEmpty())
                .quota(quota / MIB + " MiB")
                .rack(rack);
        if (certificates.isPresent()) {
            NodeConfig.Certificates own = certificates.get().of(host.name(), host.address());
            config = config.certificates(own.cert(), own.key(), own.ca());
        }
        return BenchNode.start(run, seed.isEmpty() ? config : config.joining(seed.get()), host.enter());
    }

    private OneAlone alone(Lab.Host host, CountedOrigin origin, String blob) throws IOException, InterruptedException {
        String file = run.file("alone").toString();
        double cpuBefore = Measure.cpuSecondsOfChildren();
        double seconds = curl(host, origin, blob, file);
        run.seconds("openssl", "dgst", "-sha256", file);
        return new OneAlone(seconds, (Measure.cpuSecondsOfChildren() - cpuBefore) * 1e9 / bytes);
    }

    private double curl(Lab.Host host, CountedOrigin origin, String blob, String file)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(host.enter());
        command.addAll(List.of("curl", "-sSf", "-o", file, origin.url() + "/" + RandomBlob.PATH + blob));
        return run.seconds(command.toArray(String[]::new));
    }

    private Round round(
            ExecutorService threads,
            List<BenchNode> ring,
            CountedOrigin origin,
            String blob,
            double ideal,
            boolean killing)
            throws IOException, InterruptedException {
        List<BenchNode> pulling = killing ? ring.subList(0, ring.size() - 1) : ring;
        List<Callable<Double>> pulls = new ArrayList<>(pulling.stream()
                .<Callable<Double>>map(node -> () -> node.cold(blob))
                .toList());
        if (killing) {
            BenchNode victim = ring.getLast();
            threads.submit(() -> victim.cold(blob));
            pulls.add(() -> {
                Thread.sleep((long) (ideal * 500));
                victim.kill();
                return 0.0;
            });
        }
        double cpuBefore = cpu(pulling);
        long crossedBefore = racks ? Lab.betweenRacks() : 0;
        long[] ticksBefore = Measure.cpuTicks();
        List<Double> seconds = all(threads, pulls);
        double busy = Measure.busyShare(ticksBefore, Measure.cpuTicks());
        double cpu = cpu(pulling) - cpuBefore;
        double crossed = racks ? (double) (Lab.betweenRacks() - crossedBefore) / bytes : 0;
        CountedOrigin.Sent sent = origin.sent(blob);
        for (BenchNode node : pulling) {
            node.sync(blob); // else the next round waits for the disk
            Path stored = node.stored(blob);
            if (Files.size(stored) != bytes) {
                throw new IOException("wrong size of " + stored);
            }
        }
        Files.deleteIfExists(origin.www().resolve(RandomBlob.PATH + blob));
        System.out.println(Bench.format(
                "round: last %.2f s, first %.2f s, egress %.3f, %d requests, %d connections, CPU %.1f s%s",
                Collections.max(seconds),
                seconds.stream().filter(s -> s > 0).mapToDouble(s -> s).min().orElse(0),
                (double) sent.bytes() / bytes,
                sent.requests(),
                sent.connectionsMost(),
                cpu,
                racks ? Bench.format(", between racks %.3f copies", crossed) : ""));
        return new Round(seconds, sent, crossed, cpu * 1e9 / (bytes * pulling.size()), busy);
    }

    private static double cpu(List<BenchNode> ring) throws IOException {
        double seconds = 0;
        for (BenchNode node : ring) {
            seconds += node.cpuSeconds();
        }
        return seconds;
    }

    private double direct(ExecutorService threads, List<Lab.Host> hosts, CountedOrigin origin, String blob)
            throws IOException, InterruptedException {
        return Collections.max(all(
                threads,
                hosts.stream()
                        .<Callable<Double>>map(host -> () -> curl(host, origin, blob, "/dev/null"))
                        .toList()));
    }

    /** Seconds of each, in their order; the first failure is ours. */
    static List<Double> all(ExecutorService threads, List<Callable<Double>> tasks)
            throws IOException, InterruptedException {
        List<Double> seconds = new ArrayList<>();
        for (Future<Double> task : threads.invokeAll(tasks)) {
            try {
                seconds.add(task.get());
            } catch (ExecutionException e) {
                throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
            }
        }
        return seconds;
    }

    private String report(
            OneAlone alone, List<Round> rounds, Optional<Double> direct, Optional<BitTorrent.Outcome> torrent)
            throws IOException {
        double ideal = alone.seconds;
        double busy = Measure.median(rounds.stream().map(Round::busy).toList());
        double last = Measure.median(rounds.stream().map(Round::last).toList()) / ideal;
        double egress = Measure.median(rounds.stream()
                .map(round -> (double) round.sent.bytes() / bytes)
                .toList());
        int requests =
                rounds.stream().mapToInt(round -> round.sent.requests()).max().orElse(0);
        int connections = rounds.stream()
                .mapToInt(round -> round.sent.connectionsMost())
                .max()
                .orElse(0);
        String times = String.join(
                ",",
                rounds.stream().map(round -> Bench.format("%.3f", round.last())).toList());
        System.out.println(Bench.format("%d nodes, %d MiB, links and origin at %s", nodes, bytes / MIB, rate));
        System.out.println(Bench.format("ideal (one curl)        %8.2f s", ideal));
        System.out.println(Bench.format("last node               %8.2f x ideal", last));
        System.out.println(Bench.format("egress                  %8.3f copies", egress));
        double cpu = Measure.median(rounds.stream().map(Round::cpuPerGb).toList());
        System.out.println(
                Bench.format("CPU of the daemons      %8.2f s per GB received, for reading and serving", cpu));
        System.out.println(Bench.format("CPU of curl + openssl   %8.2f s per GB, for reading alone", alone.cpuPerGb));
        direct.ifPresent(d -> System.out.println(Bench.format("last of direct pulls    %8.2f x ideal", d)));
        torrent.ifPresent(t -> System.out.println(Bench.format(
                "last of BitTorrent      %8.2f x ideal, which sent %.2f copies with their headers",
                t.last() / ideal, t.egress())));
        System.out.println(Bench.format("CPUs busy               %8.0f %%", 100 * busy));
        if (busy > BUSY_MOST) {
            System.out.println("NOISY: this host's CPUs set the pace, not the links");
        }
        return Bench.format(
                "{\"nodes\":%d,\"rate\":\"%s\",\"bytes\":%d,\"ideal_s\":%.3f,\"times_s\":[%s],\"last_over_ideal\":%.3f,"
                        + "\"egress\":%.4f,\"origin_requests\":%d,\"origin_peak_connections\":%d,"
                        + "\"direct_last_over_ideal\":%s,\"bittorrent_last_over_ideal\":%s,\"bittorrent_egress\":%s,"
                        + "\"cpu_s_per_gb\":%.2f,\"cpu_s_per_gb_rival\":%.2f,\"host_busy\":%.2f,\"noisy\":%b%s}",
                nodes,
                rate,
                bytes,
                ideal,
                times,
                last,
                egress,
                requests,
                connections,
                direct.map(d -> Bench.format("%.3f", d)).orElse("null"),
                torrent.map(t -> Bench.format("%.3f", t.last() / ideal)).orElse("null"),
                torrent.map(t -> Bench.format("%.3f", t.egress())).orElse("null"),
                cpu,
                alone.cpuPerGb,
                busy,
                busy > BUSY_MOST,
                (kill ? ",\"survivors_ok\":true" : "")
                        + (racks
                                ? Bench.format(
                                        ",\"rack_link_copies\":%.3f",
                                        Measure.median(rounds.stream()
                                                .map(Round::crossed)
                                                .toList()))
                                : ""));
    }
}
