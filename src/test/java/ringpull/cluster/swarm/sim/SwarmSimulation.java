package ringpull.cluster.swarm.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;
import java.util.stream.Stream;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Chunk;

/**
 * A swarm of the shipping classes in virtual time. Transfers share links piece by piece, and no packet of theirs is lost.
 * The same scenario gives the same trace.
 */
public final class SwarmSimulation {
    public static final long SECOND = 1_000_000_000L;
    static final long MILLI = 1_000_000L;

    /** Bytes of a puller's id, source, counters and contacts, and of a lease. */
    private static final int STATE_BYTES_FIXED = 160;

    private static final int STATE_BYTES_PER_LEASE = 32;

    /** How long the ring takes to find a death. */
    private static final long DETECTION_NANOS = 8 * SECOND;

    /** How long the ring takes to learn of a new holder. */
    private static final long ANNOUNCEMENT_NANOS = SECOND;

    /** The longest queue before a receiver, beyond which its senders wait. */
    private static final long QUEUE_NANOS = 150 * MILLI;

    private final Scenario scenario;
    private final List<SimulatedBlob> blobs = new ArrayList<>();
    private final List<SimulatedNode> nodes = new ArrayList<>();
    private final Map<MemberId, SimulatedNode> byId = new HashMap<>();
    private final RingViews views;
    private final PriorityQueue<Planned> plan = new PriorityQueue<>();
    private final RandomGenerator random;
    private final SimulatedOrigin origin;
    private final RackLinks links;

    private int blobsAtOnce = 1;
    private int healthyDone;
    private String source = "registry.example/image";
    private long now;
    private long order;
    private int done;
    private int pending;
    private int stateBytes;
    private long trace = 17;
    private boolean traced;
    private boolean resets = true;
    private BiPredicate<SimulatedNode, SimulatedNode> cut = (from, to) -> false;

    private record Planned(long time, long order, Runnable task) implements Comparable<Planned> {
        @Override
        public int compareTo(Planned other) {
            return time == other.time ? Long.compare(order, other.order) : Long.compare(time, other.time);
        }
    }

    public SwarmSimulation(Scenario scenario) {
        this.scenario = scenario;
        this.random = random(scenario.seed());
        blobs.add(SimulatedBlob.of(scenario.bytes(), scenario.seed() * 7919 + 13));
        this.origin = new SimulatedOrigin(this);
        this.links = new RackLinks(this);
        this.views = new RingViews(nodes, byId, scenario.seed());
        for (int i = 0; i < scenario.nodes(); i++) {
            MemberId id = MemberId.random(random);
            String rack = scenario.racks() == 0 ? "" : "rack" + i % scenario.racks();
            SimulatedNode node = new SimulatedNode(this, i, id, rack, views.of(i), random(random.nextLong()));
            nodes.add(node);
            byId.put(id, node);
        }
    }

    private static RandomGenerator random(long seed) {
        return RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
    }

    Scenario scenario() {
        return scenario;
    }

    public int chunks() {
        return blobs.stream().mapToInt(SimulatedBlob::chunks).sum();
    }

    List<SimulatedBlob> blobs() {
        return blobs;
    }

    String source() {
        return source;
    }

    long now() {
        return now;
    }

    public double seconds() {
        return now / (double) SECOND;
    }

    long rtt() {
        return (long) (scenario.rttMillis() * MILLI);
    }

    RandomGenerator random() {
        return random;
    }

    boolean resets() {
        return resets;
    }

    public SimulatedOrigin origin() {
        return origin;
    }

    public List<SimulatedNode> nodes() {
        return nodes;
    }

    SimulatedNode node(MemberId id) {
        SimulatedNode node = byId.get(id);
        if (node == null) {
            throw new AssertionError("no such member: " + id);
        }
        return node;
    }

    /** The nodes in the order in which they would be the blob's home. */
    public List<SimulatedNode> homes() {
        return views.ranked(blobs.getFirst().digest());
    }

    long nanos(long bytes, long bytesPerSecond) {
        return (long) ((double) bytes / bytesPerSecond * SECOND);
    }

    void at(long time, Runnable task) {
        plan.add(new Planned(time, order++, task));
    }

    void after(long nanos, Runnable task) {
        at(now + nanos, task);
    }

    public void inSeconds(double seconds, Runnable task) {
        after((long) (seconds * SECOND), task);
    }

