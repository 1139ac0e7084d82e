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
import java.util.stream.Collectors;
import ringpull.cli.UrlPull;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;

/**
 * Daemons on separate hosts request the same blob at once. Only the origin has it, or some further daemons too. Measures the time of
 * the slowest, and how many copies the origin and the holders send. All links have the same rate.
 *
 * <p>{@code last_s} is the time of the slowest node, and {@code last_over_ideal} that time divided by {@code ideal_s},
 * the time of one curl for the same bytes over the same links. {@code egress} is the data that the registry sent, and
 * {@code rack_link_copies} the data that crossed the link between the racks, both in copies of the blob. The keys
 * {@code direct_…} are for curl on all nodes at once, and are measured once. {@code cpu_s_per_gb} is the CPU time of
 * all daemons per GB received, and {@code cpu_s_per_gb_rival} that of one curl plus OpenSSL's hash. {@code
 * cpu_ratio_vs_rival} is the first divided by the second. A node is done when its client has the last byte. Syncs are
 * not included, because the nodes share one disk. A run is marked noisy if the host's CPUs are more than 80% busy
 * during the counted rounds ({@code host_busy}).
 *
 * <p>With {@code --holders}, a round starts when all other nodes know the holders, and the holders' own downloads are
 * not counted. {@code holder_egress} is the data that all holders sent, in copies of the blob. It is counted on their
 * links, and so includes headers and retransmissions. Their CPU time is part of {@code cpu_s_per_gb}, unless they are
 * killed. With {@code --two-racks}, they are in the registry's rack.
 *
 * <p>BitTorrent's seeds are the holders, or the registry's host if there are none. {@code bittorrent_egress} is the
 * data that the seeds sent. BitTorrent is not run with {@code --kill} or {@code --two-racks}.
 */
final class ColdStart {
    private static final int ROUNDS = 3;
    private static final long MIB = 1 << 20;

    /** Uncounted rounds that warm up the JIT compiler. One is not enough, because eight daemons share this machine's cores. */
    private static final int WARM_UPS = 2;

    private final Run run;
    private final int nodes;
    private final int holders;
    private final int rounds;
    private final long bytes;
    private final String rate;
    private final boolean kill;
    private final boolean racks;

    /** Whether the nodes pull a URL without a known digest. They then share a ring secret. */
    private final boolean isUrl;

    private final Optional<BenchCertificates> certificates;

    ColdStart(Run run) throws IOException {
        this.run = run;
        this.nodes = (int) run.number("--nodes", 8);
        this.racks = run.has("--two-racks");
        this.bytes = run.size("--size", racks ? "32MiB" : "256MiB");
        this.rate = run.text("--rate", "200mbit");
        this.kill = run.has("--kill");
        this.holders = (int) run.number("--holders", 0);
        this.rounds = (int) run.number("--rounds", kill ? 1 : ROUNDS);
        this.isUrl = run.has("--url");
        if (isUrl && (holders != 0 || kill || run.has("--tls"))) {
            throw new IOException("--url cannot be combined with --holders, --kill or --tls");
        }
        if (holders < 0) {
            throw new IOException("--holders must not be negative");
        }
        if (kill && holders > 0 && rounds > 1) {
            throw new IOException("--kill leaves no holders for a second round");
        }
        this.certificates = run.has("--tls") ? Optional.of(BenchCertificates.make(run)) : Optional.empty();
    }

    private record Node(Lab.Host host, BenchNode daemon) {}

    /** The origin, which runs on {@code far}, and the ring's nodes. */
    private record Site(Lab lab, Lab.Host originHost, CountedOrigin origin, List<Node> pullers, List<Node> holders) {}

    /** One cold start. Nodes that were killed count in neither the times nor the CPU time. */
    private record Round(
            List<Double> seconds,
            CountedOrigin.Sent sent,
            double holderEgress,
            double crossed,
            double cpuPerGb,
            double busy) {
        double last() {
            return Collections.max(seconds);
        }
    }

    /** The baseline for one node: curl writes the blob to a file, and OpenSSL hashes it once. */
    private record Baseline(double seconds, double cpuPerGb) {}

    /** All nodes download from the origin at once, without Ringpull. */
    private record Direct(double last, double egress) {}

