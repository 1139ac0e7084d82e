package ringpull.cluster.swarm;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/** The state of one blob that this member is pulling, or has pulled and still serves to its neighbours. */
final class Puller {
    private final SwarmContext context;
    private final Digest digest;
    private final String source;
    private final String scope;
    private final List<MemberId> holders;
    private final Registration registration;
    private final OriginLeases originLeases;

    private long sizeBytes = -1;
    private @Nullable ChunkExchange exchange;
    private @Nullable NeighbourReads reads;
    private final Set<MemberId> earlyNeighbours = new LinkedHashSet<>();
    private List<ChunkRun> queriedRuns = List.of();
    private boolean isOpenRequested;
    private boolean isPresent;
    private boolean isAlone;
    private boolean isVerified;
    private long provenAtNanos;

    Puller(SwarmContext context, SwarmEvent.Start start) {
        this.context = context;
        this.digest = start.digest();
        this.source = start.source();
        this.scope = context.rack();
        this.holders = start.holders();
        this.registration = new Registration(context, digest, scope);
        this.originLeases = new OriginLeases(context, digest, registration);
        sized(start.sizeBytes());
        reportIfDue();
    }

    /** Returns whether the blob is verified and the linger period has expired. */
    boolean isOver() {
        return isVerified && context.nowNanos() - provenAtNanos > SwarmLimits.LINGER_NANOS;
    }

    boolean isVerified() {
        return isVerified;
    }

    private void reportIfDue() {
        registration.tick().ifPresent(home -> context.send(home, report()));
    }

    private PullMessage.Report report() {
        ChunkExchange known = exchange;
        ChunkBits held = known == null ? null : known.held();
        boolean isWhole = held != null && held.full();
        return new PullMessage.Report(
                digest,
                scope,
                context.self(),
                scope,
                0,
                registration.nonce(),
                source,
                sizeBytes,
                held == null ? 0 : held.count(),
                held == null ? List.of() : held.longestRuns(SwarmLimits.RUNS_PER_REPORT, queriedRuns),
                originLeases.leases(),
                originLeases.ended(),
                isWhole || isAlone ? 0 : originLeases.leaseLimit(source),
                known == null
                        ? earlyNeighbours.size()
                        : known.mesh().neighbours().size(),
                registration.isReregistering(),
                originLeases.trouble(),
                originLeases.pauseNanos(),
                List.of(context.self()),
                registration.silentHomes());
    }

    void granted(MemberId from, PullMessage.Grant grant) {
        if (!grant.scope().equals(scope) || !registration.accept(from, grant)) {
            return;
        }
        sized(grant.sizeBytes());
        queriedRuns = grant.queriedRuns();
        if (!queriedRuns.isEmpty()) {
            registration.reportSoon();
        }
        originLeases.granted(grant.leases(), sizeBytes, exchange);
        ChunkExchange known = exchange;
        if (known == null) {
            grant.neighbours().forEach(this::rememberNeighbour);
        } else {
            originLeases.claimChunks(known);
            grant.neighbours().forEach(known::connect);
        }
        if (grant.isRefusedByOrigin()) {
            goAlone("the origin refused every node that requested it");
        }
        readMore();
    }

    /** Records the blob's size and requests that its file be opened. */
    void sized(long bytes) {
        if (sizeBytes < 0 && digest.canHave(bytes) && !isOpenRequested) {
            sizeBytes = bytes;
            isOpenRequested = true;
            context.emit(new SwarmEffect.Open(digest, bytes));
            registration.reportSoon();
        }
    }

    void opened(List<ChunkRun> present) {
        if (exchange != null || sizeBytes < 0) {
            return;
        }
        int chunks = Chunk.count(sizeBytes);
        ChunkExchange opened = new ChunkExchange(context, digest, chunks, new Mesh(context, chunks));
        exchange = opened;
        reads = new NeighbourReads(context, digest, opened, originLeases::bringsFromOtherRack);
        opened.present(present);
        originLeases.claimChunks(opened);
        holders.forEach(opened::addHolder);
        earlyNeighbours.forEach(opened::connect);
        earlyNeighbours.clear();
        registration.reportSoon();
        checkComplete();
        readMore();
    }

    void progressed(long read) {
        NeighbourReads running = reads;
        if (running == null || !running.progressed(read)) {
            originLeases.progressed(read);
        } else if (running.isCrossRack(read)) {
            originLeases.crossRackProgressed();
        }
    }

