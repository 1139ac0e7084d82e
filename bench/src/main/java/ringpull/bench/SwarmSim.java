package ringpull.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SwarmSimulation;
import ringpull.core.blob.Chunk;

/**
 * Many nodes pull one blob, in virtual time.
 *
 * <p>{@code makespan} is the time of the slowest node divided by the ideal time. {@code egress} and {@code
 * holder_egress} are defined as in {@code ColdStart}. {@code messages_per_gib} counts a node's control messages, and
 * {@code reads_per_gib} its read requests, including the refused ones. Transfers share a link without packet loss, one
 * connection carries at most 10 Gbit/s, and disks take no time. CPUs count only where a node without a ladder hashes a
 * blob in order, at 1.8 GB/s. Nodes add origin streams as a daemon does. A new control connection costs two round
 * trips. Timeouts do not grow with the load. Large blobs are simulated with fewer, larger chunks, which the output
 * notes.
 *
 * <p>In {@code fleet} and {@code limping}, a node requests three shards at a time. A rack's uplink has a quarter of its
 * nodes' rates together, but at least that of one node. {@code makespan} ignores the slow nodes, and {@code
 * zone_copies} is the most that entered one zone.
 *
 * <p>The sweep draws each shape from these ranges, and prints the settings of those that miss its goal:
 *
 * <ul>
 *   <li>nodes: 2 to 64 pullers at 1 to 400 Gbit/s, in up to six racks and three zones, with or without a warm node
 *   <li>content: an image of 40 layers and 5 GiB, three at a time; or 1 to 12 shards of 1 to 4.7 GiB, eight at a time
 *   <li>jobs: one to three, whose pullers start within 0.1 to 20 s, and request the blobs in the same or a shuffled
 *       order
 *   <li>origin: 1 to 25 Gbit/s in total, 50 or 100 MB/s for each connection, and 10 to 100 ms to the first byte
 * </ul>
 *
 * <p>A puller's ideal is the time that its link, its connections and its rack's uplink need. If its job cannot have a
 * first copy by then, the ideal lasts until it can. That copy is limited by the source, and without a warm node by
 * hashing. Jobs that overlap in time, however briefly, count in full at the source and at a common rack. A job lasts
 * from its first start to its last end. A shape misses the goal if a job is above 1.6 times the ideal plus one second,
 * or above 1.15 copies from the origin. {@code worst_makespan} leaves out that second. {@code worst_egress_with_holder}
 * is the most that the origin sent although a node had the shards, and shapes above 0.01 are printed too. A whole sweep
 * takes about two minutes of CPU time.
 *
 * <p>{@code cores_at_25gbit} and {@code cores_at_100gbit} estimate the cores that a node needs at that rate. They
 * charge 3.2 CPU seconds per GB, which is a little above the cost of both nodes in {@code floor --case client} with
 * TLS, and 3 ms per message or read. The latter is the remaining CPU time of {@code cold-start --tls --holders 1},
 * divided by the requests in a simulation of the same run. It includes all other overhead of nine daemons on two cores,
 * so the estimate is high.
 */
final class SwarmSim {
    private static final int CHUNKS_MAX = 10_240;

    /** With a holder no statements are simulated, so a large blob can have its real chunks. Limits nodes times chunks. */
    private static final int TRANSFERS_MAX_WITH_HOLDERS = 25_000_000;

    private static final int CHUNKS_MAX_FEW_NODES = 1 << 20;
    private static final int FEW_NODES = 8;
    private static final int CHUNKS_MAX_MANY_NODES = 1_024;
    private static final int MANY_NODES = 2_000;
    private static final double MAX_WAIT = 20;
    private static final long BYTES_PER_MBIT = 125_000;

    /** Measured costs with TLS; the class comment has the method. A byte is received and served once. */
    private static final double CPU_SECONDS_PER_GB = 3.2;

    /** The cost of one message or read, summed over both ends. */
    private static final double CPU_SECONDS_PER_REQUEST = 0.003;

    private final Run run;

    SwarmSim(Run run) {
        this.run = run;
    }

    /** A simulation and its results. {@link #makespan} and {@link #median} are multiples of the ideal time. */
    private record Row(
            double rttMillis, Scenario scenario, int pullers, int scale, SwarmSimulation swarm, double wallSeconds) {
        /** With a holder's ladder, all cores can hash, so only the link counts. */
        double idealSeconds() {
            return pullers == scenario.nodes()
                    ? scenario.idealSeconds()
                    : (double) scenario.bytes() / scenario.linkBytes();
        }

        double makespan() {
            return swarm.slowestSeconds() / idealSeconds();
        }

        double perNodeAndGib(long count) {
            return (double) count / pullers / ((double) scenario.bytes() * scale / (1 << 30));
        }

        double median() {
            double[] times = swarm.nodes().stream()
                    .filter(node -> node.doneAtSeconds() >= 0)
                    .mapToDouble(node -> node.doneAtSeconds() - node.startedAtSeconds())
                    .toArray();
            return Measure.median(times) / idealSeconds();
        }

        /**
         * The cores that a node needs to pull at this rate, if it makes as many requests per byte as in this run.
         *
         * @param gbit the rate in Gbit/s
         */
        double cores(int gbit) {
            double requestsPerGb = perNodeAndGib(swarm.messages() + swarm.reads()) * 1e9 / (1 << 30);
            return gbit / 8.0 * (CPU_SECONDS_PER_GB + requestsPerGb * CPU_SECONDS_PER_REQUEST);
        }

        String figures() {
            return Bench.format(
                    "\"rtt_ms\":%s,\"makespan\":%.4f,\"median\":%.4f,\"egress\":%.4f,\"origin_requests\":%d,"
                            + "\"home_messages_per_s\":%.0f,\"messages_per_node\":%d,\"state_bytes_per_puller\":%d,"
                            + "\"holder_egress\":%.4f,\"messages_per_gib\":%.0f,\"reads_per_gib\":%.0f,"
                            + "\"max_queue\":%d,\"wall_s\":%.1f",
                    rttMillis == Math.rint(rttMillis) ? String.valueOf((long) rttMillis) : String.valueOf(rttMillis),
                    makespan(),
                    median(),
                    swarm.egress(),
                    swarm.origin().requests(),
                    swarm.homeMessages() / swarm.makespan(),
                    swarm.messages() / pullers,
                    swarm.stateBytes(),
                    swarm.holderEgress(),
                    perNodeAndGib(swarm.messages()),
                    perNodeAndGib(swarm.reads()),
                    swarm.queueMax(),
                    wallSeconds);
        }
    }