    String measure() throws IOException, InterruptedException {
        try (Started started = new Started();
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Site site = start(started);
            CountedOrigin origin = site.origin;
            List<Lab.Host> hosts = hosts(site.pullers);
            String one = RandomBlob.write(origin.www(), 100, bytes);
            Baseline baseline = baseline(hosts.getFirst(), origin, one);
            double ideal = baseline.seconds;
            for (int i = 0; i < WARM_UPS; i++) {
                round(threads, site, newBlob(site, 99 - i), ideal, false);
            }
            List<Round> measured = new ArrayList<>();
            for (int i = 0; i < rounds; i++) {
                measured.add(round(threads, site, newBlob(site, i), ideal, kill));
            }
            boolean rivals = !run.has("--no-direct");
            Optional<Direct> direct = rivals ? Optional.of(direct(threads, hosts, origin, one)) : Optional.empty();
            List<Lab.Host> seeds = holders > 0 ? hosts(site.holders) : List.of(site.originHost);
            Optional<BitTorrent.Outcome> torrent = rivals && !kill && !racks && BitTorrent.isInstalled()
                    ? Optional.of(BitTorrent.distribute(
                            run, seeds, hosts, origin.www().resolve(RandomBlob.PATH + one)))
                    : Optional.empty();
            print(baseline, measured, direct, torrent);
            return json(baseline, measured, direct, torrent);
        }
    }

    private long mbit() throws IOException {
        return run.mbit("--rate", rate);
    }

    /** With two racks, every second puller is in the far one, and the holders are in the origin's. */
    private Site start(Started started) throws IOException, InterruptedException {
        Lab lab = Lab.open(run);
        Lab.Host originHost = lab.host();
        CountedOrigin origin = started.add(CountedOrigin.start(run, originHost));
        lab.shape(originHost, mbit());
        if (racks) {
            lab.secondRack(mbit() / 10);
        }
        Optional<UrlPulls> urls = isUrl ? Optional.of(new UrlPulls(run, origin)) : Optional.empty();
        List<Node> ring = new ArrayList<>();
        for (int i = 0; i < nodes + holders; i++) {
            int rack = racks && i < nodes ? i % 2 : 0;
            Lab.Host host = lab.host(rack == 1);
            lab.shape(host, mbit());
            NodeConfig config = BenchNode.config(run, host, origin, certificates)
                    .quota((rounds + 4) * bytes / MIB + " MiB")
                    .rack(racks ? "rack" + rack : "");
            config = urls.isPresent() ? urls.get().configure(config, host) : config;
            if (!ring.isEmpty()) {
                config = config.joining(ring.getFirst().daemon.control());
            }
            ring.add(new Node(host, started.add(BenchNode.start(run, config, host.enter()))));
        }
        for (Node node : ring) {
            node.daemon.awaitMembers(ring.size());
        }
        return new Site(lab, originHost, origin, ring.subList(0, nodes), ring.subList(nodes, ring.size()));
    }

    private static List<Lab.Host> hosts(List<Node> nodes) {
        return nodes.stream().map(Node::host).toList();
    }

    /** Writes a blob, has the holders download it at full speed, and waits until all pullers know them. */
    private String newBlob(Site site, long seed) throws IOException, InterruptedException {
        String blob = RandomBlob.write(site.origin.www(), seed, bytes);
        if (holders == 0) {
            return blob;
        }
        List<Lab.Host> links = new ArrayList<>(hosts(site.holders));
        links.add(site.originHost);
        for (Lab.Host host : links) {
            site.lab.unshape(host);
        }
        for (Node holder : site.holders) {
            holder.daemon.fetch(blob);
        }
        for (Lab.Host host : links) {
            site.lab.shape(host, mbit());
        }
        for (Node puller : site.pullers) {
            puller.daemon.awaitHolders(blob, holders);
        }
        site.origin.resetCounts();
        return blob;
    }

    private Baseline baseline(Lab.Host host, CountedOrigin origin, String blob)
            throws IOException, InterruptedException {
        String file = run.file("alone").toString();
        double cpuBefore = Measure.cpuSecondsOfChildren();
        double seconds = curl(host, origin, blob, file);
        run.seconds("openssl", "dgst", "-sha256", file);
        return new Baseline(seconds, (Measure.cpuSecondsOfChildren() - cpuBefore) * 1e9 / bytes);
    }

    private double curl(Lab.Host host, CountedOrigin origin, String blob, String file)
            throws IOException, InterruptedException {
        return run.seconds(host.command("curl", "-sSf", "-o", file, origin.url() + "/" + RandomBlob.PATH + blob));
    }

