package ringpull.cluster.swarm.sim;

import java.util.SplittableRandom;

/**
 * Nodes that all pull the same shards.
 *
 * @param holders further nodes, which have all shards
 * @param racks 0 if there are no rack names. A rack's uplink has a quarter of its nodes' rates together, but at least that of one node
 * @param slowPullers the pullers whose link has a fiftieth of the usual rate
 */
public record Fleet(
        int pullers,
        int holders,
        int racks,
        int zones,
        long mbit,
        int shards,
        long shardBytes,
        int slowPullers,
        long seed) {
    /** As containerd requests layers. */
    private static final int SHARDS_AT_ONCE = 3;

    private static final int ORIGIN_MILLIS = 10;

    /**
     * The outcome. Copies count all shards.
     *
     * @param seconds the time of the slowest healthy puller; infinite if it has not finished
     * @param idealSeconds the time of one copy over one link
     * @param copies what the origin has sent
     * @param holderCopies what the holders have sent
     * @param zoneCopies the most that has entered one zone
     */
    public record Result(
            double seconds,
            double idealSeconds,
            double copies,
            double holderCopies,
            double zoneCopies,
            double handshakesPerNode) {
        public double overIdeal() {
            return seconds / idealSeconds;
        }

        /** Whether it is within the limits that every healthy fleet should keep. */
        public boolean isGood() {
            return seconds <= 1.6 * idealSeconds + 1 && copies <= 1.15;
        }
    }

    /** Draws 2 to 200 pullers, 10 Mbit/s to 100 Gbit/s, and one to eight shards of 96 to 256 MiB, each on a logarithmic scale. */
    public static Fleet random(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int pullers = between(2, 200, random);
        int racks = random.nextBoolean() ? 0 : between(2, Math.clamp(pullers / 2, 2, 12), random);
        int zones = random.nextBoolean() ? 1 : between(2, 3, random);
        return new Fleet(
                pullers,
                random.nextInt(2),
                racks,
                zones,
                between(10, 100_000, random),
                between(1, 8, random),
                (long) between(96, 256, random) << 20,
                0,
                seed);
    }

    private static int between(int least, int most, SplittableRandom random) {
        return Math.max(least, (int) Math.exp(random.nextDouble(Math.log(least), Math.log(most + 1.0))));
    }

    public Result run() {
        long link = mbit * Scenario.GIGABIT / 1_000;
        int nodes = pullers + holders;
        Scenario scenario = Scenario.of(nodes, shards * shardBytes)
                .link(link)
                .origin(link)
                .rtt(mbit < 10_000 ? 1 : 0.1)
                .racks(racks)
                .rackLink(racks == 0 ? 0 : Math.max(link, link * nodes / racks / 4))
                .seed(seed);
        SwarmSimulation swarm = new SwarmSimulation(scenario)
                .withShards(shards, SHARDS_AT_ONCE)
                .withZones(zones)
                .withHolders(holders)
                .startAll();
        swarm.origin().distance(ORIGIN_MILLIS);
        swarm.nodes().subList(nodes - slowPullers, nodes).forEach(node -> node.slower(50));
        double idealSeconds = (double) scenario.bytes() / link;
        boolean isDone = swarm.runUntilHealthyAreDone(10 * idealSeconds + 60);
        return new Result(
                isDone ? swarm.slowestSeconds() : Double.POSITIVE_INFINITY,
                idealSeconds,
                swarm.egress(),
                swarm.holderEgress(),
                (double) swarm.links().intoZoneMax() / scenario.bytes(),
                swarm.handshakes());
    }
}