    /** Runs a sender's next step, as soon as the receiver's queue is short enough. */
    void whenWindowOpens(long readyAtNanos, Runnable task) {
        if (readyAtNanos - QUEUE_NANOS > now) {
            at(readyAtNanos - QUEUE_NANOS, task);
        } else {
            task.run();
        }
    }

    /** Returns the bytes that a link carries for one transfer before the next has its turn: about 20 ms, and at most a chunk. */
    static int pieceBytes(long bytesPerSecond) {
        return Integer.highestOneBit(Math.clamp(bytesPerSecond / 32, 4 << 10, Chunk.SIZE_BYTES));
    }

    void completed(SimulatedNode node, SimulatedBlob blob) {
        done += node.isComplete ? 1 : 0;
        healthyDone += node.isComplete && !node.isSlow ? 1 : 0;
        after(ANNOUNCEMENT_NANOS, () -> blob.announced().add(node));
    }

    /** Divides the scenario's bytes into blobs of these sizes, of which a client requests some at a time. Call it before the other settings. */
    public SwarmSimulation withBlobs(List<Long> sizes, int atOnce) {
        blobs.clear();
        sizes.forEach(bytes -> blobs.add(SimulatedBlob.of(bytes, random.nextLong())));
        blobsAtOnce = atOnce;
        return this;
    }

    /** The same for blobs of equal size. */
    public SwarmSimulation withShards(int count, int atOnce) {
        return withBlobs(Collections.nCopies(count, scenario.bytes() / count), atOnce);
    }

    /** Divides the racks among zones or, without racks, the nodes. */
    public SwarmSimulation withZones(int count) {
        for (SimulatedNode node : count > 1 ? nodes : List.<SimulatedNode>of()) {
            node.zone = "zone" + (scenario.racks() == 0 ? node.index : node.index % scenario.racks()) % count;
            node.rack = node.zone + "/" + node.rack;
        }
        return this;
    }

    /** Runs until all pullers but the slow ones have all blobs. Returns false on timeout. */
    public boolean runUntilHealthyAreDone(double limitSeconds) {
        long wanted = healthyDone
                + nodes.stream()
                        .filter(node -> !node.isComplete && !node.isSlow)
                        .count();
        return runUntil(limitSeconds, () -> healthyDone == wanted);
    }

    /** The mean number of control connections that a node has opened. */
    public double handshakes() {
        return nodes.stream().mapToLong(node -> node.handshakes).average().orElse(0);
    }

    /** The first nodes have had the blob for a long time. */
    public SwarmSimulation withHolders(int count) {
        nodes.subList(0, count).forEach(SimulatedNode::complete);

        return this;
    }

    /** The blob has no origin, like a file that was added. */
    public SwarmSimulation withoutOrigin() {
        source = "";
        return this;
    }

    public int doneCount() {
        return done;
    }

    /** Hashes every effect from now on. */
    public SwarmSimulation traced() {
        traced = true;
        return this;
    }

    public long traceHash() {
        return trace;
    }

    void trace(SimulatedNode node, SwarmEffect effect) {
        if (traced && !(effect instanceof SwarmEffect.WhyOrigin || effect instanceof SwarmEffect.Outpaced)) {
            int what = effect instanceof SwarmEffect.Send(MemberId to, PullMessage message)
                    ? to.hashCode() * 31 + message.getClass().getSimpleName().hashCode()
                    : effect instanceof SwarmEffect.ReadMember read
                            ? Objects.hash(read.run(), read.from())
                            : effect.toString().hashCode();
            trace = 31 * (31 * (31 * trace + now) + node.index) + what;
        }
    }

    /** Nodes that die leave no trace: no reset, only silence. */
    public void silentDeaths() {
        resets = false;
    }

    public void cutBetween(BiPredicate<SimulatedNode, SimulatedNode> pairs) {
        cut = pairs;
    }

    public void believe(BiPredicate<SimulatedNode, SimulatedNode> dead) {
        views.believe(dead);
    }

    boolean cut(SimulatedNode from, SimulatedNode to) {
        return cut.test(from, to);
    }

    /** The way between racks. */
    public RackLinks links() {
        return links;
    }

    void deliver(SimulatedNode from, MemberId to, PullMessage message) {
        from.messages++;
        SimulatedNode target = node(to);
        if (message instanceof PullMessage.Report report) {
            stateBytes = Math.max(
                    stateBytes,
                    STATE_BYTES_FIXED
                            + Long.BYTES * report.progress().have().size()
                            + STATE_BYTES_PER_LEASE * report.leases().active().size());
            target.homeMessages++;
        } else if (message instanceof PullMessage.Grant) {
            from.homeMessages++;
        }
        if (random.nextDouble() < scenario.loss() || cut.test(from, target)) {
            return;
        }

        after(from.connect(to) + rtt() / 2 + links.delay(from.rack, target.rack), () -> {
            if (target.alive) {
                target.happen(new SwarmEvent.Received(from.id, message));
            } else if (resets) {
                after(rtt() / 2, () -> from.happen(new SwarmEvent.Undelivered(to)));
            }
        });
    }

