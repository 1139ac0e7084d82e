package ringpull.api.admin;

import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.files.FileProblem;
import ringpull.core.text.Problem;
import ringpull.v1.DrainEvent;

/** The handover of one cordon. It runs in the background, and is retried until it has succeeded once. Thread-safe. */
final class CordonHandover implements AutoCloseable {
    static final long TICK_MILLIS = 500;

    private static final Logger log = LoggerFactory.getLogger(CordonHandover.class);

    /** The nodes of a pool are cordoned one by one, so the handover starts when none has been added for this long. */
    private static final Duration QUIET = Duration.ofSeconds(3);

    private static final Duration QUIET_WAIT_MAX = Duration.ofSeconds(30);
    private static final Duration ATTEMPT_TIMEOUT = Duration.ofHours(1);
    private static final long RETRY_SECONDS_MIN = 5;
    private static final long RETRY_SECONDS_MAX = 600;

    final String id;

    private final Drain drain;
    private final RingNode ring;
    private final Consumer<Boolean> ended;
    private final Thread thread = Thread.ofVirtual().name("cordon").unstarted(this::run);

    /** The progress of the running attempt. */
    private volatile DrainEvent latest = DrainEvent.getDefaultInstance();

    /** The final event of the last attempt. This and the following fields are changed under the monitor. */
    private volatile DrainEvent result = DrainEvent.newBuilder().setFinal(true).build();

    /** Whether an attempt is running or about to start. */
    private boolean isDue;

    private long attempts;
    private boolean isClosed;

    /**
     * @param isDone whether it has succeeded before a restart
     * @param ended is told after each attempt whether it has succeeded
     */
    CordonHandover(String id, boolean isDone, Drain drain, RingNode ring, Consumer<Boolean> ended) {
        this.id = id;
        this.isDue = !isDone;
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
            for (long seconds = RETRY_SECONDS_MIN; ; seconds = Math.min(2 * seconds, RETRY_SECONDS_MAX)) {
                awaitDue(tried, OtherMembers.after(Duration.ofSeconds(seconds)));
                tried = Handover.staying(ring);
                DrainEvent outcome = attempt();
                ended.accept(outcome.getUnsavedTotal() == 0);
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

    /** A failed attempt is repeated as soon as another node can take content, such as this node's replacement. */
    private synchronized void awaitDue(Set<MemberId> tried, Deadline retry) throws InterruptedException {
        while (!isDue && !isClosed) {
            wait(hasFailed() ? TICK_MILLIS : 0);
            isDue |= hasFailed() && (retry.isExpired() || !tried.containsAll(Handover.staying(ring)));
        }
        if (isClosed) {
            throw new InterruptedException("the handover has ended");
        }
    }

    private boolean hasFailed() {
        return result.getUnsavedTotal() > 0;
    }

    private DrainEvent attempt() throws InterruptedException {
        try {
            return drain.handOver(id, ATTEMPT_TIMEOUT, event -> latest = event);
        } catch (IOException | RuntimeException e) {
            log.warn("the handover has failed: {}", e.toString());
            return DrainEvent.newBuilder()
                    .setFinal(true)
                    .setUnsavedTotal(1)
                    .addUnsaved(DrainEvent.Unsaved.newBuilder()
                            .setName("this node's content")
                            .setReason(FileProblem.describe(e)))
                    .build();
        }
    }

    private synchronized void finish(DrainEvent outcome) {
        result = outcome;
        latest = DrainEvent.getDefaultInstance();
        isDue = false;
        attempts++;
        notifyAll();
    }

    /**
     * Returns the final event of the running attempt. If none is running and the last one has failed, it starts another.
     *
     * @param confirms whether it also starts another after a success, since this node and the others may have changed
     */
    DrainEvent await(boolean confirms, Duration timeout, Consumer<DrainEvent> progress) throws InterruptedException {
        long before;
        synchronized (this) {
            if (!isDue && !confirms && !hasFailed()) {
                return result;
            }
            before = attempts;
            isDue = true;
            notifyAll();
        }
        Deadline end = OtherMembers.after(timeout);
        while (!awaitTick(before)) {
            if (end.isExpired()) {
                throw Cordon.refusal("the handover is still running: wait again, or raise --timeout");
            }
            progress.accept(latest);
        }
        return result;
    }

    /** Returns whether another attempt has ended. */
    @SuppressWarnings("WaitNotInLoop") // the caller has the loop
    private synchronized boolean awaitTick(long before) throws InterruptedException {
        if (attempts == before) {
            wait(TICK_MILLIS);
        }
        if (isClosed) {
            throw Cordon.refusal(
                    "the handover was cancelled, because the node was uncordoned or the daemon is stopping");
        }
        return attempts > before;
    }

    List<Problem> problems() {
        return result.getUnsavedList().stream()
                .limit(1)
                .map(item -> new Problem(
                        "handover-incomplete",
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
