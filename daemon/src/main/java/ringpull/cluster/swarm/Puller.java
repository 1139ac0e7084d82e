package ringpull.cluster.swarm;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.PullMessage.Report;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.OriginReason;
import ringpull.core.limits.Wait;

/**
 * The state of one blob that this member is pulling, or has pulled and still serves to its neighbours. It chooses among the blob's
 * sources: holders, other pullers, and the origin.
 *
 * <p>Other pullers are always a source, for the chunks that they announce. The {@link Mode} says where the remaining chunks come from.
 * Without a holder, they come from the origin, in the leases that the home grants. With holders, a lone puller reads from them
 * directly, because a lease would only add a round trip. Once the pullers outnumber the holders or exchange chunks, it reads only its
 * leases from the holders, so that they send about one copy. {@link #chooseMode} decides this again after each change.
 *
 * <p>A pull has four stages. Until {@link #sized}, only the reports to the home and the first read from the origin can run. After
 * {@link #opened}, the file exists, and {@link Transfers} moves its chunks. When all have arrived, the blob is <em>present</em>, and the
 * download checks its digest. After {@link #verified}, the puller stays for a while if it has exchanged chunks, because neighbours may
 * still depend on it; then {@link #isOver} lets {@link Swarm} drop it.
 *
 * <p>This class routes the events, and each of its parts has one concern: {@link Registration} decides when to report and to which home,
 * {@link HolderPool} which holders are usable, {@link OriginLeases} how the leases are read, and {@link Fallback} when to give up a
 * source. Most events end in {@link #readMore}, which starts whatever reads are possible then.
 *
 * <p>Part of the swarm's state machine: it runs on that thread, and emits effects instead of doing I/O. See docs/design/downloads.md.
 */
final class Puller {

    private final SwarmContext context;
    private final Digest digest;
    private final String source;

    private final long startedAtNanos;
    private final HolderPool holders;
    private final Registration registration;
    final OriginLeases leases;
    private final Fallback fallback;
    private final Set<MemberId> earlyNeighbours = new LinkedHashSet<>();
    private long sizeBytes = -1;
    private long ladder;
    private int wantedChunk;
    private @Nullable Transfers transfers;
    private List<ChunkRun> queriedRuns = List.of();
    private Mode mode;
    private boolean isShared;

    /** Whether it has ever taken part in the exchange between pullers. */
    private boolean hasExchanged;

    private boolean isPresent;

    private boolean isVerified;
    private long verifiedAtNanos;

    /** Where the chunks come from that no neighbour has. */
    private enum Mode {
        /** From holders, without leases. */
        DIRECT,
        /** From holders, under leases. */
        HOLDER_LEASES,
        /** From the origin, under leases. */
        ORIGIN_LEASES
    }

    Puller(SwarmContext context, SwarmEvent.Start start) {
        this.context = context;
        digest = start.digest();
        source = start.source();
        String rack = context.ranking().usesRack() ? context.ranking().rackOf(context.self()) : "";
        isShared = start.isShared();
        startedAtNanos = context.nowNanos();
        holders = new HolderPool(context, rack, !source.isEmpty());
        holders.update(start.holders());
        ladder = start.holders().ladder();
        registration = new Registration(context, digest, rack);
        leases = new OriginLeases(context, digest, source, holders, registration, this::explainOrigin);
        fallback = new Fallback(context, start, holders, registration, leases, this::disconnect);
        mode = chooseMode();
        hasExchanged = mode != Mode.DIRECT;
        sized(start.sizeBytes());
        reportIfDue();
    }

    private void explainOrigin() {
        fallback.explain();
    }

    /** Returns whether the blob is verified, and no other puller can still depend on this one. */
    boolean isOver() {
        return isVerified && (!hasExchanged || context.nowNanos() - verifiedAtNanos > SwarmLimits.LINGER_NANOS);
    }

    boolean isVerified() {
        return isVerified;
    }

    boolean hasNeighbours() {
        return neighbourCount() > 0;
    }

    boolean isShared() {
        return isShared;
    }

