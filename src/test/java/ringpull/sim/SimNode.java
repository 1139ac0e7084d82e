package ringpull.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Announce;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Membership.Status;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEffect;
import ringpull.cluster.ring.RingEvent;
import ringpull.cluster.ring.wire.WireLimits;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;

/** A place where a daemon runs, once or several times after another. */
public final class SimNode {
    public final int index;
    public final String cluster;
    public final Map<Digest, Long> blobs = new LinkedHashMap<>();

    /** What it saw change, if the simulation remembers. */
    public final List<RingEffect.Changed> seen = new ArrayList<>();

    /** Stored blobs that do not fit into its inventory. Like the next two fields, it is read at the start. */
    public final Map<Digest, Long> unannounced = new HashMap<>();

    public long indexBytes = Long.MAX_VALUE;
    public String version = "0.9.0";

    /** A daemon always does. Simulations of membership leave it out, so that ten thousand nodes fit into memory. */
    public boolean announcesEmptyStore;

    /** The searches that have not ended. */
    public final Set<Digest> searching = new HashSet<>();

    final List<String> seeds;
    final MemberId id;
    final Address controlAddress;
    final Connections connections = new Connections();
    final SlowLink uplink = new SlowLink();
    final SlowLink downlink = new SlowLink();
    final Map<Long, OpenExchange> questions = new HashMap<>();
    boolean running;
    boolean paused;
    boolean left;
    /** Down without a word: who calls it hears nothing, not even a refusal. */
    boolean silent;

    long sent;
    long sentThisSecond;
    long acceptsAtNanos;

    private final RingSimulation simulation;
    private final ArrayDeque<RingEvent> whilePaused = new ArrayDeque<>();
    private long epoch;
    private long epochBefore;
    private int life;
    private String zone = "";
    private Announce announce = Announce.CLUSTER;
    private long clockAheadNanos;
    private long slownessNanos;
    private long readyAtNanos;
    private long startedAtNanos;
    private long tickAtNanos;
    private @Nullable Ring ring;

    SimNode(RingSimulation simulation, int index, String cluster, List<String> seeds) {
        this.simulation = simulation;
        this.index = index;
        this.cluster = cluster;
        this.seeds = seeds;
        id = new MemberId(String.format("%032x", 0xabc000L + index));
        controlAddress = new Address("10." + index / 62_500 + "." + index / 250 % 250 + "." + (1 + index % 250), 7746);
        epoch = 1_000L + index;
        clockAheadNanos = index * 7_919L * RingSimulation.SECOND;
    }

    public Ring ring() {
        if (ring == null) {
            throw new IllegalStateException("never started");
        }
        return ring;
    }

    public boolean running() {
        return running;
    }

    public boolean paused() {
        return paused;
    }

    /** Whether its ring is through with leaving. */
    public boolean left() {
        return left;
    }

    /** Questions and answers that it sent. */
    public long sent() {
        return sent;
    }

    /** Of the life that runs, or ran last. */
    public long epoch() {
        return epoch;
    }

    /** Whether what is said of that epoch is about the life that runs; a wall clock may have gone back before it. */
    boolean isOfThisLife(long claimedEpoch) {
        return claimedEpoch > epochBefore || claimedEpoch == ring().self().epoch();
    }

    boolean isSlow() {
        return slownessNanos > 0;
    }

    int life() {
        return life;
    }

    boolean isOn() {
        return running && !left;
    }

    public Member member() {
        return new Member(
                id,
                epoch,
                "node" + index,
                List.of(controlAddress.host()),
                controlAddress.port(),
                controlAddress.port() + 1,
                "",
                zone,
                MemberVersion.add(List.of("tcp"), version));
    }

    /** Before its start: it stands in that zone. */
    public void in(String itsZone, Announce itsAnnounce) {
        zone = itsZone;
        announce = itsAnnounce;
    }

    public void start() {
        running = true;
        left = false;
        paused = false;
        silent = false;
        whilePaused.clear();
        questions.clear();
        connections.clear();
        readyAtNanos = 0;
        startedAtNanos = simulation.now() - simulation.random.nextLong(RingSimulation.TICK);
        tickAtNanos = Long.MAX_VALUE;
        life++;
        ring = new Ring(
                cluster,
                member(),
                seeds,
                simulation.generator(index * 101L + life),
                announce,
                simulation.memberNumbers,
                Timeouts.STANDARD,
                new Ring.Resources(indexBytes, digest -> unannounced.getOrDefault(digest, -1L)));
        simulation.started(this);
        if (announcesEmptyStore || !blobs.isEmpty() || !unannounced.isEmpty()) {
            happen(new RingEvent.Held(Ring.UNANNOUNCED, 1));
        }
        blobs.forEach((digest, size) -> happen(new RingEvent.Held(digest, size)));
        if (unannounced.isEmpty()) {
            happen(new RingEvent.Dropped(Ring.UNANNOUNCED));
        }
        happen(new RingEvent.Tick());
    }

