package ringpull.cluster.swarm.sim;

import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.HolderSet;
import ringpull.cluster.swarm.OriginReading;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.cluster.swarm.SwarmLimits;
import ringpull.cluster.swarm.Uploads;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;

/** One blob on one node. It performs the swarm's effects as a daemon does, on a disk that is never slow. Without a ladder, it hashes the blob in order. */
final class SimulatedPull {
    private static final byte[] NOTHING = {};
    private static final long DISK_NANOS = 3 * SwarmSimulation.MILLI;
    private static final long POLL_NANOS = 500 * SwarmSimulation.MILLI;

    /** The reads that the swarm does not know. A probe's streams count up from the first. */
    private static final long PROBE_READ = 2;

    private static final long ALONE_READ = 1;

    final SimulatedNode node;
    final SimulatedBlob blob;
    final BitSet here = new BitSet();
    final BitSet served = new BitSet();
    final Set<Long> lostReads = new HashSet<>();
    private final SwarmSimulation simulation;
    private final Digest digest;
    private final SimulatedStreams streams;
    private final Map<Long, Read> reads = new HashMap<>();
    private final Map<Integer, Integer> parts = new HashMap<>();

    /** The read that began each chunk last. As in a daemon, the bytes of earlier reads are dropped. */
    private final Map<Integer, Long> writers = new HashMap<>();

    /** After this time, every read is served at once. */
    long admitsUntilNanos;

    int readsAtOnce;
    boolean isComplete;

    private boolean isOpen;
    private boolean isAlone;
    private boolean hasLadder;
    private int knownHolders;
    private long holderBytes;
    private long originBytes;
    private long movedAtNanos;
    private long probedAtNanos;
    private long probeBeganAtNanos;
    private long probeBytes;
    private int probeStreams;
    private int hashedChunks;
    private long hashedAtNanos;

    /** @param parts as in {@link SwarmEffect.ReadHolder}; 0 for other sources */
    private record Read(long endOffset, int parts) {
        static Read upTo(int chunk, int parts) {
            return new Read((long) chunk * Chunk.SIZE_BYTES, parts);
        }
    }

    SimulatedPull(SimulatedNode node, SimulatedBlob blob) {
        this.node = node;
        this.blob = blob;
        simulation = node.simulation;
        digest = blob.digest();
        streams = new SimulatedStreams(node, digest);
    }

    /** Stores the whole blob. */
    void complete() {
        isComplete = true;
        admitsUntilNanos = Math.min(admitsUntilNanos, simulation.now() + Uploads.AFTER_COMPLETION_NANOS);
        served.set(0, blob.chunks());
    }

    /** Starts with the holders that the ring knows now. */
    void start() {
        HolderSet holders = holders();
        movedAtNanos = simulation.now();
        node.happen(new SwarmEvent.Start(
                digest, 1, simulation.source(), knownHolders == 0 ? -1 : blob.bytes(), holders, true));
        node.after(POLL_NANOS, this::poll);
    }

    private HolderSet holders() {
        Map<MemberId, Integer> distances = new LinkedHashMap<>();
        blob.announced()
                .forEach(holder -> distances.put(
                        holder.id, holder.rack.equals(node.rack) ? 0 : holder.zone.equals(node.zone) ? 1 : 2));
        knownHolders = distances.size();
        return new HolderSet(distances, hasLadder ? 1 : 0);
    }

    private void poll() {
        if (isComplete || isAlone) {
            return;
        }
        if (isOpen && blob.announced().size() > knownHolders) {
            tellHolders(() -> {});
        }
        node.happen(new SwarmEvent.Totals(
                digest,
                (long) here.cardinality() * Chunk.SIZE_BYTES,
                holderBytes,
                node.memberBytes,
                originBytes,
                simulation.now() - movedAtNanos,
                !simulation.source().isEmpty(),
                false));
        node.after(POLL_NANOS, this::poll);
    }

    /** The first holder sends the ladder, to one puller after the other. */
    private void tellHolders(Runnable then) {
        SimulatedNode author = blob.announced().getFirst();
        long atNanos = simulation.now();
        if (!hasLadder) {
            long takesNanos = simulation.nanos((long) Ladder.RUNG_BYTES * blob.chunks(), author.linkBytesPerSecond);
            author.laddersSentAtNanos = Math.max(atNanos, author.laddersSentAtNanos) + takesNanos;
            atNanos = author.laddersSentAtNanos + simulation.rtt();
        }
        simulation.at(atNanos, () -> {
            hasLadder = true;
            node.happen(new SwarmEvent.HoldersChanged(digest, holders()));
            then.run();
        });
    }

