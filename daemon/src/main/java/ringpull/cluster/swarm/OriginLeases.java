package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Wait;

/**
 * The leases that a puller holds for one blob. It reads them from the origin only while no holder can serve them.
 *
 * <p>A lease cannot simply be one request to the origin. While it runs, the home may shorten or revoke it, holders may appear or fail,
 * and the origin may cut the response. So each lease has a {@link Task} with its position, which outlives the single reads. This class
 * starts only the reads from the origin. {@link #forHolders} and {@link #forOtherRacks} list the chunks that are to be read from
 * members.
 *
 * <p>The home sends the puller's whole list of leases, and {@link #granted} reconciles the tasks with it. That list may be older than
 * the puller's last report. The id of an ended lease is therefore remembered until the home no longer lists it, so that the lease does
 * not start again.
 *
 * <p>The chunks of a read from the origin are reserved in the {@link ChunkExchange}, so that they are not requested from members too. A
 * lease advances past settled chunks, and not past those that were only received. If it ended earlier, the home would lease them to
 * another puller.
 *
 * <p>A cut read normally resumes at its first missing chunk. After repeated failures there, or if the origin is paused, the puller returns the lease and waits. During the pause, and after a refusal, {@link #leaseLimit} is zero unless holders serve the leases.
 *
 * <p>A read that still waits for the origin's response is not cancelled when the home revokes its lease, because the origin may only be slow. It
 * continues unreported, until it has delivered its chunks or another read has.
 *
 * <p>Part of the swarm's state machine: it runs on that thread, and emits effects instead of doing I/O. See docs/design/downloads.md.
 */
final class OriginLeases {

    /** The shortest pause after an origin has asked for one. */
    private static final long PAUSE_NANOS_MIN = 200 * SwarmLimits.MILLIS;

    private final SwarmContext context;
    private final Digest digest;
    private final String source;
    private final HolderPool holders;
    private final Registration registration;
    private final Runnable beforeRead;
    private final Map<Long, Task> tasks = new LinkedHashMap<>();
    private final Set<Long> ended = new LinkedHashSet<>();
    private final LeaseCount count = new LeaseCount();
    final AnswerTime answers;
    private PullMessage.Trouble trouble = PullMessage.Trouble.NONE;
    private long pausedUntilNanos;
    private @Nullable OriginPause pause;
    private long pauseEndNanos;
    private boolean refused;
    private boolean usesHolders;

    /** A lease and this node's progress on it. */
    private static final class Task {
        final Retry retry;
        RunLease lease;
        int next;
        int end;
        long progressedAtNanos;
        int lastReadFrom = -1;
        boolean isReading;
        boolean isAnswered;
        boolean isRevoked;

        /** How long the wait for a response does not count as a stall. */
        long extraNanos;

        Task(RunLease lease, Retry retry, long nowNanos) {
            this.retry = retry;
            this.lease = lease;
            this.next = lease.next();
            this.end = lease.end();
            this.progressedAtNanos = nowNanos;
        }

        int firstMissing(@Nullable ChunkExchange exchange) {
            return exchange == null ? next : exchange.here().nextClear(next);
        }

        boolean awaitsAnswer() {
            return isReading && !isAnswered;
        }

        long stalledNanos(long nowNanos) {
            return Math.max(0, nowNanos - progressedAtNanos - (awaitsAnswer() ? extraNanos : 0));
        }
    }

    /**
     * @param source the blob's repository; empty if it has no origin
     * @param beforeRead runs before each read from the origin
     */
    OriginLeases(
            SwarmContext context,
            Digest digest,
            String source,
            HolderPool holders,
            Registration registration,
            Runnable beforeRead) {
        this.beforeRead = beforeRead;
        this.source = source;
        this.holders = holders;
        this.context = context;
        this.digest = digest;
        this.registration = registration;
        answers = new AnswerTime(context);
        usesHolders = holders.servesLeases();
    }

    boolean busy() {
        return !tasks.isEmpty();
    }

    boolean isReading() {
        return tasks.values().stream().anyMatch(task -> task.isReading);
    }

    boolean awaitsAnswer() {
        return tasks.values().stream().anyMatch(Task::awaitsAnswer);
    }

    List<RunLease> leases() {
        return tasks.values().stream()
                .filter(task -> !task.isRevoked)
                .filter(task -> task.end > task.lease.first()) // skip leases of a blob that turned out empty
                .map(task -> new RunLease(
                        task.lease.id(),
                        task.lease.kind(),
                        task.lease.first(),
                        task.next,
                        task.end,
                        task.stalledNanos(context.nowNanos())))
                .toList();
    }

