package ringpull.cluster.swarm.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import ringpull.cluster.swarm.sim.Shape.Setting;

/** Simulates the jobs of a {@link Shape}, and compares each job's time with its ideal. */
public final class Fleet {
    private static final List<Long> LARGE_LAYERS_MIB = List.of(1_900L, 1_200L, 700L, 450L, 300L, 200L, 120L, 80L);
    private static final int SMALL_LAYERS = 32;
    private static final int CONNECTIONS_PER_MEMBER = 8;
    private static final double GOAL_OVER_IDEAL = 1.6;
    private static final double GOAL_COPIES = 1.15;

    private final Shape shape;
    private final Random random;
    private final List<Long> sizes = new ArrayList<>();
    private final long jobBytes;
    private final Scenario scenario;

    /**
     * The outcome. Times ignore the slow pullers, and copies count all blobs of all jobs.
     *
     * @param seconds the longest time of a puller
     * @param overIdeal the largest ratio of a job's time, from its first start to its last end, to its ideal
     * @param lessASecond the same after one second is subtracted from each time
     * @param copies what the origin has sent
     * @param holderCopies what the holders have sent
     * @param zoneCopies the most that has entered one zone
     * @param alone the number of pullers that have left a swarm
     */
    public record Result(
            double seconds,
            double overIdeal,
            double lessASecond,
            double copies,
            double holderCopies,
            double zoneCopies,
            long alone,
            long originRequests,
            double handshakesPerNode) {
        /** Whether it is within the limits that every healthy fleet should keep. */
        public boolean isGood() {
            return lessASecond <= GOAL_OVER_IDEAL && copies <= GOAL_COPIES;
        }
    }

    private Fleet(Shape shape) {
        this.shape = shape;
        random = new Random(shape.count(Setting.SEED) * 7_919L);
        sizes.addAll(Collections.nCopies(shape.count(Setting.SHARDS), (long) (shape.value(Setting.MIB) * (1 << 20))));
        if (sizes.isEmpty()) {
            LARGE_LAYERS_MIB.forEach(mib -> sizes.add(mib << 20));
            random.doubles(SMALL_LAYERS, 5, 7.7).forEach(exponent -> sizes.add((long) Math.pow(10, exponent)));
            Collections.shuffle(sizes, random);
        }
        jobBytes = sizes.stream().mapToLong(Long::longValue).sum();
        long link = shape.bytesPerSecond(Setting.GBIT);
        int nodes = shape.count(Setting.PULLERS) + shape.count(Setting.HOLDERS);
        int racks = shape.count(Setting.RACKS);
        scenario = Scenario.of(nodes, shape.count(Setting.JOBS) * jobBytes)
                .link(link)
                .origin(shape.bytesPerSecond(Setting.ORIGIN_GBIT))
                .rtt(link < Scenario.GIGABIT ? 1 : 0.1)
                .racks(racks)
                .rackLink(racks == 0 ? 0 : Math.max(link, link * nodes / racks / 4))
                .seed(shape.count(Setting.SEED));
    }

    /** Runs the shape with this text form. */
    public static Result run(String shape) {
        return run(Shape.of(shape));
    }

    /** Runs a shape, and throws {@link IllegalStateException} if a healthy puller does not finish. */
    public static Result run(Shape shape) {
        return new Fleet(shape).simulate();
    }

    private Result simulate() {
        int holders = shape.count(Setting.HOLDERS);
        SwarmSimulation swarm = new SwarmSimulation(scenario)
                .withBlobs(
                        Collections.nCopies(shape.count(Setting.JOBS), sizes).stream()
                                .flatMap(List::stream)
                                .toList(),
                        shape.count(Setting.AT_ONCE))
                .withZones(shape.count(Setting.ZONES))
                .withHolders(holders);
        swarm.origin().distance(shape.count(Setting.ORIGIN_MS) / 2);
        swarm.origin().limitStreams(shape.bytesPerSecond(Setting.STREAM_GBIT));
        swarm.nodes().subList(0, holders).forEach(node -> node.uplink.bytesPerSecond = holderRate());
        List<SimulatedNode> pullers = swarm.nodes().subList(holders, scenario.nodes());
        pullers.forEach(node -> plan(swarm, node));
        List<SimulatedNode> healthy = pullers.subList(0, pullers.size() - shape.count(Setting.SLOW));
        pullers.stream().skip(healthy.size()).forEach(node -> node.slower(50));
        if (!swarm.runUntilHealthyAreDone(10 * shape.count(Setting.JOBS) * Math.max(firstCopySeconds(1), linkSeconds(1))
                + shape.value(Setting.SPREAD)
                + 60)) {
            throw new IllegalStateException("not all nodes have finished: " + shape + ": " + swarm.describe());
        }
        return new Result(
                healthy.stream().mapToDouble(Fleet::seconds).max().orElseThrow(),
                overIdeal(healthy, 0),
                overIdeal(healthy, 1),
                swarm.egress(),
                swarm.holderEgress(),
                (double) swarm.links().intoZoneMax() / scenario.bytes(),
                pullers.stream().filter(node -> !node.alone.isEmpty()).count(),
                swarm.origin().requests(),
                swarm.handshakes());
    }