    private void open() {
        isOpen = true;
        node.happen(new SwarmEvent.Opened(digest, List.of()));
    }

    void perform(SwarmEffect.Work effect) {
        switch (effect) {
            case SwarmEffect.Started _, SwarmEffect.LeftHolders _, SwarmEffect.Outpaced _, SwarmEffect.WhyOrigin _ -> {}
            case SwarmEffect.Open _ -> {
                if (knownHolders == 0) {
                    open();
                } else {
                    tellHolders(this::open);
                }
            }
            case SwarmEffect.ReadOrigin e -> readOrigin(e.read(), e.run());
            case SwarmEffect.ProbeOrigin e -> {
                probedAtNanos = simulation.now();
                probeBeganAtNanos = Long.MAX_VALUE;
                probeBytes = 0;
                probeStreams = e.streams();
                for (long read = PROBE_READ; read < PROBE_READ + e.streams(); read++) {
                    reads.put(read, new Read(e.bytes() / e.streams(), 0));
                    simulation.origin().read(this, read, 0);
                }
            }
            case SwarmEffect.OriginPaused e -> {
                simulation.origin().pauses(node).adopt(e.pause());
                movedAtNanos = e.pause().remaining().isPositive() ? simulation.now() : movedAtNanos;
            }
            case SwarmEffect.LimitUploads e -> {
                readsAtOnce = e.readsAtOnce();
                admitsUntilNanos = isComplete ? admitsUntilNanos : Long.MAX_VALUE;
            }
            case SwarmEffect.ReadMember e -> request(e.read(), e.from(), e.run(), 0);
            case SwarmEffect.ReadHolder e -> {
                request(e.read(), e.from(), e.run(), e.parts());
                timeOut(e.read(), simulation.node(e.from()));
            }
            case SwarmEffect.Shorten e -> reads.replace(e.read(), Read.upTo(e.end(), 0));
            case SwarmEffect.Cancel e -> forget(e.read());
            case SwarmEffect.Attest e -> node.after(DISK_NANOS, () -> attest(e.chunk()));
            case SwarmEffect.Check e ->
                node.after(DISK_NANOS, () -> node.happen(new SwarmEvent.Unvouched(digest, e.chunk())));
            case SwarmEffect.Present _ ->
                node.after(hasLadder ? 0 : Math.max(0, hashedAtNanos - simulation.now()), this::verify);
            case SwarmEffect.Alone e -> {
                isAlone = true;
                node.alone = e.reason();
                node.happen(new SwarmEvent.Stop(digest));
                readAlone();
            }
        }
    }

    private void attest(int chunk) {
        served.set(chunk);
        OriginReading reading =
                new OriginReading(node.id, 1, 0, new ChunkRun(chunk, chunk + 1), List.of(digest), "", false);
        node.happen(new SwarmEvent.Attested(digest, new Statement(reading, NOTHING, NOTHING)));
    }

    private void verify() {
        if (here.cardinality() != blob.chunks()) {
            throw new AssertionError(node + " claims to have all chunks");
        }
        complete();
        node.happen(new SwarmEvent.Verified(digest));
        node.completed(blob);
    }

    /** Reads the next missing run without the swarm. */
    private void readAlone() {
        int first = here.nextClearBit(0);
        if (first >= blob.chunks()) {
            verify();
        } else if (!simulation.source().isEmpty()) {
            int end = here.nextSetBit(first);
            readOrigin(ALONE_READ, new ChunkRun(first, end < 0 ? blob.chunks() : end));
        }
    }

    private void readOrigin(long read, ChunkRun run) {
        reads.put(read, Read.upTo(run.end(), 0));
        begins(read, run.first());
        simulation
                .origin()
                .read(this, read, (long) run.first() * Chunk.SIZE_BYTES + parts.getOrDefault(run.first(), 0));
    }

    private void request(long read, MemberId from, ChunkRun run, int holderParts) {
        reads.put(read, Read.upTo(run.end(), holderParts));
        begins(read, run.first());
        node.readsBegun++;
        SimulatedNode holder = simulation.node(from);
        if (simulation.cut(node, holder)) {
            lostReads.add(read);
        } else {
            simulation.after(simulation.rtt() / 2, () -> holder.uplink.asked(this, read, run));
        }
    }