    private Mode chooseMode() {
        PullerCounts pullers = registration.pullers();
        if (holders.isEmpty()) {
            return Mode.ORIGIN_LEASES;
        }
        return isShared
                        && holders.servesLeases()
                        && pullers != null
                        && (isExchanging() || holders.isOutnumberedBy(pullers))
                ? Mode.HOLDER_LEASES
                : Mode.DIRECT;
    }

    /** A member that the home names may have left long ago. If it counted, each grant would cancel the direct reads. */
    private boolean isExchanging() {
        return transfers == null ? hasNeighbours() : transfers.exchange.mesh().hasAnswered();
    }

    /** Must be called when the holders or the number of pullers may have changed. */
    private void updateMode() {
        fallback.checkOrigin();
        Mode before = mode;
        mode = chooseMode();
        hasExchanged |= mode != Mode.DIRECT;
        if (mode != before && !isPresent) {
            registration.reportSoon();
            if (transfers != null && mode == Mode.HOLDER_LEASES) {
                transfers.holders.cancelDirect();
            }
        }
        if (transfers != null) {
            leases.chooseSource(transfers.exchange);
        }
    }

    private void reportIfDue() {
        if (isShared) {
            registration.tick().ifPresent(home -> context.send(home, report()));
        }
    }

    private Report report() {
        ChunkBits held = transfers == null || !hasExchanged ? null : transfers.exchange.held();
        ChunkBits settled = transfers == null || !hasExchanged ? null : transfers.exchange.settled();
        boolean takesLeases = mode != Mode.DIRECT && !fallback.isAlone() && (held == null || !held.full());
        String rack = registration.scope(); // a puller reports to the home of its own rack
        return new Report(
                digest,
                new Report.Route(rack, context.self(), rack, 0),
                registration.state(),
                new Report.Progress(
                        sizeBytes,
                        held == null ? 0 : held.count(),
                        settled == null ? List.of() : settled.longestRuns(SwarmLimits.RUNS_PER_REPORT, queriedRuns)),
                new Report.Leases(
                        leases.leases(), leases.ended(), takesLeases ? leases.leaseLimit() : 0, leases.demand()),
                new Report.Upstream(holders.isEmpty() ? source : Report.HOLDERS, fallback.trouble(), leases.pause()),
                new Report.Neighbours(neighboursInRack(), List.of(context.self())));
    }

    /** The home names further members of the rack until there are enough of these. */
    private int neighboursInRack() {
        return transfers == null
                ? (int) earlyNeighbours.stream()
                        .filter(id -> !context.isOutside(registration.scope(), id))
                        .count()
                : transfers.exchange.mesh().inRack();
    }

    private int neighbourCount() {
        return transfers == null
                ? earlyNeighbours.size()
                : transfers.exchange.mesh().neighbours().size();
    }

    void granted(MemberId from, PullMessage.Grant grant) {
        if (!isShared || !grant.scope().equals(registration.scope()) || !registration.accept(from, grant)) {
            return;
        }
        if (!holders.isEmpty() && sizeBytes >= 0 && grant.sizeBytes() >= 0 && grant.sizeBytes() != sizeBytes) {
            isShared = false; // the home's leases are for a blob of another size
            leases.cancelAll(transfers);
            registration.leave();
            readMore();
            return;
        }
        if (mode == Mode.HOLDER_LEASES && !isPresent) {
            fallback.followHome();
        }
        grant.pause().ifPresent(this::originPaused);
        updateMode();
        sized(grant.sizeBytes());
        queriedRuns = grant.queriedRuns();
        if (!queriedRuns.isEmpty()) {
            registration.reportSoon();
        }
        ChunkExchange exchange = transfers == null ? null : transfers.exchange;
        leases.granted(grant.leases(), sizeBytes, exchange);
        if (exchange != null) {
            exchange.mesh().wantFromOtherRacks();
            leases.claimChunks(exchange);
        }
        if (hasExchanged) {
            grant.neighbours().forEach(exchange == null ? this::rememberNeighbour : exchange::connect);
        }
        if (grant.isRefusedByOrigin()) {
            noOrigin("the origin refused every node that requested it");
        }
        readMore();
    }