    List<Long> ended() {
        return ended.stream().limit(SwarmLimits.LEASES_PER_PULLER).toList();
    }

    int leaseLimit() {
        if (holders.servesLeases()) {
            return LeaseCount.USUAL;
        }

        return refused
                        || context.nowNanos() < pausedUntilNanos
                        || leavesLeaseToOthers()
                        || (source.isEmpty() && registration.scope().isEmpty())
                ? 0
                : count.limit(context.nowNanos());
    }

    /** Returns whether a lease is being revoked for lack of a response. This node's requests may be lost, so another puller should get it. */
    private boolean leavesLeaseToOthers() {
        PullerCounts pullers = registration.pullers();
        return pullers != null
                && pullers.downloading() + pullers.otherRacks() > 1
                && tasks.values().stream().anyMatch(this::isOverdue);
    }

    private boolean isOverdue(Task task) {
        return task.awaitsAnswer()
                && task.stalledNanos(context.nowNanos())
                        > context.timeouts().nanos(Wait.LEASE_STALL)
                                - context.timeouts().nanos(Wait.GRANT);
    }

    StreamDemand demand() {
        return holders.servesLeases() ? StreamDemand.NONE : count.demand();
    }

    void streams(SwarmEvent.Streams streams) {
        if (count.update(streams)) {
            registration.reportSoon();
        }
    }

    PullMessage.Trouble trouble() {
        if (!holders.isEmpty()) {
            return PullMessage.Trouble.NONE;
        }

        return refused
                ? PullMessage.Trouble.REFUSED
                : context.nowNanos() < pausedUntilNanos ? trouble : PullMessage.Trouble.NONE;
    }

    /** Returns the pause that has ended a lease, until the home has seen that. */
    Optional<OriginPause> pause() {
        return Optional.ofNullable(pause).map(latest -> latest.lasting(pauseEndNanos - context.nowNanos()));
    }

    boolean isOriginRead(long read) {
        Task task = tasks.get(read);
        return task != null && task.lease.kind() == RunLease.Kind.ORIGIN;
    }

    /** Returns the leased runs that are to be read from holders.  */
    List<ChunkRun> forHolders() {
        return rest(task -> !task.isReading
                && (task.lease.kind() == RunLease.Kind.ORIGIN || holders.servesRack(registration.pullers())));
    }

    /** Returns the leased runs that are to be read from neighbours in other racks. */
    List<ChunkRun> forOtherRacks() {
        return holders.servesRack(registration.pullers())
                ? List.of()
                : rest(task -> task.lease.kind() == RunLease.Kind.CROSS_RACK);
    }

    private List<ChunkRun> rest(Predicate<Task> condition) {
        List<ChunkRun> runs = new ArrayList<>();
        for (Task task : tasks.values()) {
            if (task.next < task.end && condition.test(task)) {
                runs.add(new ChunkRun(task.next, task.end));
            }
        }
        return runs;
    }

    /** Moves the leases to the holders or to the origin, if holders have appeared or failed since the last call. */
    void chooseSource(ChunkExchange exchange) {
        if (usesHolders != holders.servesLeases()) {
            usesHolders = !usesHolders;
            if (usesHolders) {
                leaveOrigin(exchange);
            } else {
                leaveHolders(exchange);
            }
        }
    }

    private void leaveOrigin(ChunkExchange exchange) {
        for (Task task : tasks.values()) {
            if (task.isReading) {
                task.isReading = false;
                context.emit(new SwarmEffect.Cancel(digest, task.lease.id()));
            }
            release(task, exchange);
        }
        tasks.values().removeIf(task -> task.isRevoked);
    }

    /** Continues the leases at the origin, or returns them if there is none. */
    private void leaveHolders(ChunkExchange exchange) {
        for (Task task : new ArrayList<>(tasks.values())) {
            if (source.isEmpty() || refused) {
                giveBack(task, 0, exchange);
            } else {
                read(task, exchange);
            }
        }
        claimChunks(exchange);
    }

