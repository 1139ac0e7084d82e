package ringpull.fetch.swarm;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.cluster.swarm.Uploads;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.fetch.origin.SizeDiffers;
import ringpull.fetch.verify.LadderSearch;
import ringpull.origin.OriginException;
import ringpull.origin.RequestKind;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/**
 * The download of one blob from holders, other pullers and the origin: performs the I/O that the swarm state machine requests. The download thread blocks in
 * {@link #download}, and each read runs on its own thread.
 */
public final class SwarmPull {
    private static final FoldedLog log = FoldedLog.of(SwarmPull.class);

    private static final long POLL_MILLIS = 500;

    /** A rate limit that allows less than this in a quarter of a second may explain a slow download. */
    private static final int AMPLE_BYTES = 16 << 20;

    private final SwarmEngine engine;
    private final PullPlan plan;
    private final Arrival arrival;
    private final Evidence evidence;
    private final BlobTrace trace;
    private final Digest digest;
    private final PullEvents events;
    private final ArrivingChunks chunks;
    private final HolderWatch holders;
    private final ChunkCheck check;
    private final MemberRun members;
    private final Optional<OriginRun> origin;
    private final StatementMaker statements;

    private final SwarmEvent.Start start;
    private final BlockingQueue<SwarmEffect> inbox = new LinkedBlockingQueue<>();
    private final Map<Long, SwarmRead> reads = new ConcurrentHashMap<>();
    private volatile @Nullable IOException failure;
    private Optional<OriginException> givenUp = Optional.empty();
    private volatile long wantedOffset;
    private volatile boolean hasStarted;
    private volatile int uploadsMax;

    public SwarmPull(SwarmEngine engine, PullPlan plan, Arrival arrival, Evidence evidence, BlobTrace trace) {
        this.engine = engine;
        this.plan = plan;
        this.arrival = arrival;
        this.evidence = evidence;
        this.trace = trace;
        digest = trace.digest();
        events = new PullEvents(digest, engine.client(), engine.timeouts().clock());
        chunks = new ArrivingChunks(arrival, evidence);
        check = new ChunkCheck(engine, chunks, events, evidence, trace);
        members = new MemberRun(engine, chunks, check, events, trace);
        holders = new HolderWatch(engine, arrival, events, plan.holders(), members::hasDelivered);
        Optional<Source> repository = plan.isShared() ? plan.repository().get() : Optional.empty();
        origin = repository.map(from -> new OriginRun(
                from,
                plan.handover(),
                engine.origin(),
                arrival,
                chunks,
                events,
                engine.threads(),
                trace,
                engine.timeouts()));
        statements = new StatementMaker(events, engine.client().statements());

        long sizeBytes =
                plan.holders().isEmpty() ? -1 : plan.holders().getFirst().sizeBytes();
        start = new SwarmEvent.Start(
                digest,
                engine.pulls().nextId(),
                repository.map(Source::server).orElse(""),
                sizeBytes,
                holders.initial(),
                plan.isShared());
    }

    /**
     * Downloads as much of the blob as these sources deliver. Chunks may still be missing afterwards.
     *
     * @return the members that delivered any bytes
     * @throws IOException if writing to the local store fails
     */
    public Set<MemberId> download() throws IOException, InterruptedException {
        engine.pulls().begin(digest, this);
        boolean whole = false;
        try {
            events.post(start);
            whole = awaitChunks();
            if (whole && digest.isProvisional()) {
                statements.awaitAll(); // members accept no chunk of such a file without one
            }
        } finally {
            reads.values().forEach(SwarmRead::cancel);
            origin.ifPresent(OriginRun::end);
            try {
                chunks.end();
            } finally {
                if (!whole || !plan.isShared()) {
                    over(false);
                }
            }
        }
        reads.clear();
        Set<MemberId> used = members.used();
        Map<ChunkClaim.From, Long> sources = chunks.receivedBySource();
        sources.forEach(
                (from, bytes) -> trace.note(from.event(), from.name(), bytes, from.isHolder() ? "" : "in the swarm"));
        if (!sources.keySet().stream().allMatch(ChunkClaim.From::isHolder)) {
            trace.note("swarm", "", 0, "read from " + used.size() + (used.size() == 1 ? " peer" : " peers"));
        }
        return used;
    }