    private void plan(SwarmSimulation swarm, SimulatedNode node) {
        int first = jobOf(node) * sizes.size();
        List<SimulatedBlob> blobs = new ArrayList<>(swarm.blobs().subList(first, first + sizes.size()));
        if (shape.count(Setting.SHUFFLE) > 0) {
            Collections.shuffle(blobs, random);
        }
        swarm.inSeconds(
                random.nextDouble(shape.value(Setting.SPREAD)), () -> node.start(blobs, shape.count(Setting.AT_ONCE)));
    }

    private int jobOf(SimulatedNode node) {
        return (node.index - shape.count(Setting.HOLDERS)) * shape.count(Setting.JOBS) / shape.count(Setting.PULLERS);
    }

    private static double seconds(SimulatedNode node) {
        return node.doneAtSeconds - node.startedAtSeconds();
    }

    /** A puller's ideal is the time of its own link, or lasts until its job can have a first copy, if that is later. A job waits for its last puller. */
    private double overIdeal(List<SimulatedNode> pullers, double graceSeconds) {
        Map<Integer, Double> seconds = new HashMap<>();
        Map<Integer, Double> ideals = new HashMap<>();
        for (SimulatedNode node : pullers) {
            double begun = pullers.stream()
                    .filter(other -> jobOf(other) == jobOf(node))
                    .mapToDouble(SimulatedNode::startedAtSeconds)
                    .min()
                    .orElseThrow();
            long inRack = jobsOf(
                    pullers.stream().filter(other -> other.rack.equals(node.rack)),
                    node.startedAtSeconds(),
                    node.doneAtSeconds);
            long atSource = jobsOf(pullers.stream(), begun, node.doneAtSeconds);
            double ideal = Math.max(linkSeconds(inRack), begun + firstCopySeconds(atSource) - node.startedAtSeconds());
            seconds.merge(jobOf(node), node.doneAtSeconds - begun, Math::max);
            ideals.merge(jobOf(node), node.startedAtSeconds() + ideal - begun, Math::max);
        }
        return ideals.entrySet().stream()
                .mapToDouble(job -> (seconds.getOrDefault(job.getKey(), 0.0) - graceSeconds) / job.getValue())
                .max()
                .orElseThrow();
    }

    /** Counts the jobs that these pullers were running between two times. */
    private long jobsOf(Stream<SimulatedNode> pullers, double fromSeconds, double toSeconds) {
        return pullers.filter(node -> node.startedAtSeconds() < toSeconds && node.doneAtSeconds > fromSeconds)
                .map(this::jobOf)
                .distinct()
                .count();
    }

    private long holderRate() {
        return Math.min(scenario.linkBytes(), shape.bytesPerSecond(Setting.HOLDER_GBIT));
    }

    /** Returns the time that a puller needs for its link, its connections to members, and its rack's link, which the jobs share. */
    private double linkSeconds(long jobs) {
        long others = Math.max(
                1, shape.count(Setting.PULLERS) / shape.count(Setting.JOBS) - 1 + shape.count(Setting.HOLDERS));
        long rate =
                Math.min(scenario.linkBytes(), others * CONNECTIONS_PER_MEMBER * Uplink.CONNECTION_BYTES_PER_SECOND);
        return Math.max(
                (double) jobBytes / rate,
                scenario.racks() == 0 ? 0 : (double) jobs * jobBytes / scenario.rackLinkBytes());
    }

    /** Returns the time of one copy of so many jobs from the source. Without a holder, each blob also waits for a response and is hashed in order. */
    private double firstCopySeconds(long jobs) {
        if (shape.count(Setting.HOLDERS) > 0) {
            return (double) jobs * jobBytes / shape.count(Setting.HOLDERS) / holderRate();
        }
        long streams = (long) shape.count(Setting.PULLERS) * SimulatedStreams.PER_NODE;
        long rate = Math.min(scenario.originBytes(), streams * shape.bytesPerSecond(Setting.STREAM_GBIT));
        var blobSeconds = sizes.stream()
                .mapToDouble(
                        bytes -> shape.value(Setting.ORIGIN_MS) / 1e3 + (double) bytes / Scenario.HASH_BYTES_PER_SECOND)
                .summaryStatistics();
        return Math.max(
                (double) jobs * jobBytes / rate,
                Math.max(blobSeconds.getMax(), blobSeconds.getSum() / shape.count(Setting.AT_ONCE)));
    }
}