    /** @param sizeBytes size of the blob, or -1 if unknown */
    void granted(List<RunLease> leases, long sizeBytes, @Nullable ChunkExchange exchange) {
        Map<Long, RunLease> granted = new LinkedHashMap<>();
        for (RunLease lease : leases) {
            lease.within(sizeBytes).ifPresent(inside -> granted.put(lease.id(), inside));
            if (lease.next() == lease.end() && ended.add(lease.id())) {
                registration.reportCompletedLease(); // or the home would keep it until it has stalled
            }
        }
        ended.retainAll(leases.stream().map(RunLease::id).toList());
        if (ended.isEmpty()) {
            pause = null;
        }
        for (Task task : new ArrayList<>(tasks.values())) {
            RunLease lease = granted.remove(task.lease.id());
            if (lease == null) {
                release(task, exchange);
                task.isRevoked |= isOverdue(task);
                if (!task.isRevoked || task.next >= task.end) {
                    revoke(task);
                }
            } else if (lease.end() < task.end) {
                shorten(task, lease.end());
                release(task, exchange);
                reserve(task, exchange);
            }
        }
        for (RunLease lease : granted.values()) {
            if (!ended.contains(lease.id()) && tasks.size() < SwarmLimits.LEASES_PER_PULLER) {
                Task task = new Task(lease, new Retry(context.timeouts()), context.nowNanos());
                tasks.put(lease.id(), task);
                read(task, exchange);
            }
        }
    }

    private void revoke(Task task) {
        tasks.remove(task.lease.id());
        if (task.isReading) {
            context.emit(new SwarmEffect.Cancel(digest, task.lease.id()));
        }
    }

    private void shorten(Task task, int end) {
        task.end = Math.max(end, task.next);
        if (task.next >= task.end) {
            revoke(task);
            ended.add(task.lease.id());
            registration.reportCompletedLease();
        } else if (task.isReading) {
            context.emit(new SwarmEffect.Shorten(digest, task.lease.id(), task.end));
        }
    }

    /** Starts the origin read for a lease. It skips leading chunks that were received, even if not yet attested. */
    private void read(Task task, @Nullable ChunkExchange exchange) {
        int first = task.firstMissing(exchange);
        boolean isForOrigin = task.lease.kind() == RunLease.Kind.ORIGIN && !holders.servesLeases() && !source.isEmpty();
        if (isForOrigin && !task.isReading && first < task.end) {
            task.isReading = true;
            task.isAnswered = false;
            task.extraNanos = answers.extraNanos();
            task.lastReadFrom = first;
            beforeRead.run();
            context.emit(new SwarmEffect.ReadOrigin(digest, task.lease.id(), new ChunkRun(first, task.end)));
        }
    }

    /**
     * Reserves the chunks of origin reads, so that they are not requested from members. Called when the blob's size
     * becomes known and after each grant.
     */
    void claimChunks(ChunkExchange exchange) {
        for (Task task : tasks.values()) {
            task.end = Math.min(task.end, exchange.chunks());
            reserve(task, exchange);
        }
        progress(exchange);
    }

    void progressed(long read) {
        Task task = tasks.get(read);
        if (task != null) {
            task.isAnswered = true;
            task.progressedAtNanos = context.nowNanos();
        }
    }

    /** Records progress on the leases that holders serve, when any data from a holder arrives. */
    void holderProgressed() {
        for (Task task : tasks.values()) {
            if (!task.isReading
                    && (task.lease.kind() == RunLease.Kind.ORIGIN || holders.servesRack(registration.pullers()))) {
                task.progressedAtNanos = context.nowNanos();
            }
        }
    }

    /**
     * Records progress on all cross-rack leases when any cross-rack data arrives. Chunks that are queued on the same
     * link must not count as stalled.
     */
    void crossRackProgressed() {
        for (Task task : tasks.values()) {
            if (task.lease.kind() == RunLease.Kind.CROSS_RACK) {
                task.progressedAtNanos = context.nowNanos();
            }
        }
    }

    /** Advances the leases past settled chunks, and finishes those that are complete. */
    void progress(ChunkExchange exchange) {
        for (Task task : new ArrayList<>(tasks.values())) {
            int next = Math.min(task.end, Math.max(task.next, exchange.settled().nextClear(task.next)));
            if (next > task.next && task.isRevoked && task.awaitsAnswer()) {
                revoke(task); // another read delivers these chunks
            } else if (next > task.next) {
                task.next = next;
                task.progressedAtNanos = context.nowNanos();
            }
            if (task.next >= task.end && (!task.isReading || task.lease.kind() == RunLease.Kind.CROSS_RACK)) {
                finish(task, exchange);
                registration.reportCompletedLease();
            }
        }
    }

    private void finish(Task task, @Nullable ChunkExchange exchange) {
        release(task, exchange);
        tasks.remove(task.lease.id());
        ended.add(task.lease.id());
        registration.reportSoon();
    }