    /** This node wants the blob now. */
    public void start(SimulatedNode node) {
        node.start(blobs, blobsAtOnce);
    }

    /** Nodes that are yet to start. */
    public int pending() {
        return pending;
    }

    public SwarmSimulation startAll() {
        return startInWaves(1, 0);
    }

    /** The nodes that lack the blob start in groups of equal size, so many seconds apart. */
    public SwarmSimulation startInWaves(int waves, double seconds) {
        List<SimulatedNode> pullers =
                nodes.stream().filter(node -> !node.isComplete).toList();
        for (int i = 0; i < pullers.size(); i++) {
            SimulatedNode node = pullers.get(i);
            int wave = i * waves / pullers.size();
            pending++;
            after((long) (wave * seconds * SECOND) + random.nextLong(scenario.spreadMillis() * MILLI + 1), () -> {
                pending--;
                start(node);
            });
        }
        return this;
    }

    public void kill(SimulatedNode node) {
        node.die();
        after(DETECTION_NANOS, () -> {
            views.gone(node.id);
            blobs.forEach(blob -> blob.announced().remove(node));
            nodes.forEach(other -> other.happen(new SwarmEvent.Down(node.id)));
        });
    }

    /** Runs until the condition holds, or so many seconds of virtual time have passed; true if it held. */
    public boolean runUntil(double limitSeconds, BooleanSupplier condition) {
        long limit = (long) (limitSeconds * SECOND);
        while (!condition.getAsBoolean()) {
            Planned next = plan.peek();
            if (next == null || next.time > limit) {
                return false;
            }
            plan.remove();
            now = Math.max(now, next.time);
            next.task.run();
        }
        return true;
    }

    /** Whether every live node that started has all of it. */
    public boolean allDone() {
        for (SimulatedNode node : nodes) {
            if (node.alive && node.started && node.doneAtSeconds < 0) {
                return false;
            }
        }
        return nodes.stream().anyMatch(node -> node.started);
    }

    /** Seconds until the last live node had all. */
    public double makespan() {
        return nodes.stream()
                .filter(SimulatedNode::alive)
                .mapToDouble(SimulatedNode::doneAtSeconds)
                .max()
                .orElse(0);
    }

    /** The longest time that a live node needed from its own start. */
    public double slowestSeconds() {
        return nodes.stream()
                .filter(node -> node.alive && node.started)
                .mapToDouble(node -> node.doneAtSeconds - node.startedAtSeconds())
                .max()
                .orElse(0);
    }

    /** The copies that were sent by the nodes that did not pull. */
    public double holderEgress() {
        return nodes.stream()
                        .filter(node -> !node.started)
                        .mapToDouble(SimulatedNode::uploadedBytes)
                        .sum()
                / scenario.bytes();
    }

    /** Requests for chunks, including those that were refused. */
    public long reads() {
        return nodes.stream().mapToLong(node -> node.readsBegun).sum();
    }

    public double egress() {
        return (double) origin.egress() / scenario.bytes();
    }

    public long messages() {
        return nodes.stream().mapToLong(node -> node.messages).sum();
    }

    /** Reports and grants of the member that had the most of them. */
    public long homeMessages() {
        return nodes.stream().mapToLong(node -> node.homeMessages).max().orElse(0);
    }

    /** The most bytes that a home keeps about one puller. */
    public int stateBytes() {
        return stateBytes;
    }

    public int queueMax() {
        return nodes.stream().mapToInt(node -> node.uplink.queueMax).max().orElse(0);
    }

    /** Reads from neighbours that were refused, since too many waited. */
    public long refused() {
        return nodes.stream().mapToLong(node -> node.uplink.refused).sum();
    }

    public long uploadedBytes() {
        return nodes.stream().mapToLong(SimulatedNode::uploadedBytes).sum();
    }

    public String describe() {
        Stream<SimulatedNode> behind = nodes.stream().filter(node -> node.alive && node.started && !node.isComplete);
        return "seed " + scenario.seed() + ", at " + seconds() + " s, egress " + egress()
                + behind.limit(100).toList();
    }
}
