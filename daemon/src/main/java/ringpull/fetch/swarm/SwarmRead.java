package ringpull.fetch.swarm;

import java.io.InterruptedIOException;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.OriginPause;

/** A read of one run of chunks from the origin or from a member, on its own thread. */
final class SwarmRead {
    /** Minimum interval between progress reports to the swarm. */
    private static final long REPORT_PERIOD_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final long id;
    private final ChunkRun run;
    private final PullEvents events;
    private long reportedAtNanos;
    private volatile int end;
    private volatile boolean cancelled;
    private volatile boolean isDelivered;
    private volatile @Nullable Runnable stop;
    private @Nullable Future<?> task;

    /** The outcome of a read, and how long to wait before the next request to its source. */
    record Ended(SwarmEvent.Outcome outcome, long pauseNanos, Optional<OriginPause> pause) {
        Ended(SwarmEvent.Outcome outcome, long pauseNanos) {
            this(outcome, pauseNanos, Optional.empty());
        }

        static Ended of(SwarmEvent.Outcome outcome) {
            return new Ended(outcome, 0);
        }
    }

    SwarmRead(long id, ChunkRun run, PullEvents events) {
        this.id = id;
        this.run = run;
        this.events = events;
        this.end = run.end();
        this.reportedAtNanos = events.nanoTime();
    }

    long id() {
        return id;
    }

    ChunkRun run() {
        return run;
    }

    /** The chunk to stop before. It may decrease during the read. */
    int end() {
        return end;
    }

    boolean isCancelled() {
        return cancelled;
    }

    void shorten(int to) {
        end = Math.min(end, to);
    }

    /**
     * Reports progress within a chunk, because on a slow link a chunk takes longer than the stall timeout of a read.
     * Called by the reading thread.
     */
    void moved() throws InterruptedIOException {
        long now = events.nanoTime();
        if (now - reportedAtNanos > REPORT_PERIOD_NANOS) {
            reportedAtNanos = now;
            events.moved(id);
        }
    }

    synchronized void start(ExecutorService threads, Runnable reading) {
        task = threads.submit(reading);
    }

    /** Sets the action that aborts a blocked read, and runs it at once if the read is already cancelled. */
    void stopBy(Runnable how) {
        stop = how;
        if (cancelled) {
            how.run();
        }
    }

    /** Records that the last byte has arrived. The read is then left to end, which keeps its connection open. */
    void delivered() {
        isDelivered = true;
    }

    synchronized void cancel() {
        cancelled = true;
        Runnable how = stop;
        if (how != null) {
            how.run();
        }
        if (task != null && !isDelivered) {
            task.cancel(true);
        }
    }
}