    String measure() throws IOException {
        return switch (run.text("--case", "")) {
            case "" -> oneBlob(false);
            case "seed" -> oneBlob(true);
            case "fleet" -> new FleetSim(run).fleet(0);
            case "limping" -> new FleetSim(run).fleet(2);
            case "sweep" -> new FleetSim(run).sweep();
            default -> throw new IOException("--case takes seed, fleet, limping or sweep");
        };
    }

    private String oneBlob(boolean seed) throws IOException {
        int nodes = (int) run.number("--nodes", 200);
        long bytes = seed ? 120_000_000_000L : run.size("--size", "1GiB");
        long link = run.mbit("--rate", seed ? "25gbit" : "1gbit") * BYTES_PER_MBIT;
        long origin = run.mbit("--origin-rate", seed ? "10gbit" : run.text("--rate", "1gbit")) * BYTES_PER_MBIT;
        int chunksMax =
                nodes <= FEW_NODES ? CHUNKS_MAX_FEW_NODES : nodes > MANY_NODES ? CHUNKS_MAX_MANY_NODES : CHUNKS_MAX;
        if (run.number("--holders", 0) > 0 && nodes <= MANY_NODES) {
            chunksMax = Math.max(chunksMax, TRANSFERS_MAX_WITH_HOLDERS / nodes);
        }
        int scale = Math.ceilDiv(Chunk.count(bytes), chunksMax);
        if (scale > 1) {
            Bench.print(
                    "at most %d chunks a blob are simulated: each stands for %d, and links are %d times slower",
                    chunksMax, scale, scale);
        }
        List<Row> rows = new ArrayList<>();
        System.out.println(
                "rtt ms    makespan    median    egress    holders    home messages/s    messages/GiB    reads/GiB"
                        + "    wall s");
        for (String rtt : run.text("--rtt", seed ? "1" : "1,10,50").split(",", -1)) {
            Scenario scenario = Scenario.of(nodes + (int) run.number("--holders", 0), bytes / scale)
                    .link(link / scale)
                    .origin(origin / scale)
                    .rtt(Double.parseDouble(rtt))
                    .seed(run.number("--seed", 1));
            Row row = row(scenario, nodes, scale);
            rows.add(row);
            Bench.print(
                    "%6s %11.3f %9.3f %9.4f %10.4f %18.0f %15.0f %12.0f %9.1f",
                    rtt,
                    row.makespan(),
                    row.median(),
                    row.swarm.egress(),
                    row.swarm.holderEgress(),
                    row.swarm.homeMessages() / row.swarm.makespan(),
                    row.perNodeAndGib(row.swarm.messages()),
                    row.perNodeAndGib(row.swarm.reads()),
                    row.wallSeconds);
        }
        Row worst = rows.stream().max(Comparator.comparingDouble(Row::makespan)).orElseThrow();
        String json = Bench.format(
                "{\"nodes\":%d,\"bytes\":%d,\"chunks\":%d,\"chunk_bytes\":%d,%s,\"ideal_s\":%.3f",
                nodes,
                bytes,
                worst.swarm.chunks(),
                (long) scale * Chunk.SIZE_BYTES,
                worst.figures(),
                worst.idealSeconds());
        Bench.print("a node needs %.0f cores at 25 Gbit/s, and %.0f at 100 Gbit/s", worst.cores(25), worst.cores(100));
        json += Bench.format(",\"cores_at_25gbit\":%.1f,\"cores_at_100gbit\":%.1f", worst.cores(25), worst.cores(100));
        if (seed) { // Direct pulls share the origin's link and nothing else.
            double direct = (double) bytes * nodes / origin;
            Bench.print("last node after %.1f s; %d direct pulls: %.0f s", worst.swarm.makespan(), nodes, direct);
            json += Bench.format(",\"seconds\":%.2f,\"direct_seconds\":%.1f", worst.swarm.makespan(), direct);
        }
        List<String> all = rows.stream().map(row -> "{" + row.figures() + "}").toList();
        return json + ",\"rows\":[" + String.join(",", all) + "]}";
    }

    private Row row(Scenario scenario, int pullers, int scale) throws IOException {
        long start = System.nanoTime();
        int waves = (int) run.number("--waves", 1);
        double waveSeconds = run.number("--wave-ms", 2_000) / 1e3;
        SwarmSimulation swarm = new SwarmSimulation(scenario)
                .withHolders(scenario.nodes() - pullers)
                .startInWaves(waves, waveSeconds);
        boolean all = swarm.runUntil(
                MAX_WAIT * scenario.idealSeconds() + MAX_WAIT + waves * waveSeconds,
                () -> swarm.doneCount() == pullers);
        if (!all) {
            throw new IOException("not all nodes have the blob: " + swarm.describe());
        }
        return new Row(scenario.rttMillis(), scenario, pullers, scale, swarm, Measure.secondsSince(start));
    }
}
