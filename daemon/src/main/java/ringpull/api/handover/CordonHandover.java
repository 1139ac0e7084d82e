package ringpull.api.handover;

import com.google.common.collect.Comparators;
import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.rpc.Answers;
import ringpull.core.files.FileProblem;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.v1.DrainEvent;

/** The handover of one cordon. It runs in the background, and is repeated after a failure, and when content is added. Thread-safe. */
final class CordonHandover implements AutoCloseable {
    static final long TICK_MILLIS = 500;

    private static final Logger log = LoggerFactory.getLogger(CordonHandover.class);

    /** The nodes of a pool are cordoned one by one, so the handover starts when none has been added for this long. */
    private static final Duration QUIET = Duration.ofSeconds(3);

    private static final Duration QUIET_WAIT_MAX = Duration.ofSeconds(30);
    private static final Duration HURRY_MAX = Duration.ofSeconds(30);
    private static final Duration ATTEMPT_TIMEOUT = Duration.ofHours(1);
    private static final long RETRY_SECONDS_MIN = 5;
    private static final long RETRY_SECONDS_MAX = 600;

    final String id;

    private final Drain drain;
    private final RingNode ring;
    private final Consumer<Boolean> ended;
    private final Thread thread = Thread.ofVirtual().name("cordon").unstarted(this::run);

    /** For each waiting command, when the cache must stop, so that an attempt ends before its timeout. */
    private final Queue<Deadline> hurries = new ConcurrentLinkedQueue<>();

    /** The progress of the running attempt, or else of the last one. */
    private volatile DrainEvent latest = DrainEvent.getDefaultInstance();

    /** The outcome of the last attempt. This and the following fields are changed under the monitor. */
    private volatile Handover.Outcome result;

    /** Whether another attempt must start. */
    private boolean isDue;

    private long begun;
    private long finished;
    private boolean isClosed;

    /**
     * @param isDone whether it has succeeded before a restart
     * @param ended is told false before each attempt, and true after one that has succeeded
     */
    CordonHandover(String id, boolean isDone, Drain drain, RingNode ring, Consumer<Boolean> ended) {
        this.id = id;
        this.isDue = !isDone;
        this.result =
                new Handover.Outcome(DrainEvent.newBuilder().setFinal(isDone).build(), false, false, drain.changes());
        this.drain = drain;
        this.ring = ring;
        this.ended = ended;
    }

    void start() {
        thread.start();
    }

    private void run() {
        try {
            awaitQuiet();
            Set<MemberId> tried = Set.of();
            long seconds = RETRY_SECONDS_MIN;
            while (true) {
                awaitDue(tried, OtherMembers.after(Duration.ofSeconds(seconds)));
                tried = Handover.staying(ring);
                ended.accept(false);
                Handover.Outcome outcome = attempt();
                if (!outcome.hasFailed()) {
                    ended.accept(true);
                }
                seconds = outcome.hasFailed() ? Math.min(2 * seconds, RETRY_SECONDS_MAX) : RETRY_SECONDS_MIN;
                finish(outcome);
            }
        } catch (InterruptedException e) {
            // The cordon has ended, or the daemon is stopping.
        }
    }

    /** After a restart, this node must also know the ring. */
    private synchronized void awaitQuiet() throws InterruptedException {
        Deadline end = OtherMembers.after(QUIET_WAIT_MAX);
        Deadline quiet = OtherMembers.after(QUIET);
        Set<MemberId> cordoned = ring.with(Restriction.CORDONED);
        while (!(quiet.isExpired() && hasJoined()) && !end.isExpired()) {
            wait(TICK_MILLIS);
            if (cordoned.addAll(ring.with(Restriction.CORDONED))) {
                quiet = OtherMembers.after(QUIET);
            }
        }
    }

    private boolean hasJoined() {
        MemberId self = ring.self().id();
        return ring.isDrained()
                || ring.members().stream()
                        .anyMatch(
                                state -> state.eligible() && state.member().id().equals(self));
    }

    /** An incomplete attempt is repeated as soon as another node can take content, such as this node's replacement. */
    private synchronized void awaitDue(Set<MemberId> tried, Deadline retry) throws InterruptedException {
        while (!isDue && !isClosed) {
            wait(TICK_MILLIS);
            isDue |= drain.changes() != result.changes()
                    || (result.hasFailed() && retry.isExpired())
                    || ((result.hasFailed() || result.event().getLeftBytes() > 0)
                            && !tried.containsAll(Handover.staying(ring)));
        }
        if (isClosed) {
            throw new InterruptedException("the handover has ended");
        }
        isDue = false;
        begun++;
    }