    void ended(SwarmEvent.Ended end, @Nullable ChunkExchange exchange) {
        long read = end.read();
        long pauseNanos = end.pauseNanos();
        Task task = tasks.get(read);
        if (task == null || !task.isReading) {
            return;
        }
        task.isReading = false;
        switch (end.outcome()) {
            case DONE -> {
                if (exchange != null) {
                    progress(exchange);
                }
                if (tasks.containsKey(read)) {
                    retry(task, exchange);
                }
            }
            case CUT -> {
                if (pauseNanos > 0) {
                    giveBack(task, pauseNanos, exchange);
                    count.overloaded(originTasks(), context.nowNanos());
                } else if (count.isExceededBy(originTasks())) {
                    giveBack(task, 0, exchange);
                } else {
                    retry(task, exchange);
                }
            }
            case BUSY -> {
                trouble = PullMessage.Trouble.BUSY;
                end.pause().ifPresent(latest -> {
                    pause = latest;
                    pauseEndNanos = context.nowNanos() + latest.remaining().toNanos();
                });
                answers.restart();
                giveBack(task, Math.max(pauseNanos, PAUSE_NANOS_MIN), exchange);
                count.overloaded(originTasks(), context.nowNanos());
            }
            case NOT_HELD, REFUSED -> {
                refused = true;
                giveBack(task, 0, exchange);
            }
        }
    }

    private int originTasks() {
        return (int) tasks.keySet().stream().filter(this::isOriginRead).count();
    }

    /** Resumes an interrupted read. After repeated failures at the same chunk, returns the lease and backs off. */
    private void retry(Task task, @Nullable ChunkExchange exchange) {
        if (task.isRevoked) {
            finish(task, exchange);
        } else if (task.retry.mayResume(task.firstMissing(exchange) != task.lastReadFrom)) {
            read(task, exchange);
        } else {

            trouble = PullMessage.Trouble.NONE;
            long pauseNanos = context.timeouts().nanos(Wait.ORIGIN_PAUSE);
            giveBack(task, pauseNanos - context.random().nextLong(pauseNanos / 2), exchange); // pullers differ
        }
    }

    private void giveBack(Task task, long pauseNanos, @Nullable ChunkExchange exchange) {
        pausedUntilNanos = Math.max(pausedUntilNanos, context.nowNanos() + pauseNanos);
        finish(task, exchange);
    }

    /** Returns whether a read keeps members from supplying its chunks. An earlier request for them may be answered first. */
    private boolean isReserving(Task task) {
        return task.isReading
                && !task.isRevoked
                && (task.isAnswered
                        || context.nowNanos() - task.progressedAtNanos
                                < context.timeouts().nanos(Wait.SILENCE));
    }

    private void reserve(Task task, @Nullable ChunkExchange exchange) {
        if (exchange != null && isReserving(task)) {
            exchange.reads().reserve(task.lease.id(), task.next, Math.min(task.end, exchange.chunks()));
        }
    }

    /** Releases chunks that this node will not download under a lease, so that members can supply them. */
    private static void release(Task task, @Nullable ChunkExchange exchange) {
        if (exchange != null) {
            exchange.reads().release(task.lease.id());
        }
    }

    void tick(boolean isComplete, @Nullable ChunkExchange exchange) {
        for (Task task : tasks.values()) {
            if (task.isReading && !isReserving(task)) {
                release(task, exchange);
            }
        }
        if (pausedUntilNanos != 0 && context.nowNanos() >= pausedUntilNanos && !isComplete) {
            pausedUntilNanos = 0;
            trouble = PullMessage.Trouble.NONE;
            registration.reportSoon();
        }
    }

    /**
     * Cancels the origin reads once all chunks are received. Leases stay active until their chunks are held; otherwise
     * the home would lease those chunks to other pullers.
     */
    void allReceived(ChunkExchange exchange) {
        for (Task task : tasks.values()) {
            if (task.isReading) {
                task.isReading = false;
                context.emit(new SwarmEffect.Cancel(digest, task.lease.id()));
            }
        }
        progress(exchange);
        registration.reportSoon();
    }

    void cancelAll(@Nullable Transfers transfers) {
        for (Task task : new ArrayList<>(tasks.values())) {
            release(task, transfers == null ? null : transfers.exchange);
            revoke(task);
            ended.add(task.lease.id());
        }
        registration.reportSoon();
    }
}