    /** @param killing whether the holders are killed halfway, or the last puller if there are none */
    private Round round(ExecutorService threads, Site site, String blob, double ideal, boolean killing)
            throws IOException, InterruptedException {
        List<Node> victims = !killing ? List.of() : holders > 0 ? site.holders : List.of(site.pullers.getLast());
        List<Node> pulling = new ArrayList<>(site.pullers);
        pulling.removeAll(victims);
        List<Future<Double>> killedPulls = site.pullers.stream()
                .filter(victims::contains)
                .map(node -> threads.submit(() -> node.daemon.cold(blob)))
                .toList();
        List<Callable<Double>> tasks = new ArrayList<>();
        pulling.forEach(node ->
                tasks.add(() -> isUrl ? UrlPulls.pull(node.daemon, site.origin, blob) : node.daemon.cold(blob)));
        victims.forEach(node -> tasks.add(() -> {
            Thread.sleep((long) (ideal * 500));
            node.daemon.kill();
            return 0.0;
        }));
        List<Node> surviving = new ArrayList<>(pulling);
        surviving.addAll(killing ? List.of() : site.holders);
        double cpuBefore = cpu(surviving);
        long heldBefore = Lab.sentBy(hosts(site.holders));
        long crossedBefore = racks ? Lab.betweenRacks() : 0;
        long[] ticksBefore = Measure.cpuTicks();
        List<Double> seconds = all(threads, tasks).subList(0, pulling.size());
        killedPulls.forEach(pull -> pull.cancel(true)); // its client would keep retrying
        double busy = Measure.busyShare(ticksBefore, Measure.cpuTicks());
        double cpu = cpu(surviving) - cpuBefore;
        double holderEgress = (double) (Lab.sentBy(hosts(site.holders)) - heldBefore) / bytes;
        double crossed = racks ? (double) (Lab.betweenRacks() - crossedBefore) / bytes : 0;
        CountedOrigin.Sent sent = site.origin.sent(blob);
        for (Node node : pulling) {
            node.daemon.sync(blob); // else the next round waits for the disk
            Path stored = node.daemon.stored(blob);
            if (Files.size(stored) != bytes) {
                throw new IOException("wrong size of " + stored);
            }
        }
        site.origin.remove(blob);
        Bench.print(
                "round: last %.2f s, first %.2f s, egress %.3f, %d requests, %d connections, CPU %.1f s%s%s",
                Collections.max(seconds),
                Collections.min(seconds),
                (double) sent.bytes() / bytes,
                sent.requests(),
                sent.peakConnections(),
                cpu,
                holders > 0 ? Bench.format(", from holders %.3f copies", holderEgress) : "",
                racks ? Bench.format(", between racks %.3f copies", crossed) : "");
        return new Round(seconds, sent, holderEgress, crossed, cpu * 1e9 / (bytes * pulling.size()), busy);
    }

    private static double cpu(List<Node> nodes) throws IOException {
        double seconds = 0;
        for (Node node : nodes) {
            seconds += node.daemon.cpuSeconds();
        }
        return seconds;
    }

    private Direct direct(ExecutorService threads, List<Lab.Host> hosts, CountedOrigin origin, String blob)
            throws IOException, InterruptedException {
        origin.resetCounts();
        double last = Collections.max(all(
                threads,
                hosts.stream()
                        .<Callable<Double>>map(host -> () -> curl(host, origin, blob, "/dev/null"))
                        .toList()));
        return new Direct(last, (double) origin.sent(blob).bytes() / bytes);
    }

    /** Runs the tasks in parallel and returns their results in order. Throws the first failure. */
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

    private double egress(List<Round> measured) {
        return Measure.median(measured, round -> round.sent.bytes()) / bytes;
    }

    private void print(
            Baseline baseline, List<Round> measured, Optional<Direct> direct, Optional<BitTorrent.Outcome> torrent) {
        double ideal = baseline.seconds;
        double busy = Measure.median(measured, Round::busy);
        double cpu = Measure.median(measured, Round::cpuPerGb);
        Bench.print("%d nodes, %d holders, %d MiB, links and origin at %s", nodes, holders, bytes / MIB, rate);
        Bench.print("ideal (one curl)        %8.2f s", ideal);
        Bench.print("last node               %8.2f x ideal", Measure.median(measured, Round::last) / ideal);
        Bench.print("egress                  %8.3f copies", egress(measured));
        if (holders > 0) {
            Bench.print("sent by the holders     %8.3f copies", Measure.median(measured, Round::holderEgress));
        }
        Bench.print("CPU of the daemons      %8.2f s per GB received, for reading and serving", cpu);
        Bench.print("CPU of curl + openssl   %8.2f s per GB, for reading alone", baseline.cpuPerGb);
        Bench.print("CPU ratio               %8s", cpuRatio(baseline, cpu));
        direct.ifPresent(
                d -> Bench.print("last of direct pulls    %8.2f x ideal; %.2f copies", d.last / ideal, d.egress));
        torrent.ifPresent(t -> Bench.print(
                "last of BitTorrent      %8.2f x ideal; its seeds sent %.2f copies", t.last() / ideal, t.seedEgress()));
        Bench.print("CPUs busy               %8.0f %%", 100 * busy);
        if (busy > Measure.BUSY_MAX) {
            Bench.print("NOISY: this host's CPUs set the pace, not the links");
        }
    }