    private Handover.Outcome attempt() throws InterruptedException {
        long changes = drain.changes();
        try {
            return drain.handOver(
                    id, ATTEMPT_TIMEOUT, () -> hurries.stream().anyMatch(Deadline::isExpired), event -> latest = event);
        } catch (IOException | RuntimeException e) {
            log.warn("the handover has failed: {}", e.toString());
            DrainEvent event = DrainEvent.newBuilder()
                    .setFinal(true)
                    .setUnsavedTotal(1)
                    .addUnsaved(DrainEvent.Unsaved.newBuilder()
                            .setName("this node's content")
                            .setReason(FileProblem.describe(e)))
                    .build();
            return new Handover.Outcome(event, true, false, changes);
        }
    }

    private synchronized void finish(Handover.Outcome outcome) {
        result = outcome;
        latest = outcome.event().toBuilder().clearFinal().clearUnsaved().build();
        finished++;
        notifyAll();
    }

    /**
     * Returns the final event of an attempt that begins after this call. An earlier one may have missed content.
     *
     * @param holdsNode whether to keep trying, until the timeout, while content without an origin has no other copy
     * @throws CancellationException if this is closed meanwhile
     */
    DrainEvent await(BooleanSupplier holdsNode, Duration timeout, Consumer<DrainEvent> progress)
            throws InterruptedException {
        Deadline hurry = OtherMembers.after(timeout.minus(Comparators.min(timeout.dividedBy(2), HURRY_MAX)));
        hurries.add(hurry);
        try {
            return awaitAttempt(holdsNode, OtherMembers.after(timeout), progress);
        } finally {
            hurries.remove(hurry);
            if (hurry.isExpired()) {
                var _ = request(); // the cache continues for as long as the node stays
            }
        }
    }

    private DrainEvent awaitAttempt(BooleanSupplier holdsNode, Deadline end, Consumer<DrainEvent> progress)
            throws InterruptedException {
        long first = request();
        Deadline retry = OtherMembers.after(Duration.ofSeconds(RETRY_SECONDS_MIN));
        while (true) {
            Optional<Handover.Outcome> outcome = awaitTick(first);
            if (outcome.isPresent()
                    && (!outcome.get().leavesOriginal() || !holdsNode.getAsBoolean() || end.isExpired())) {
                return outcome.get().event();
            }
            if (end.isExpired()) {
                throw Answers.refusal("the handover is still running: wait again, or raise --timeout");
            }
            if (outcome.isPresent() && retry.isExpired()) {
                retryIfIdle();
                retry = OtherMembers.after(Duration.ofSeconds(RETRY_SECONDS_MIN));
            }
            progress.accept(latest);
        }
    }

    /** Makes another attempt due, and returns its number. */
    private synchronized long request() {
        isDue = true;
        notifyAll();
        return begun + 1;
    }

    private synchronized void retryIfIdle() {
        isDue |= begun == finished;
    }

    /** Returns the last outcome, if the attempt with this number has ended. */
    @SuppressWarnings("WaitNotInLoop") // the caller has the loop
    private synchronized Optional<Handover.Outcome> awaitTick(long attempt) throws InterruptedException {
        if (finished < attempt || result.hasFailed()) {
            wait(TICK_MILLIS);
        }
        if (isClosed) {
            throw new CancellationException();
        }
        return finished < attempt ? Optional.empty() : Optional.of(result);
    }

    /** Whether the last attempt has succeeded. */
    boolean hasSucceeded() {
        return result.event().getFinal() && !result.hasFailed();
    }

    List<Problem> problems() {
        return result.event().getUnsavedList().stream()
                .limit(1)
                .map(item -> new Problem(
                        ProblemType.HANDOVER_INCOMPLETE,
                        "this node is cordoned, and has not handed over all its content (" + item.getName() + ": "
                                + item.getReason()
                                + "): it retries, so keep the node until ringpull drain --wait succeeds"))
                .toList();
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        notifyAll();
        thread.interrupt();
    }
}