    /** Waits until every chunk is present and returns true, or returns false if the sources are given up. */
    private boolean awaitChunks() throws IOException, InterruptedException {
        events.moved();
        while (true) {
            SwarmEffect effect =
                    inbox.poll(POLL_MILLIS * engine.timeouts().congestion().slowdown(), TimeUnit.MILLISECONDS);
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
                case SwarmEffect.LeftHolders left -> {
                    trace.fallback("", "the origin is faster than the peers");
                    left.blamed().forEach(evidence::slow);
                }
                case SwarmEffect.Alone alone -> {
                    if (alone.blamesHome() && plan.isShared() && !members.wasCut()) {
                        engine.client().home(digest).ifPresent(evidence::slow); // it assigns the reads
                    }
                    return plan.isShared() && aloneBecause(alone.reason());
                }
                case null, default -> {
                    if (isGivenUp(effect instanceof SwarmEffect.OriginPaused)) {
                        return false;
                    }
                    reportTotals();
                    watchHolders();
                    if (plan.fallback().takesOver(holders.areSilent())) {
                        explain(
                                OriginReason.SILENT_HOLDER,
                                plan.holders().stream().map(Holder::member));
                        return false;
                    }
                }
            }
        }
    }

    /** Returns whether the download ends because its origin fails. A pause keeps it in the swarm, but not from the holders. */
    private boolean isGivenUp(boolean isPaused) {
        if (origin.isEmpty() || !plan.announced().get().isEmpty()) {
            return false;
        }
        if (isPaused) {
            plan.repository()
                    .get()
                    .flatMap(source -> engine.client()
                            .homes()
                            .pauses()
                            .current(RequestKind.content(source, ContentKind.BLOB, digest)))
                    .ifPresent(pause -> {
                        arrival.originFailed(pause);
                        events.moved();
                    });
        }
        givenUp = arrival.givenUp();
        return givenUp.isPresent();
    }

    /** After {@link #download}, the origin's failure that makes another request of this node pointless. */
    public Optional<OriginException> originFailure() {
        // A URL may still have a response from before its signature expired, and a private blob further clients.
        boolean isFinal = plan.repository()
                .get()
                .filter(source -> source instanceof Repository || source instanceof Source.Hub)
                .isPresent();
        return givenUp.or(() -> isFinal ? origin.flatMap(OriginRun::denial) : Optional.empty());
    }

    private void explain(OriginReason reason, Stream<Member> concerned) {
        trace.originBecause(new OriginCause(reason, concerned.map(Member::name).toList()));
    }

    private void reportTotals() throws InterruptedException {
        events.post(new SwarmEvent.Totals(
                digest,
                chunks.receivedBytes(),
                members.holderBytes(),
                engine.pulls().memberBytes().sum(),
                origin.map(OriginRun::bytes).orElse(0L),
                events.stillNanos(),
                plan.repository().get().isPresent() && engine.download().piece(AMPLE_BYTES) == AMPLE_BYTES,
                holders.areLimited() || engine.download().piece(Integer.MAX_VALUE) < Integer.MAX_VALUE));
    }

    private void probe(SwarmEffect.ProbeOrigin probe) throws InterruptedException {
        Optional<Source> source = plan.repository().get();
        // A probe stores nothing, so many streams would outrun a slow disk without any gain.
        events.post(
                source.isEmpty() || (probe.streams() > 1 && members.waitsForStore())
                        ? new SwarmEvent.OriginProbed(digest, 0, 0)
                        : OriginProbe.measure(engine, source.get(), trace, probe));
    }

    private void watchHolders() throws IOException, InterruptedException {
        List<Holder> announced = plan.isShared() ? plan.announced().get() : List.of();
        if (chunks.isOpen()) {
            holders.update(chunks.partial(), announced).ifPresent(this::background);
        } else if (!announced.isEmpty()) {
            events.post(new SwarmEvent.Sized(digest, announced.getFirst().sizeBytes()));
        }
    }

    private boolean aloneBecause(String reason) {
        if (!engine.client().isAlone()) {
            trace.originBecause(new OriginCause(OriginReason.NO_SWARM));
        }
        trace.fallback("swarm", reason);
        return false;
    }

    private void open(long sizeBytes) throws StoreFull, IOException, InterruptedException {
        PartialBlob partial = arrival.openWithAnnouncedSize(sizeBytes);
        if (!plan.holders().isEmpty() && (plan.isShared() || sizeBytes >= LadderSearch.BLOB_BYTES_MIN)) {
            holders.findFirstLadder(partial, plan.holders());
        }
        holders.publish();
        List<ChunkRun> present = IntStream.range(0, Chunk.count(sizeBytes))
                .filter(partial::has)
                .mapToObj(chunk -> new ChunkRun(chunk, chunk + 1))
                .toList();
        chunks.offer(partial, present);
        events.moved();
        reportWanted();
        // Notify the swarm before any read continues. It would ignore a chunk that was written earlier, and have it
        // read again.
        events.post(new SwarmEvent.Opened(digest, present));
        chunks.open(partial);
    }

    private void reportWanted() throws InterruptedException {
        long offset = arrival.wanted().orElse(0);
        if (offset != wantedOffset) {
            wantedOffset = offset;
            events.post(new SwarmEvent.Wanted(digest, Math.clamp(offset / Chunk.SIZE_BYTES, 0, Integer.MAX_VALUE)));
        }
    }

    /** Leaves the swarm when the download has ended, with or without a verified blob. */
    public void over(boolean verified) throws InterruptedException {
        try {
            events.close(verified ? new SwarmEvent.Verified(digest) : new SwarmEvent.Stop(digest));
        } finally {
            long delayNanos = verified && uploadsMax > 0 ? Uploads.AFTER_COMPLETION_NANOS : 0;
            engine.pulls().end(digest, this, delayNanos);
        }
    }

    Digest digest() {
        return digest;
    }

    /** Returns the number of reads to serve at a time, or 0 if there is no limit. */
    int uploadsMax() {
        return uploadsMax;
    }

    ArrivingChunks chunks() {
        return chunks;
    }

    /** Carries out an effect. Called on the swarm's thread. */
    void perform(SwarmEffect.Work effect) {
        if (effect instanceof SwarmEffect.Started started && started.pull() == start.pull()) {
            hasStarted = true;
        }
        if (!hasStarted) {
            return;
        }
        switch (effect) {
            case SwarmEffect.Started _ -> {}
            case SwarmEffect.WhyOrigin e ->
                explain(e.reason(), e.holders().stream().map(holders::member));
            case SwarmEffect.Outpaced e -> background(() -> evidence.outpaced(e.holder()));
            case SwarmEffect.LimitUploads e -> uploadsMax = e.readsAtOnce();
            case SwarmEffect.Open _, SwarmEffect.Present _, SwarmEffect.LeftHolders _, SwarmEffect.Alone _ ->
                inbox.add(effect);
            case SwarmEffect.OriginPaused e -> {
                engine.client().homes().pauses().adopt(e.pause());
                inbox.add(effect);
            }
            case SwarmEffect.ProbeOrigin e -> background(() -> probe(e));
            case SwarmEffect.ReadOrigin e ->
                begin(e.read(), e.run(), read -> origin.orElseThrow().read(read));
            case SwarmEffect.ReadHolder e -> begin(e.read(), e.run(), read -> readHolder(read, e));
            case SwarmEffect.ReadMember e -> begin(e.read(), e.run(), read -> readNeighbour(read, e));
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
            case SwarmEffect.Attest(Digest _, int chunk) -> background(statements.counted(() -> attest(chunk)));
            case SwarmEffect.Check(Digest _, int chunk, Statement statement) ->
                background(() -> {
                    check.check(chunk, statement);
                    holders.publish(); // the ladder may have lost this node's trust
                });
        }
    }

    private SwarmRead.Ended readHolder(SwarmRead read, SwarmEffect.ReadHolder effect)
            throws IOException, InterruptedException {
        boolean isReadAgain = effect.isForOthers()
                || arrival.wanted().isPresent()
                || arrival.ladder().isEmpty();
        chunks.partial().bypassPageCache(!isReadAgain);
        SwarmRead.Ended ended = members.fromHolder(read, effect, holders.member(effect.from()));
        reportWanted();
        return ended;
    }

    private SwarmRead.Ended readNeighbour(SwarmRead read, SwarmEffect.ReadMember effect)
            throws IOException, InterruptedException {
        chunks.partial().bypassPageCache(false);
        engine.client().member(effect.from()).ifPresent(arrival::noteNeighbour);
        if (effect.ladder() != 0) {
            evidence.relayedByLadder(effect.from(), effect.ladder());
        }
        return members.fromNeighbour(read, effect.from(), effect.statements());
    }

    /** Reads a run. Reports each chunk as an event, and returns how the read ended. */
    private interface Reader {
        SwarmRead.Ended read(SwarmRead read) throws IOException, InterruptedException;
    }

    private void begin(long id, ChunkRun run, Reader source) {
        SwarmRead read = new SwarmRead(id, run, events);
        reads.put(id, read);
        read.start(engine.threads(), () -> read(read, source));
    }

    private void read(SwarmRead read, Reader source) {
        try {
            SwarmRead.Ended ended = source.read(read);
            if (!read.isCancelled() && reads.remove(read.id(), read)) {
                events.post(
                        new SwarmEvent.Ended(digest, read.id(), ended.outcome(), ended.pauseNanos(), ended.pause()));
            }
        } catch (InterruptedIOException | ClosedByInterruptException | InterruptedException e) {
            Thread.currentThread().interrupt(); // cancelled
        } catch (SizeDiffers e) {
            inbox.add(new SwarmEffect.Alone(digest, String.valueOf(e.getMessage())));
        } catch (IOException e) {
            fail(e);
        } catch (RuntimeException e) {
            log.error("internal error while reading {}", digest, e);
            fail(new IOException("internal error while reading: " + e, e));
        }
    }

    /** Ends the download after a local error, which no other source can help with. */
    private void fail(IOException cause) {
        failure = cause;
        inbox.add(new SwarmEffect.Alone(digest, cause.toString()));
    }

    interface Blocking {
        void run() throws IOException, InterruptedException;
    }

    private void background(Blocking task) {
        engine.threads().execute(() -> {
            try {
                task.run();
            } catch (IOException e) {
                fail(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the daemon is shutting down
            } catch (RuntimeException e) {
                log.error("internal error while processing a chunk of {}", digest, e);
            }
        });
    }

    private void attest(int chunk) throws IOException, InterruptedException {
        Optional<ChunkClaim> claim = chunks.received(chunk);
        ChunkClaim.ReceivedChunk received = claim.map(ChunkClaim::received).orElse(null);
        Digest hash = received == null ? null : received.hashes().plain();
        if (received != null && received.origin() != null && hash != null) {
            PartialBlob partial = chunks.partial();
            chunks.vouchFor(claim.get(), partial);
            if (statements.add(new StatementMaker.OwnChunk(chunk, hash, received.origin()))) {
                statements.work(partial.sizeBytes());
            }
        } else {
            if (received != null && received.origin() != null) {
                chunks.keep(claim.get(), chunks.partial()); // it was not hashed for a statement
            }
            check.check(chunk, null); // otherwise a member delivered it first
        }
    }
}