    /** The driver ticks ten times a second; those ticks that would do nothing are left out. */
    private void planTick() {
        long wanted = Math.max(ring().wakeAtNanos() - clockAheadNanos, Math.max(simulation.now() + 1, readyAtNanos));
        long ticks = Math.max(1, (wanted - startedAtNanos + RingSimulation.TICK - 1) / RingSimulation.TICK);
        long at = startedAtNanos + ticks * RingSimulation.TICK;
        if (at < tickAtNanos) {
            tickAtNanos = at;
            int ofLife = life;
            simulation.at(at, () -> tick(ofLife, at));
        }
    }

    private void tick(int ofLife, long at) {
        if (running && life == ofLife && tickAtNanos == at) {
            tickAtNanos = Long.MAX_VALUE;
            if (!paused) {
                happen(new RingEvent.Tick());
            }
        }
    }

    /** As by kill -9: the host refuses who calls. */
    public void kill() {
        running = false;
        epochBefore = Math.max(epochBefore, ring().self().epoch());
        simulation.stopped(this);
    }

    /** As by a cut power line. */
    public void vanish() {
        silent = true;
        kill();
    }

    public void restart(long newEpoch) {
        if (running) {
            kill();
        }
        epoch = newEpoch;
        start();
    }

    /** As by SIGSTOP or a long collection of garbage. */
    public void pause() {
        paused = true;
    }

    public void resume() {
        paused = false;
        while (!whilePaused.isEmpty() && running) {
            happen(whilePaused.remove());
        }
        happen(new RingEvent.Tick());
    }

    /** From here on it handles what comes to it so much later on average; 0: at once. */
    public void slow(double seconds) {
        slownessNanos = (long) (seconds * RingSimulation.SECOND);
    }

    /** Its monotonic clock leaps. */
    public void leap(double seconds) {
        clockAheadNanos += (long) (seconds * RingSimulation.SECOND);
    }

    /** What its monotonic clock shows, in nanoseconds. */
    public long clock() {
        return simulation.now() + clockAheadNanos;
    }

    /** Bytes a second of its link, either way. */
    public void link(double bytesPerSecond) {
        uplink.rate(bytesPerSecond);
        downlink.rate(bytesPerSecond);
    }

    public void unclog() {
        link(SlowLink.FAST);
    }

    public void hold(Digest digest, long size) {
        blobs.put(digest, size);
        happen(new RingEvent.Held(digest, size));
    }

    public void drop(Digest digest) {
        blobs.remove(digest);
        happen(new RingEvent.Dropped(digest));
    }

    /** Searches as the daemon does before a download. */
    public void find(Digest digest) {
        if (ring().holders(digest).isEmpty() && ring().needsSearch()) {
            searching.add(digest);
            happen(new RingEvent.Search(digest));
        }
    }

    public void leave() {
        happen(new RingEvent.Leave());
    }

    /** Now, or when it is no longer paused. */
    public void happen(RingEvent event) {
        if (!paused) {
            for (RingEvent tampered : simulation.tamper.eventsFor(this, event)) {
                List<RingEffect> effects = ring().handle(tampered, clock());
                simulation.tamper.effectsFor(this, effects).forEach(effect -> simulation.perform(this, effect));
            }
            planTick();
        } else if (whilePaused.size() < WireLimits.EVENTS) { // one beyond is dropped, as by the daemon
            whilePaused.add(event);
        }
    }

    /** Gives the event to this life of the node, late if it is slow. */
    void give(int toLife, RingEvent event) {
        if (slownessNanos > 0 && readyAtNanos - simulation.now() < slownessNanos * 100) {
            double late = -Math.log(1 - simulation.random.nextDouble()) * slownessNanos;
            readyAtNanos = Math.max(readyAtNanos, simulation.now() + (long) late);
            simulation.at(readyAtNanos, () -> giveNow(toLife, event));
        } else {
            giveNow(toLife, event);
        }
    }

    private void giveNow(int toLife, RingEvent event) {
        if (running && life == toLife) {
            happen(event);
        }
    }

    /** Whether it says that others may build on it. */
    public boolean isEligible() {
        return ring().members().getFirst().eligible();
    }

    public Status statusOf(SimNode other) {
        MemberState state = state(other);
        return state == null ? Status.LEFT : state.status();
    }

    public String problemOf(SimNode other) {
        MemberState state = state(other);
        return state == null ? "unknown member" : state.problem();
    }

    /** As it sees the other; null if it does not know it. */
    public @Nullable MemberState state(SimNode other) {
        for (MemberState state : ring().members()) {
            if (state.member().id().equals(other.id)) {
                return state;
            }
        }
        return null;
    }

    /** Whether it thinks that the other holds the blob. */
    public boolean knowsHolder(SimNode holder, Digest digest) {
        return ring().holders(digest).stream()
                .anyMatch(found -> found.member().id().equals(holder.id));
    }

    @Override
    public String toString() {
        return "node" + index;
    }
}
