package ringpull.transport.nvmeof;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Job;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.host.helper.NvmeofEndpoint;
import ringpull.transport.ChunkSource;
import ringpull.transport.session.Session;
import ringpull.transport.session.Sessions;

/**
 * The serving side: exports blobs to other members through the kernel's NVMe target, each for the duration of a lease.
 * Thread-safe; the state is confined to one internal thread.
 */
public final class Exports implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Exports.class);

    private static final Duration SWEEP_PERIOD = Duration.ofSeconds(2);

    private final OwnTarget target;
    private final Timeouts timeouts;
    private final ExportTable table;
    private final ChunkSource source;
    private final Sessions sessions;
    private final Copies copies;
    private final ExecutorService copying = Executors.newSingleThreadExecutor(
            Thread.ofPlatform().daemon().name("export-copy").factory());
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("exports").factory());

    /** A lease was refused. The message is safe to send to the reader. */
    public static final class Refused extends Exception {
        private static final long serialVersionUID = 1;

        private Refused(String why) {
            super(why);
        }
    }

    private Exports(
            OwnTarget target,
            ExportTable table,
            ChunkSource source,
            Sessions sessions,
            Copies copies,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.target = target;
        this.table = table;
        this.source = source;
        this.sessions = sessions;
        this.copies = copies;
    }

    /**
     * Starts the target and listens for readers.
     *
     * @param directory holds the reflink copies, on the same file system as the blobs; its content is removed
     * @param memoryBytesMax limit on the total size of in-memory copies, which are used if reflinks are not available
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     * @throws IOException with a readable message, if this node cannot export blobs
     */
    public static Exports start(
            Path helperSocket,
            NvmeofEndpoint endpoint,
            ChunkSource source,
            Sessions sessions,
            Path directory,
            long memoryBytesMax,
            LongSupplier nanoTime,
            Timeouts timeouts)
            throws IOException {
        Copies copies = new Copies(directory, memoryBytesMax);
        if (copies.how().isEmpty()) {
            copies.close();
            throw new IOException(copies.whyNotOnDisk() + ", and [nvmeof] memory is 0: no blob can be exported");
        }
        OwnTarget target = new OwnTarget(helperSocket, endpoint);
        Exports exports =
                new Exports(target, new ExportTable(target, endpoint, nanoTime), source, sessions, copies, timeouts);
        try {
            target.connect();
        } catch (IOException e) {
            exports.close();
            throw e;
        }
        long sweepNanos = SWEEP_PERIOD.toNanos();
        var _ = exports.thread.scheduleWithFixedDelay(
                new Job("exports").guard(exports.table::sweep), sweepNanos, sweepNanos, TimeUnit.NANOSECONDS);
        log.info("blobs are exported at {}, as {}", endpoint, copies.how());
        return exports;
    }

    /**
     * Exports a blob to a member, or renews the member's lease on it.
     *
     * @param member the caller's identity, from its certificate
     * @param session the id of a session that this node granted to the member
     * @return empty if this node does not have the complete blob
     * @throws ChunkSource.Busy if a limit is reached, or the copy or the export takes too long
     * @throws IOException if the kernel, the helper or the disk failed; only failures of the first two are logged
     */
    public Optional<DiskLease> lease(String member, String session, Digest digest)
            throws Refused, IOException, InterruptedException {
        Session known = sessions.find(member, session)
                .orElseThrow(() -> new Refused("the session has expired or belongs to another node"));
        Optional<DiskLease> running = there(() -> table.again(known, digest));
        if (running.isPresent()) {
            return running;
        }
        Optional<BlobFile> blob = source.open(digest);
        if (blob.isEmpty()) {
            return Optional.empty();
        }
        Copies.Copy copy = copy(blob.get());
        long sizeBytes = blob.get().sizeBytes();
        return Optional.of(there(() -> table.show(member, known, digest, copy, sizeBytes)));
    }

    /**
     * @param blob closed when the copy has finished or failed
     */
    private Copies.Copy copy(BlobFile blob) throws IOException, InterruptedException {
        CompletableFuture<Copies.Copy> made = new CompletableFuture<>();
        try {
            copying.execute(() -> {
                try (blob) {
                    made.complete(copies.of(blob));
                } catch (IOException | RuntimeException e) {
                    made.completeExceptionally(e);
                }
            });
        } catch (RejectedExecutionException e) {
            blob.close();
            throw new IOException("this node is stopping", e);
        }
        try {
            return await(made, timeouts.of(Wait.DISK_COPY));
        } catch (ChunkSource.Busy | InterruptedException e) {
            // Close the copy when it is done. An in-memory copy stays cached for the next request.
            var _ = made.thenAccept(Copies.Copy::close);
            throw e;
        }
    }

    /** Runs a task on the thread that owns the state, and waits for its result. */
    private <T> T there(Callable<T> task) throws IOException, InterruptedException {
        Future<T> result;
        try {
            result = thread.submit(task);
        } catch (RejectedExecutionException e) {
            throw new IOException("this node is stopping", e);
        }
        return await(result, OwnTarget.WAIT.multipliedBy(2));
    }

    private static <T> T await(Future<T> result, Duration wait) throws IOException, InterruptedException {
        return Tasks.within(
                        wait,
                        result,
                        e -> e instanceof IOException io
                                ? io
                                : new IOException("internal error while exporting a blob", e))
                .orElseThrow(() -> new ChunkSource.Busy(
                        "the export is not ready: the blob is being copied, or the kernel is slow"));
    }

    /** Releases a member's lease. An unknown session or namespace is ignored. */
    public void release(String member, String session, UUID namespace) {
        if (sessions.find(member, session).isPresent()) {
            run(() -> table.hide(session, namespace));
        }
    }

    /** Ends all exports, for example after certificates were revoked. */
    public void clear() {
        run(table::dismissAll);
    }

    /** Returns the number of exports. A blob counts once for each reader. */
    public int count() {
        return table.count();
    }

    private void run(Runnable task) {
        try {
            thread.execute(() -> {
                try {
                    task.run();
                } catch (RuntimeException e) {
                    log.error("internal error in the NVMe-oF exports", e);
                }
            });
        } catch (RejectedExecutionException e) {
            log.debug("closed meanwhile");
        }
    }

    /** Ends every export. */
    @Override
    public void close() {
        copying.shutdownNow();
        thread.shutdownNow();
        try {
            thread.awaitTermination(OwnTarget.WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        target.close();
        table.close();
        copies.close();
    }
}
