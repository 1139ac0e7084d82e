package ringpull.fetch.swarm;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.trace.BlobTrace;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * The swarm download of one blob: performs the I/O that the swarm state machine requests. The download thread blocks in
 * {@link #download}, and each read runs on its own thread.
 */
public final class SwarmPull {
    private static final FoldedLog log = FoldedLog.of(SwarmPull.class);

    /**
     * Stall timeout. After this long without progress the swarm is abandoned, because the origin alone may be faster.
     */
    private static final long STILL_NANOS = TimeUnit.SECONDS.toNanos(20);

    private static final long LOOK_MILLIS = 500;

    private final Source repository;
    private final Arrival arrival;
    private final ArrivingChunks chunks;
    private final PullEvents events;
    private final Work work;
    private final SwarmPulls pulls;
    private final ExecutorService threads;
    private final BlobTrace trace;
    private final Digest digest;
    private final BlockingQueue<SwarmEffect> inbox = new LinkedBlockingQueue<>();
    private final Map<Long, SwarmRead> reads = new ConcurrentHashMap<>();
    private volatile @Nullable IOException failure;

    /**
     * The components that carry out the swarm's effects.
     *
     * @param slow detects when the origin alone would be faster than the swarm
     * @param blameHome run if members are to blame for the slowness; the home is responsible because it assigns the
     *     reads
     */
    record Work(
            OriginRun origin,
            MemberRun members,
            StatementMaker statements,
            StatementCheck check,
            SlowMembers slow,
            Runnable blameHome) {}

    SwarmPull(
            Source repository,
            Arrival arrival,
            ArrivingChunks chunks,
            PullEvents events,
            Work work,
            SwarmPulls pulls,
            ExecutorService threads,
            BlobTrace trace) {
        this.repository = repository;
        this.arrival = arrival;
        this.chunks = chunks;
        this.events = events;
        this.work = work;
        this.pulls = pulls;
        this.threads = threads;
        this.trace = trace;
        this.digest = trace.digest();
    }

    /**
     * Downloads as much of the blob as the swarm can deliver. Chunks may still be missing afterwards.
     *
     * @return the members that delivered any bytes
     * @throws IOException if writing to the local store fails
     */
    public Set<MemberId> download() throws IOException, InterruptedException {
        if (!pulls.begin(digest, this)) {
            return Set.of();
        }
        boolean whole = false;
        try {
            events.tell(new SwarmEvent.Start(digest, repository.wireHost(), -1, List.of()));
            whole = awaitChunks();
        } finally {
            reads.values().forEach(SwarmRead::cancel);
            work.origin.end();
            try {
                chunks.end();
            } finally {
                if (!whole) {
                    stop();
                }
            }
        }
        reads.clear();
        Set<MemberId> used = work.members.used();
        chunks.landedBySource().forEach((from, bytes) -> trace.note(from.event(), from.name(), bytes, "in the swarm"));
        trace.note("swarm", "", 0, used.size() + " peers and this node's share");
        return used;
    }

    /** Waits until every chunk is present and returns true, or returns false if the swarm is abandoned. */
    private boolean awaitChunks() throws IOException, InterruptedException {
        events.moved();
        while (true) {
            SwarmEffect effect = inbox.poll(LOOK_MILLIS, TimeUnit.MILLISECONDS);
            IOException failed = failure;
            if (failed != null) {
                throw failed;
            }
            switch (effect) {
                case SwarmEffect.Open open -> {
                    try {
                        open(open.sizeBytes());
                    } catch (StoreFull | SizeDiffers e) {
                        return aloneBecause("the size reported by the blob's home: " + e.getMessage());
                    }
                }
                case SwarmEffect.Present _ -> {
                    return true;
                }
                case SwarmEffect.Alone alone -> {
                    return aloneBecause(alone.reason());
                }
                case null, default -> {
                    if (work.slow.areFound(chunks.landedBytes())) {
                        if (work.slow.areToBlame()) {
                            work.blameHome.run();
                        }
                        return aloneBecause("the registry is faster than the swarm");
                    }
                    if (events.stillNanos() > STILL_NANOS) {
                        return aloneBecause("the swarm delivered no data for "
                                + TimeUnit.NANOSECONDS.toSeconds(STILL_NANOS) + " s");
                    }
                }
            }
        }
    }

    private boolean aloneBecause(String reason) {
        trace.fallback("swarm", reason);
        return false;
    }

    private void open(long sizeBytes) throws StoreFull, IOException, InterruptedException {
        PartialBlob partial = arrival.openWithAnnouncedSize(sizeBytes);
        List<ChunkRun> present = new ArrayList<>();
        int count = Chunk.count(sizeBytes);
        for (int chunk = 0; chunk < count; chunk++) {
            if (partial.has(chunk)) {
                present.add(new ChunkRun(chunk, chunk + 1));
            }
        }
        events.moved();
        // Notify the swarm before any read continues. It would ignore a chunk that was written earlier, and have it
        // read again.
        events.tell(new SwarmEvent.Opened(digest, present));
        chunks.open(partial);
    }

    /** Leaves the swarm when the download has ended, with or without a verified blob. */
    public void over(boolean proven) throws InterruptedException {
        if (proven) {
            events.tell(new SwarmEvent.Proven(digest));
        } else {
            stop();
        }
        pulls.end(digest, this);
    }

    private void stop() throws InterruptedException {
        events.tell(new SwarmEvent.Stop(digest));
        pulls.end(digest, this);
    }

    Digest digest() {
        return digest;
    }

    ArrivingChunks chunks() {
        return chunks;
    }

    /** Carries out an effect. Called on the swarm's thread. */
    void perform(SwarmEffect effect) {
        switch (effect) {
            case SwarmEffect.Open _, SwarmEffect.Present _, SwarmEffect.Alone _ -> inbox.add(effect);
            case SwarmEffect.ReadOrigin(Digest _, long read, ChunkRun run) -> begin(read, run, work.origin::read);
            case SwarmEffect.ReadMember(Digest _, long read, MemberId from, ChunkRun run) ->
                begin(read, run, reading -> work.members.read(reading, from));
            case SwarmEffect.Shorten(Digest _, long read, int end) -> {
                SwarmRead running = reads.get(read);
                if (running != null) {
                    running.shorten(end);
                }
            }
            case SwarmEffect.Cancel(Digest _, long read) -> {
                SwarmRead running = reads.remove(read);
                if (running != null) {
                    running.cancel();
                }
            }
            case SwarmEffect.Attest(Digest _, int chunk) -> background(() -> attest(chunk));
            case SwarmEffect.Check(Digest _, int chunk, Statement statement) ->
                background(() -> work.check.check(chunk, statement));
            case SwarmEffect.Send _ -> throw new IllegalArgumentException("unexpected message effect: " + effect);
        }
    }

    /** Reads a run. Reports each chunk as an event, and returns how the read ended. */
    private interface Reader {
        SwarmRead.Ended read(SwarmRead read) throws IOException, InterruptedException;
    }

    private void begin(long id, ChunkRun run, Reader source) {
        SwarmRead read = new SwarmRead(id, run, events);
        reads.put(id, read);
        read.start(threads, () -> read(read, source));
    }

    private void read(SwarmRead read, Reader source) {
        try {
            SwarmRead.Ended ended = source.read(read);
            if (!read.isCancelled() && reads.remove(read.id(), read)) {
                events.tell(new SwarmEvent.Ended(digest, read.id(), ended.outcome(), ended.pauseNanos()));
            }
        } catch (InterruptedIOException | ClosedByInterruptException | InterruptedException e) {
            Thread.currentThread().interrupt(); // cancelled
        } catch (SizeDiffers e) {
            inbox.add(new SwarmEffect.Alone(digest, String.valueOf(e.getMessage())));
        } catch (IOException e) {
            failure = e;
        } catch (RuntimeException e) {
            log.error("internal error while reading {}", digest, e);
            failure = new IOException("internal error while reading: " + e, e);
        }
    }

    private interface Blocking {
        void run() throws IOException, InterruptedException;
    }

    private void background(Blocking task) {
        threads.execute(() -> {
            try {
                task.run();
            } catch (IOException e) {
                failure = e; // a local write failed, so no other source can help
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the daemon is shutting down
            } catch (RuntimeException e) {
                log.error("internal error while processing a chunk of {}", digest, e);
            }
        });
    }

    private void attest(int chunk) throws IOException, InterruptedException {
        Optional<ChunkClaim> claim = chunks.landed(chunk);
        ChunkClaim.Landed landed = claim.map(ChunkClaim::landed).orElse(null);
        if (landed != null && landed.origin() != null) {
            PartialBlob partial = chunks.partial();
            chunks.vouchFor(claim.get(), partial);
            if (work.statements.add(new StatementMaker.OwnChunk(chunk, landed.hash(), landed.origin()))) {
                work.statements.work(partial.sizeBytes());
            }
        }
    }
}