    void landed(long read, int chunk) {
        ChunkExchange known = exchange;
        NeighbourReads running = reads;
        if (known == null || running == null || chunk < 0 || chunk >= known.chunks()) {
            return;
        }
        progressed(read);
        if (originLeases.isOriginRead(read)) {
            if (!known.here().get(chunk)) {
                known.landed(chunk);
                context.emit(new SwarmEffect.Attest(digest, chunk));
            }
        } else if (running.landed(read, chunk)) {
            context.emit(new SwarmEffect.Check(digest, chunk, known.statement(chunk)));
        }
    }

    void attested(Statement statement) {
        ChunkExchange known = exchange;
        if (known != null) {
            int end = Math.min(statement.run().end(), known.chunks());
            for (int chunk = statement.run().first(); chunk < end; chunk++) {
                known.hold(chunk, statement);
            }
            originLeases.progress(known.held());
            checkComplete();
            readMore();
        }
    }

    void checked(int chunk, boolean good) {
        ChunkExchange known = exchange;
        if (known == null || chunk < 0 || chunk >= known.chunks()) {
            return;
        }
        if (good) {
            known.hold(chunk, null);
            originLeases.progress(known.held());
            checkComplete();
        } else {
            known.reject(chunk);
        }
        readMore();
    }

    /**
     * Handles a received chunk that no statement covers. It is valid if the whole blob verifies, but is not served
     * before that.
     */
    void unvouched() {
        checkComplete();
        readMore();
    }

    void ended(long read, SwarmEvent.Outcome outcome, long pauseNanos) {
        NeighbourReads running = reads;
        if (running == null || !running.ended(read, outcome, pauseNanos)) {
            originLeases.ended(read, outcome, pauseNanos, exchange);
        }
    }

    private void checkComplete() {
        ChunkExchange known = exchange;
        if (known != null && known.here().full() && !isPresent) {
            isPresent = true;
            originLeases.allLanded(known.held());
            context.emit(new SwarmEffect.Present(digest));
        }
    }

    void proven() {
        ChunkExchange known = exchange;
        if (!isVerified && known != null) {
            isVerified = true;
            provenAtNanos = context.nowNanos();
            known.holdAll();
            originLeases.cancelAll();
        }
    }

    /** Returns the time at which the latest read from a neighbour was started. */
    long askedAtNanos() {
        return reads == null ? 0 : reads.askedAtNanos();
    }

    void readMore() {
        NeighbourReads running = reads;
        if (running != null && !isPresent) {
            running.readMore();
        }
    }

    /** A member to connect to as soon as the size is known. */
    private void rememberNeighbour(MemberId member) {
        if (earlyNeighbours.size() < SwarmLimits.NEIGHBOURS_MAX) {
            earlyNeighbours.add(member);
        }
    }

    void hello(MemberId from, PullMessage.Hello hello) {
        ChunkExchange known = exchange;
        if (known == null) {
            rememberNeighbour(from);
            return;
        }
        if (!known.hello(from, hello)) {
            context.send(from, new PullMessage.Bye(digest, false));
            return;
        }
        readMore();
    }

    void have(MemberId from, PullMessage.Have have) {
        ChunkExchange known = exchange;
        if (known != null) {
            known.have(from, have);
            readMore();
        }
    }

    /** Drops a neighbour and cancels the reads from it. */
    void drop(MemberId member) {
        ChunkExchange known = exchange;
        NeighbourReads running = reads;
        if (known != null && running != null && known.mesh().neighbour(member) != null) {
            running.drop(member);
            known.mesh().drop(member);
            if (!isPresent && known.mesh().neighbours().size() < SwarmLimits.NEIGHBOURS_WANTED / 2) {
                registration.reportSoon();
            }
            readMore();
        }
    }

    void lost(MemberId member) {
        registration.homeLost(member);
        drop(member);
    }

    void tick() {
        ChunkExchange known = exchange;
        NeighbourReads running = reads;
        reportIfDue();
        originLeases.tick(isPresent);
        if (known != null && running != null) {
            known.tick();
            if (!isPresent) {
                running.tick().stream().distinct().forEach(this::drop);
                known.silent().forEach(this::drop);
                running.readMore();
            }
        }
        if (!isPresent
                && registration.isHomeless()
                && !originLeases.busy()
                && (known == null || known.mesh().neighbours().isEmpty())) {
            goAlone("no node answers as the blob's home");
        }
    }

    private void goAlone(String reason) {
        if (!isAlone && !isPresent) {
            isAlone = true;
            context.emit(new SwarmEffect.Alone(digest, reason));
        }
    }

    /** Cancels all reads and leaves the swarm. */
    void stop() {
        originLeases.cancelAll();
        if (reads != null) {
            reads.cancelAll();
        }
        if (exchange != null) {
            exchange.leave();
        }
        registration.leave();
    }
}