    /** The transport's timeout for a holder that has fallen silent. The swarm itself has one only for neighbours. */
    private void timeOut(long read, SimulatedNode holder) {
        node.after(node.timeouts.nanos(Wait.PEER_STALL), () -> {
            if (!holder.alive || lostReads.remove(read)) {
                end(read, SwarmEvent.Outcome.CUT, 0);
            } else if (reading(read)) {
                timeOut(read, holder);
            }
        });
    }

    boolean reading(long read) {
        return node.alive && reads.containsKey(read);
    }

    /** Returns the offset at which a read ends; 0 after its end. */
    long endOf(long read) {
        Read running = reads.get(read);
        return running == null ? 0 : Math.min(running.endOffset, blob.bytes());
    }

    void paused(long read, OriginException pause, Timeouts timeouts) {
        movedAtNanos = simulation.now();
        end(
                read,
                SwarmEvent.Outcome.BUSY,
                Math.min(
                        pause.retryAfter().toNanos(),
                        Retry.longestPause(timeouts).toNanos()),
                pause.sharedPause());
    }

    void end(long read, SwarmEvent.Outcome outcome, long pauseNanos) {
        end(read, outcome, pauseNanos, Optional.empty());
    }

    private void end(long read, SwarmEvent.Outcome outcome, long pauseNanos, Optional<OriginPause> pause) {
        if (!reading(read)) {
            return;
        }
        forget(read);
        if (isProbe(read)) {
            if (--probeStreams == 0) {
                node.happen(
                        new SwarmEvent.OriginProbed(digest, probeRate(probedAtNanos), probeRate(probeBeganAtNanos)));
            }
        } else if (read != ALONE_READ) {
            node.happen(new SwarmEvent.Ended(digest, read, outcome, pauseNanos, pause));
        } else if (outcome != SwarmEvent.Outcome.REFUSED) {
            node.after(pauseNanos, this::readAlone);
        }
    }

    private static boolean isProbe(long read) {
        return read >= PROBE_READ && read < PROBE_READ + SwarmLimits.STREAMS_PER_BLOB;
    }

    private double probeRate(long sinceNanos) {
        return (double) probeBytes * SwarmSimulation.SECOND / Math.max(1, simulation.now() - sinceNanos);
    }

    private void forget(long read) {
        reads.remove(read);
        streams.closed(read);
    }

    /** Records that the origin has begun its response. */
    void responded(long read) {
        if (isProbe(read)) {
            probeBeganAtNanos = Math.min(probeBeganAtNanos, simulation.now());
        } else {
            streams.opened(read);
        }
    }

    void moved(long read) {
        if (reading(read)) {
            movedAtNanos = simulation.now();
            node.happen(new SwarmEvent.Progressed(digest, read));
        }
    }

    void memberBytes(long read, int length) {
        node.memberBytes += length;
        holderBytes += (long) length * Objects.requireNonNull(reads.get(read)).parts;
    }

    void originBytes(long read, long offset, int length) {
        if (isProbe(read)) {
            probeBytes += length;
            return;
        }
        int chunk = (int) (offset / Chunk.SIZE_BYTES);
        int part = (int) (offset - (long) chunk * Chunk.SIZE_BYTES) + length;
        moved(read);
        if (part == length) {
            begins(read, chunk);
        }
        parts.put(chunk, part);
        originBytes += length;
        node.originBytes += length;
        streams.received(read, length);
        if (part >= Chunk.range(chunk, blob.bytes()).length()) {
            parts.remove(chunk);
            streams.report();
            deliver(read, chunk, false);
        }
    }

    void begins(long read, int chunk) {
        writers.put(chunk, read);
    }

    void deliver(long read, int chunk, boolean isChecked) {
        if (!writers.remove(chunk, read) && !here.get(chunk)) {
            moved(read);
            return;
        }
        movedAtNanos = simulation.now();
        here.set(chunk);
        for (; here.get(hashedChunks); hashedChunks++) {
            hashedAtNanos = Math.max(hashedAtNanos, simulation.now())
                    + simulation.nanos(Chunk.SIZE_BYTES, Scenario.HASH_BYTES_PER_SECOND);
        }
        if (isChecked) {
            served.set(chunk);
        }
        node.happen(new SwarmEvent.ChunksReceived(digest, read, chunk, isChecked));
    }
}