    private void originPaused(OriginPause pause) {
        if (mode == Mode.ORIGIN_LEASES && !isPresent) {
            context.emit(new SwarmEffect.OriginPaused(digest, pause));
            if (pause.remaining().isPositive()) {
                leases.answers.restart();
            }
            fallback.originPaused(pause.remaining().toNanos());
        }
    }

    /** Records the blob's size and requests that its file be opened. */
    void sized(long bytes) {
        if (sizeBytes < 0 && digest.canHave(bytes)) {
            sizeBytes = bytes;
            leases.answers.received();
            context.emit(new SwarmEffect.Open(digest, bytes));
            registration.reportSoon();
        }
    }

    void opened(List<ChunkRun> present) {
        if (transfers != null || sizeBytes < 0) {
            return;
        }
        transfers = new Transfers(context, digest, registration.scope(), Chunk.count(sizeBytes), holders, leases);
        ChunkExchange exchange = transfers.exchange;
        exchange.ladder(ladder);
        exchange.present(present);
        if (!present.isEmpty()) {
            registration.reportSoon();
        }
        leases.claimChunks(exchange);
        earlyNeighbours.forEach(exchange::connect);
        earlyNeighbours.clear();
        settled(exchange);
    }

    void holders(HolderSet update) {
        holders.update(update);
        ladder = update.ladder();
        if (transfers != null) {
            transfers.exchange.ladder(ladder);
        }
        readMore();
    }

    void measured(SwarmEvent.Totals totals) {
        if (!isPresent) {
            fallback.measured(totals, sizeBytes);
        }
    }

    void probed(SwarmEvent.OriginProbed result) {
        if (!isPresent) {
            fallback.probed(result);
        }
    }

    /** Joins this node's zone, if the pull began while the ring had only one. The blob's home knows a node either as a puller or as a rack. */
    void joinRack(String rack) {
        if (registration.scope().isEmpty()
                && !rack.isEmpty()
                && rack.equals(context.ranking().rackOf(context.self()))) {
            leases.cancelAll(transfers);
            registration.moveTo(rack);
        }
    }

    void want(int chunk) {
        wantedChunk = chunk;
    }

    void progressed(long read) {
        if (transfers == null) {
            leases.progressed(read);
        } else {
            transfers.progressed(read);
        }
    }

    /** Applies a change that concerns this chunk, unless the file is not open or has no such chunk. */
    void onChunk(int chunk, Consumer<Transfers> change) {
        if (transfers != null && chunk >= 0 && chunk < transfers.exchange.chunks()) {
            change.accept(transfers);
            settled(transfers.exchange);
        }
    }

    /** Continues after the state of some chunks has changed. */
    private void settled(ChunkExchange exchange) {
        leases.progress(exchange);
        if (exchange.isComplete() && !isPresent) {
            isPresent = true;
            leases.allReceived(exchange);
            context.emit(new SwarmEffect.Present(digest));
        }
        reportIfDue(); // on a fast link, a lease takes much less time than a tick
        readMore();
    }

    void ended(SwarmEvent.Ended read) {
        boolean isPausedAlone =
                read.outcome() == SwarmEvent.Outcome.BUSY && read.pause().isEmpty() && leases.isOriginRead(read.read());
        if (transfers == null) {
            leases.ended(read, null);
        } else {
            transfers.ended(read);
            reportIfDue();
        }
        if (isPausedAlone && mode == Mode.ORIGIN_LEASES && !isPresent) {
            fallback.originPaused(read.pauseNanos()); // no grant has this pause
        }
    }

    void verified() {
        if (!isVerified && transfers != null) {
            isVerified = true;
            verifiedAtNanos = context.nowNanos();
            transfers.verified();
            leases.cancelAll(transfers);
            if (hasExchanged) {
                // Until the home knows, it names this node to new pullers, which read from it without leases.
                registration.reportNow();
                reportIfDue();
            }
        }
    }

    /** Returns the time at which the latest read from a member was started. */
    long askedAtNanos() {
        return transfers == null ? 0 : Math.max(transfers.neighbours.askedAtNanos(), transfers.holders.askedAtNanos());
    }

