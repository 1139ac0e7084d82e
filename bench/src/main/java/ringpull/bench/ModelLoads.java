package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import ringpull.core.pki.Authority;

/**
 * Times huggingface_hub as it loads a new model on one host and on all hosts at once, directly and through daemons. Then it loads a
 * model that is already in the store.
 *
 * <ul>
 *   <li>{@code loader}: the version of {@code huggingface_hub}
 *   <li>{@code direct_s}: the slowest node's time without Ringpull
 *   <li>{@code ringpull_s}, {@code last_node_s}: the median node's and the slowest node's time with Ringpull
 *   <li>{@code one_direct_s}, {@code one_cold_s}: the time of a single node, without and with Ringpull
 *   <li>{@code one_cold_http_s}: the same with Ringpull, for a loader without Xet, which reads along
 *   <li>{@code direct_egress}, {@code ringpull_egress}: the data that the hub sent to all nodes, in copies of the model
 *   <li>{@code direct_requests}, {@code ringpull_requests}: the requests of all nodes to the hub. Those to its storage
 *       do not count
 *   <li>{@code direct_requests_per_loader}, {@code one_cold_requests}: the same for a single node
 *   <li>{@code host_busy}: the CPUs' load while all nodes load through Ringpull. Near 1, the result reflects the CPUs
 *       and not the links
 *   <li>{@code local_nginx_s}, {@code local_s}, {@code local_http_s}: the median time for {@code stored_bytes} from
 *       nginx on loopback, and from this node's store with and without Xet
 *   <li>{@code local_nginx_cpu_s}, {@code local_cpu_s}, {@code local_http_cpu_s}: the loader's CPU time in these three
 * </ul>
 */
final class ModelLoads {
    private static final long MIB = 1 << 20;

    /** The size of the model that warms up the daemons. */
    private static final long WARM_UP_BYTES = 64 * MIB;

    private static final int COLD_ROUNDS = 3;
    private static final Duration TIME_MAX = Duration.ofMinutes(10);

    private final Run run;
    private final int nodes;
    private final long bytes;
    private final long storedBytes;
    private final String rate;
    private final BenchCertificates certificates;
    private final Path caFile;

    /** The number of models published so far. */
    private int models;

    ModelLoads(Run run) throws IOException {
        this.run = run;
        this.nodes = (int) run.number("--nodes", 4);
        this.bytes = run.size("--size", "128MiB");
        this.storedBytes = run.size("--stored-size", "1GiB");
        this.rate = run.text("--rate", "100mbit");
        this.certificates = BenchCertificates.make(run);
        this.caFile = certificates.directory().resolve(Authority.CERTIFICATE_FILE);
    }

    /** @param egress copies of the model that the hub has sent */
    private record Load(List<HubLoader.Result> results, double egress, long requests) {
        double last() {
            return results.stream().mapToDouble(HubLoader.Result::seconds).max().orElseThrow();
        }
    }

    /** @param busy the CPUs' load while all nodes load through daemons */
    private record Round(
            Load oneDirect, Load oneCold, Load oneColdHttp, Load allDirect, Load allThrough, double busy) {}

    String measure() throws IOException, InterruptedException {
        Deque<BenchNode> ring = new ArrayDeque<>();
        Lab lab = Lab.open(run);
        Lab.Host hubHost = lab.host();
        try (BenchHub hub = new BenchHub(run, hubHost, Optional.of(certificates.of("hub", hubHost.address())))) {
            long mbit = run.mbit("--rate", rate);
            lab.shape(hubHost, mbit);
            List<HubLoader> direct = new ArrayList<>();
            List<HubLoader> through = new ArrayList<>();
            for (int i = 0; i < nodes; i++) {
                Lab.Host host = lab.host();
                lab.shape(host, mbit);
                BenchNode node = hub.startNode(
                        host, certificates, 4 * (bytes + storedBytes), Optional.ofNullable(ring.peekFirst()));
                ring.addLast(node);
                direct.add(new HubLoader(host, hub.url(), true));
                through.add(new HubLoader(host, node.mirror().toString(), true));
            }
            for (BenchNode node : ring) {
                node.awaitMembers(nodes);
            }
            List<Round> measured = new ArrayList<>();
            Rounds rounds = run.rounds(COLD_ROUNDS, TIME_MAX);
            while (rounds.next()) {
                if (rounds.warmUp()) {
                    load(through, hub, WARM_UP_BYTES);
                } else {
                    measured.add(round(direct, through, hub));
                }
            }
            String cold = report(measured);
            lab.unshape(hubHost);
            lab.unshape(through.getFirst().host());
            return "{" + cold + "," + fromTheStore(through.getFirst(), hub.publish(models++, storedBytes)) + "}";
        } finally {
            ring.forEach(BenchNode::close);
        }
    }

    private Round round(List<HubLoader> direct, List<HubLoader> through, BenchHub hub)
            throws IOException, InterruptedException {
        Load oneDirect = load(direct.subList(0, 1), hub, bytes);
        Load oneCold = load(through.subList(0, 1), hub, bytes);
        HubLoader first = through.getFirst();
        Load oneColdHttp = load(List.of(new HubLoader(first.host(), first.endpoint(), false)), hub, bytes);
        long[] busyBefore = Measure.cpuTicks();
        Load allThrough = load(through, hub, bytes);
        double busy = Measure.busyShare(busyBefore, Measure.cpuTicks());
        Bench.print("round: last %.2f s, egress %.3f", allThrough.last(), allThrough.egress);
        return new Round(oneDirect, oneCold, oneColdHttp, load(direct, hub, bytes), allThrough, busy);
    }

