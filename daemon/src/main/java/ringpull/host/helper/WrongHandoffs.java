package ringpull.host.helper;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;
import ringpull.core.trace.Journal;
import ringpull.host.os.Descriptor;

/**
 * Tracks blobs for which a local client received wrong bytes. Once such a blob is verified on this node, it is passed
 * to the root helper, which removes containerd's corrupt ingests (partial downloads). If no helper runs, the problem is
 * reported to the operator. Thread-safe.
 */
public final class WrongHandoffs implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(WrongHandoffs.class);

    private static final int BLOBS_MAX = 64;

    /** How long a blob is tracked. containerd discards unfinished ingests after a day. */
    private static final Duration KEPT_MAX = Duration.ofDays(1);

    /** Timeout for the helper's response. It is long because the helper hashes the whole blob. */
    private static final Duration ANSWER_MAX = Duration.ofMinutes(30);

    private static final long DELAY_MILLIS_MIN = 250;
    private static final long DELAY_MILLIS_MAX = 60_000;

    /**
     * Maximum number of attempts while the helper finds no corrupt ingest. containerd writes the bytes that it received
     * within seconds.
     */
    private static final int ATTEMPTS_MAX = 8;

    private final Path helper;
    private final Function<Digest, Optional<Path>> files;
    private final Journal journal;
    private final Map<Digest, Handoff> open;
    private final LongAdder droppedIngests = new LongAdder();
    // A platform thread, because calls to the helper block in native code and would pin a virtual thread's carrier.
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("wrong-handoffs").daemon().factory());

    private static final class Handoff {

        private long delayMillis = DELAY_MILLIS_MIN;
        private int attempts;
        private boolean warned;
    }

    /**
     * @param helper the path of the helper's Unix socket; the helper does not have to be running
     * @param files returns the file of a blob if the blob is complete on this node
     */
    public WrongHandoffs(Path helper, Function<Digest, Optional<Path>> files, Journal journal, InstantSource clock) {
        this.helper = helper;
        this.files = files;
        this.journal = journal;
        this.open = Caches.map(BLOBS_MAX, KEPT_MAX, clock);
    }

    /** Records that a client received wrong bytes of this blob. */
    public synchronized void add(Digest digest) {
        Handoff blob = new Handoff();
        Handoff before = open.put(digest, blob);

        if (before == null) {
            later(digest, blob);
        }
    }

    /** Returns the number of containerd ingests removed since startup. */
    public long droppedIngests() {
        return droppedIngests.sum();
    }

    /** Returns one message per affected blob, telling the operator what to do. */
    public List<Problem> problems() {
        return List.copyOf(open.keySet()).stream()
                .map(digest -> new Problem(
                        ProblemType.WRONG_HANDOFF,
                        digest.toString(),
                        "a client was given wrong bytes of " + digest
                                + ": if it is a model's file, delete any partial download of it, and load it again."
                                + " If it is a layer whose pulls fail, " + Remedy.REPAIR_CONTAINERD
                                + " (\"ringpull helper\", if it is running, does that automatically)"))
                .sorted(Comparator.comparing(Problem::id))
                .toList();
    }

    private synchronized void later(Digest digest, Handoff blob) {
        try {
            var _ = thread.schedule(() -> check(digest), blob.delayMillis, TimeUnit.MILLISECONDS);
            blob.delayMillis = Math.min(2 * blob.delayMillis, DELAY_MILLIS_MAX);
        } catch (RejectedExecutionException e) {
            log.debug("the daemon is stopping");
        }
    }

    private void check(Digest digest) {
        try {
            tryOnce(digest);
        } catch (RuntimeException | LinkageError e) {
            log.error("internal error while removing wrong bytes of {} from containerd", digest, e);
        }
    }

    private void tryOnce(Digest digest) {

        Handoff blob = open.get(digest);
        if (blob == null) {
            return;
        }
        Optional<Path> file = files.apply(digest);
        if (file.isPresent() && !ask(digest, file.get(), blob)) {
            return;
        }
        later(digest, blob);
    }

    /** Asks the helper to remove the blob's corrupt ingests. Returns whether to retry. */
    private boolean ask(Digest digest, Path file, Handoff blob) {
        int gone;
        try (HelperClient client = HelperClient.connect(helper);
                Descriptor bytes = Descriptor.open(file)) {
            gone = client.ask(new HelperRequest.Abort(digest), bytes, ANSWER_MAX);
        } catch (IOException e) {
            if (!blob.warned) {
                log.warn(
                        "containerd may keep wrong bytes of {}, and the root helper could not discard them: {}",
                        digest,
                        e.getMessage());
                blob.warned = true;
            }
            return true;
        }
        blob.attempts++;
        droppedIngests.add(gone);
        if (gone == 0 && blob.attempts < ATTEMPTS_MAX) {
            return true;
        }
        if (gone > 0) {
            journal.note(digest, "recalled", "", 0, "containerd discarded the wrong bytes; the next pull starts over");
            log.info("discarded {} of containerd's ingests of {}: their content was wrong", gone, digest);
        }
        synchronized (this) {
            // If the blob was reported again meanwhile, a client has more wrong bytes that the helper has not seen.
            return !open.remove(digest, blob) && open.containsKey(digest);
        }
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