    /** With a small blob, curl and OpenSSL can finish within one clock tick, and then there is no ratio. */
    private static String cpuRatio(Baseline baseline, double cpuPerGb) {
        return baseline.cpuPerGb > 0 ? Bench.format("%.2f", cpuPerGb / baseline.cpuPerGb) : "null";
    }

    private String json(
            Baseline baseline, List<Round> measured, Optional<Direct> direct, Optional<BitTorrent.Outcome> torrent) {
        double ideal = baseline.seconds;
        double busy = Measure.median(measured, Round::busy);
        double cpu = Measure.median(measured, Round::cpuPerGb);
        StringBuilder json = new StringBuilder(Bench.format(
                "{\"nodes\":%d,\"rate\":\"%s\",\"bytes\":%d,\"ideal_s\":%.3f,\"times_s\":[%s],\"last_over_ideal\":%.3f,"
                        + "\"egress\":%.4f,\"origin_requests\":%d,\"origin_peak_connections\":%d,"
                        + "\"direct_last_over_ideal\":%s,\"bittorrent_last_over_ideal\":%s,\"bittorrent_egress\":%s,"
                        + "\"cpu_s_per_gb\":%.2f,\"cpu_s_per_gb_rival\":%.2f,\"cpu_ratio_vs_rival\":%s,"
                        + "\"host_busy\":%.2f,\"noisy\":%b,\"direct_egress\":%s,\"rounds\":%d",
                nodes,
                rate,
                bytes,
                ideal,
                measured.stream()
                        .map(round -> Bench.format("%.3f", round.last()))
                        .collect(Collectors.joining(",")),
                Measure.median(measured, Round::last) / ideal,
                egress(measured),
                measured.stream().mapToInt(round -> round.sent.requests()).max().orElse(0),
                measured.stream()
                        .mapToInt(round -> round.sent.peakConnections())
                        .max()
                        .orElse(0),
                orNull(direct.map(d -> d.last / ideal)),
                orNull(torrent.map(t -> t.last() / ideal)),
                orNull(torrent.map(BitTorrent.Outcome::seedEgress)),
                cpu,
                baseline.cpuPerGb,
                cpuRatio(baseline, cpu),
                busy,
                busy > Measure.BUSY_MAX,
                orNull(direct.map(Direct::egress)),
                measured.size()));
        json.append(Bench.format(
                ",\"last_s\":%.3f,\"direct_last_s\":%s",
                Measure.median(measured, Round::last), orNull(direct.map(Direct::last))));
        if (run.has("--holders")) {
            json.append(Bench.format(
                    ",\"holders\":%d,\"holder_egress\":%.3f", holders, Measure.median(measured, Round::holderEgress)));
        }
        if (kill) {
            json.append(",\"survivors_ok\":true");
        }
        if (racks) {
            json.append(Bench.format(",\"rack_link_copies\":%.3f", Measure.median(measured, Round::crossed)));
        }
        return json.append('}').toString();
    }

    private static String orNull(Optional<Double> figure) {
        return figure.map(value -> Bench.format("%.3f", value)).orElse("null");
    }

    /** Pulls the origin's files by their URLs, without a digest, in a ring with a secret. */
    private static final class UrlPulls {
        private final Path secret;
        private final CountedOrigin origin;

        UrlPulls(Run run, CountedOrigin origin) throws IOException {
            this.origin = origin;
            secret = run.file("secret");
            RingSecret.create().write(secret);
        }

        NodeConfig configure(NodeConfig config, Lab.Host host) {
            return config.peer("address = '" + host.address() + "'", "secret_file = '" + secret + "'")
                    .more("[[registry]]\nname = '" + origin.url().getAuthority() + "'");
        }

        /** Returns the seconds until the file is in the node's store. */
        static double pull(BenchNode node, CountedOrigin origin, String blob) throws IOException {
            long start = System.nanoTime();
            UrlPull.run(node.socket(), origin.url() + "/" + RandomBlob.PATH + blob);
            return Measure.secondsSince(start);
        }
    }
}