    /** Publishes a new model and loads it. */
    private Load load(List<HubLoader> loaders, BenchHub hub, long modelBytes) throws IOException, InterruptedException {
        String model = hub.publish(models++, modelBytes);
        hub.takeTraffic();
        List<HubLoader.Result> results = HubLoader.load(run, loaders, model, caFile);
        BenchHub.Traffic traffic = hub.takeTraffic();
        return new Load(results, (double) traffic.storageBytes() / modelBytes, traffic.requests());
    }

    /** Alternates between the three variants. The first round is not counted, and downloads the model into the store. */
    private String fromTheStore(HubLoader withXet, String model) throws IOException, InterruptedException {
        Map<String, List<HubLoader.Result>> results = new LinkedHashMap<>();
        try (BenchHub nginx = new BenchHub(run, withXet.host(), Optional.empty())) {
            Map<String, HubLoader> variants = new LinkedHashMap<>();
            variants.put("local_nginx", new HubLoader(withXet.host(), nginx.url(), true));
            variants.put("local", withXet);
            variants.put("local_http", new HubLoader(withXet.host(), withXet.endpoint(), false));
            Rounds rounds = run.rounds(Rounds.DEFAULT, TIME_MAX);
            while (rounds.next()) {
                for (Map.Entry<String, HubLoader> variant : variants.entrySet()) {
                    List<HubLoader.Result> one = HubLoader.load(run, List.of(variant.getValue()), model, caFile);
                    results.computeIfAbsent(variant.getKey(), _ -> new ArrayList<>())
                            .addAll(rounds.warmUp() ? List.of() : one);
                }
            }
        }
        Bench.print("%d MiB on loopback          time     spread   loader's CPU", storedBytes / MIB);
        List<String> keys = new ArrayList<>(List.of("\"stored_bytes\":" + storedBytes));
        results.forEach((variant, rounds) -> {
            List<Double> seconds =
                    rounds.stream().map(HubLoader.Result::seconds).toList();
            double cpu = Measure.median(rounds, HubLoader.Result::cpuSeconds);
            Bench.print(
                    "%-20s %12.2f s %8.0f %% %12.2f s",
                    variant, Measure.median(seconds), 100 * Measure.spread(seconds), cpu);
            keys.add(Bench.format("\"%1$s_s\":%2$.3f,\"%1$s_cpu_s\":%3$.3f", variant, Measure.median(seconds), cpu));
        });
        return String.join(",", keys);
    }

    /** The medians of one kind of load over the rounds. */
    private record Medians(double middle, double last, double egress, long requests) {
        static Medians of(List<Round> rounds, Function<Round, Load> kind) {
            List<Load> loads = rounds.stream().map(kind).toList();
            return new Medians(
                    Measure.median(loads, load -> Measure.median(load.results, HubLoader.Result::seconds)),
                    Measure.median(loads, Load::last),
                    Measure.median(loads, Load::egress),
                    Math.round(Measure.median(loads, load -> (double) load.requests)));
        }
    }

    private String report(List<Round> rounds) {
        Medians oneDirect = Medians.of(rounds, Round::oneDirect);
        Medians oneCold = Medians.of(rounds, Round::oneCold);
        Medians oneColdHttp = Medians.of(rounds, Round::oneColdHttp);
        Medians allDirect = Medians.of(rounds, Round::allDirect);
        Medians allThrough = Medians.of(rounds, Round::allThrough);
        double busy = Measure.median(rounds, Round::busy);
        String version = rounds.getFirst().oneDirect.results.getFirst().version();
        Bench.print("huggingface_hub %s, %d MiB in four shards, links and hub at %s", version, bytes / MIB, rate);
        System.out.println("                       from the hub   through Ringpull");
        Bench.print("one node             %12.2f s %16.2f s", oneDirect.last(), oneCold.last());
        Bench.print("  without Xet        %12.2f s %16.2f s", oneDirect.last(), oneColdHttp.last());
        Bench.print("  requests to the hub%14d %18d", oneDirect.requests, oneCold.requests);
        Bench.print("last of %d nodes      %12.2f s %16.2f s", nodes, allDirect.last(), allThrough.last());
        Bench.print("  requests to the hub%14d %18d", allDirect.requests, allThrough.requests);
        Bench.print("  copies from the hub%14.3f %18.3f", allDirect.egress, allThrough.egress);
        Bench.print("  CPUs busy                            %14.0f %%", 100 * busy);
        return Bench.format(
                "\"nodes\":%d,\"rate\":\"%s\",\"bytes\":%d,\"loader\":\"%s\",\"direct_s\":%.3f,\"ringpull_s\":%.3f,\"last_node_s\":%.3f,"
                    + "\"one_direct_s\":%.3f,\"one_cold_s\":%.3f,\"direct_egress\":%.3f,\"ringpull_egress\":%.3f,"
                    + "\"direct_requests_per_loader\":%d,\"one_cold_requests\":%d,\"direct_requests\":%d,\"ringpull_requests\":%d,"
                    + "\"host_busy\":%.2f,\"rounds\":%d,\"one_cold_http_s\":%.3f",
                nodes,
                rate,
                bytes,
                version,
                allDirect.last(),
                allThrough.middle,
                allThrough.last(),
                oneDirect.last(),
                oneCold.last(),
                allDirect.egress,
                allThrough.egress,
                oneDirect.requests,
                oneCold.requests,
                allDirect.requests,
                allThrough.requests,
                busy,
                rounds.size(),
                oneColdHttp.last());
    }
}