    void readMore() {
        updateMode();
        if (transfers == null || isPresent || fallback.isAlone()) {
            return;
        }
        transfers.holders.hedgeSilent();
        PullerCounts pullers = registration.pullers();
        if (holders.servesLeases() && (leases.busy() || mode == Mode.HOLDER_LEASES)) {
            transfers.holders.readLeases(leases.forHolders());
        }
        if (mode == Mode.HOLDER_LEASES && pullers != null) {
            transfers.holders.readIfStarved(
                    pullers.downloading(), registration.advice() == PullMessage.OriginAdvice.WAIT);
        }
        transfers.neighbours.readMore();
        boolean isNew = context.nowNanos() - startedAtNanos
                < context.shared(context.timeouts().nanos(Wait.FIRST_GRANT));
        if (mode == Mode.DIRECT && !(isShared && pullers == null && isNew)) {
            transfers.holders.readDirectly(wantedChunk);
        }
        boolean isFed = hasNeighbours()
                && transfers.holders.silentNanos() < context.timeouts().nanos(Wait.NEIGHBOUR_DATA);
        if (!isShared || (source.isEmpty() && !isFed)) {
            noOrigin("no node that has the blob is left");
        }
    }

    /** A member to connect to as soon as the size is known. */
    private void rememberNeighbour(MemberId member) {
        if (earlyNeighbours.size() < SwarmLimits.NEIGHBOURS_MAX) {
            earlyNeighbours.add(member);
        }
    }

    void hello(MemberId from, PullMessage.Hello hello) {
        hasExchanged = true;
        if (transfers == null) {
            rememberNeighbour(from);
        } else if (transfers.exchange.hello(from, hello)) {
            readMore();
        } else {
            context.send(from, new PullMessage.Bye(digest, false));
        }
    }

    void have(MemberId from, PullMessage.Have have) {
        if (transfers != null) {
            transfers.exchange.have(from, have);
            readMore();
        }
    }

    /** Drops a neighbour and cancels the reads from it. */
    void drop(MemberId member) {
        Neighbour gone = transfers == null ? null : transfers.exchange.mesh().neighbour(member);
        if (transfers != null && gone != null) {
            boolean isOldContact = gone.crossRack && gone.has.count() == 0; // the home would name it again

            transfers.neighbours.drop(member);
            transfers.exchange.mesh().drop(member);
            if (!isPresent && !isOldContact && neighbourCount() < SwarmLimits.NEIGHBOURS_WANTED / 2) {
                registration.reportSoon();
            }
            readMore();
        }
    }

    /** Stops reading from these members, as holders and as neighbours. */
    void distrust(List<MemberId> members) {
        members.forEach(member -> holders.remove(member, OriginReason.AVOIDED_HOLDER));
        disconnect(members);
    }

    private void disconnect(List<MemberId> members) {
        if (transfers != null) {
            members.forEach(transfers.holders::drop);
            members.forEach(transfers.exchange.mesh()::ban);
        }
        members.forEach(this::drop);
        readMore();
    }

    /** Handles a message that could not be delivered. */
    void lost(MemberId member) {
        registration.homeLost(member);
        drop(member);
    }

    void down(MemberId member) {
        if (!source.isEmpty()) {
            holders.down(member); // without an origin, even a holder that seems dead is worth trying
        }
        lost(member);
    }

    void tick() {
        reportIfDue();
        leases.tick(isPresent, transfers == null ? null : transfers.exchange);
        if (transfers != null) {
            transfers.exchange.tick();
            if (!isPresent) {
                transfers.neighbours.tick().stream().distinct().forEach(this::drop);
                transfers.holders.cancelSlow();
                transfers.exchange.silent().forEach(this::drop);
                readMore();
            }
        }
        if (registration.isHomeless() && !leases.busy() && (transfers == null || neighbourCount() == 0)) {
            noOrigin("no node answers as the blob's home");
        }
    }

    private void noOrigin(String reason) {
        if (!isPresent) {
            fallback.noOrigin(reason);
        }
    }

    /** Cancels all reads and leaves the swarm. */
    void stop() {
        leases.cancelAll(transfers);
        if (transfers != null) {
            transfers.leave();
        }
        registration.leave();
    }
}
