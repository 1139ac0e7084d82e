package ringpull.jobs.scrub;

import com.google.common.collect.Comparators;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Background;
import ringpull.core.limits.Job;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;

/**
 * Verifies every stored blob once per period, in digest order, hashing at idle priority. The position is saved in
 * a file, so that the scrub resumes there after a restart.
 */
public final class Scrubber implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Scrubber.class);

    /** Delay before the first blob, so that the scrub does not compete with the daemon's startup. */
    private static final Duration START_WAIT = Duration.ofMinutes(1);

    /** Pause after each blob, however small it is. It is shorter if all pauses would take more than a tenth of the period. */
    private static final Duration WAIT_MIN = Duration.ofSeconds(1);

    private static final Duration WAIT_MAX = Duration.ofHours(1);

    /**
     * Interval for checking, during a pause, whether the blob was evicted. Its disk space is not freed until the
     * scrubber closes the file.
     */
    private static final Duration POLL_PERIOD = Duration.ofSeconds(10);

    /** How often one pass lists the store to find the next blobs. */
    private static final int LISTINGS_PER_PASS = 256;

    private static final Duration STOP_WAIT = Duration.ofSeconds(10);

    private final BlobStore store;
    private final Verifier verifier;
    private final Path cursor;
    private final Duration period;
    private final Background background;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final Job job = new Job("scrub");
    private final Thread thread;

    /** The next blobs in digest order. */
    private final Queue<Digest> upcoming = new ArrayDeque<>();

    private Scrubber(BlobStore store, Verifier verifier, Path cursor, Duration period, Background background) {
        this.store = store;
        this.verifier = verifier;
        this.cursor = cursor;
        this.period = period;
        this.background = background;
        this.thread = Thread.ofPlatform().daemon().name("scrub").unstarted(this::run);
    }

    /** @param cursor the file that records the last verified blob; created when first needed */
    public static Scrubber start(
            BlobStore store, Verifier verifier, Path cursor, Duration period, Background background) {
        Scrubber scrubber = new Scrubber(store, verifier, cursor, period, background);
        scrubber.thread.start();
        return scrubber;
    }

    private void run() {
        try {
            rest(START_WAIT.toNanos());
            while (true) {
                if (!job.run(() -> rest(verifyNext().toNanos()))) {
                    rest(START_WAIT.toNanos());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Verifies the next blob, and returns how long to pause afterwards. */
    private Duration verifyNext() throws InterruptedException {
        try {
            Optional<BlobSummary> next = next();
            if (next.isPresent()) {
                long begunNanos = System.nanoTime();
                awaitTurn(next.get(), begunNanos);
                verifier.verifyIdly(next.get().digest(), new RateLimiter(next.get(), begunNanos));
                WholeFile.writeUnsynced(cursor, next.get().digest().encode() + "\n");
                return Comparators.min(
                        WAIT_MIN,
                        period.dividedBy(10 * Math.max(1, store.total().blobs())));
            }
        } catch (IOException e) {
            log.warn("scrub failed; continuing with the next blob in an hour: {}", e.toString());
        }
        return WAIT_MAX;
    }

    /**
     * Sleeps for the given time, but no longer than the period or {@link #WAIT_MAX}. The limit lets the rate adapt to
     * blobs that are added meanwhile.
     */
    private void rest(long nanos) throws InterruptedException {
        if (stopped.await(Math.clamp(nanos, 0, Math.min(period.toNanos(), WAIT_MAX.toNanos())), TimeUnit.NANOSECONDS)) {
            throw new InterruptedException("the daemon is stopping");
        }
    }

    /** Waits while background work must, unless the blob is evicted. All waits for one blob count from {@code sinceNanos}. */
    private void awaitTurn(BlobSummary blob, long sinceNanos) throws InterruptedException {
        while (background
                        .obstacle(blob.sizeBytes(), Duration.ofNanos(System.nanoTime() - sinceNanos))
                        .isPresent()
                && store.summary(blob.digest()).isPresent()) {
            rest(POLL_PERIOD.toNanos());
        }
    }

    /** Returns the blob after the cursor in digest order, wrapping around at the end. */
    private Optional<BlobSummary> next() throws IOException {
        while (true) {
            if (upcoming.isEmpty()
                    && !upcoming.addAll(after(readCursor()))
                    && !upcoming.addAll(after(Optional.empty()))) {
                return Optional.empty();
            }
            Optional<BlobSummary> next = store.summary(upcoming.remove());
            if (next.isPresent()) {
                return next;
            }
        }
    }

    private List<Digest> after(Optional<Digest> last) {
        return store.blobs()
                .map(BlobSummary::digest)
                .filter(digest -> last.isEmpty() || digest.compareTo(last.get()) > 0)
                .collect(Comparators.least(
                        (int) (store.total().blobs() / LISTINGS_PER_PASS) + 1, Comparator.naturalOrder()));
    }

    private Optional<Digest> readCursor() throws IOException {
        return Files.exists(cursor) ? Digest.decode(Files.readString(cursor).strip()) : Optional.empty();
    }

    /** Limits the read rate so that verifying all stored bytes takes one period. */
    private final class RateLimiter implements Verifier.Progress {
        private final BlobSummary blob;
        private final long begunNanos;
        private final double nanosPerByte;
        private long since = System.nanoTime();

        RateLimiter(BlobSummary blob, long begunNanos) {
            this.blob = blob;
            this.begunNanos = begunNanos;
            long total = store.total().bytes();
            nanosPerByte = (double) period.toNanos() / Math.max(1, total);
        }

        @Override
        public void verified(long bytes) throws InterruptedException {
            long nanos = Math.min((long) (bytes * nanosPerByte) - (System.nanoTime() - since), WAIT_MAX.toNanos());
            do {
                rest(Math.min(nanos, POLL_PERIOD.toNanos()));
                nanos -= POLL_PERIOD.toNanos();
            } while (nanos > 0 && store.summary(blob.digest()).isPresent());
            awaitTurn(blob, begunNanos);
            since = System.nanoTime();
        }
    }

    /**
     * Stops the thread and waits up to {@link #STOP_WAIT} for it to exit, so that it does not read a closed store or
     * write the cursor afterwards.
     */
    @Override
    public void close() {
        job.end();
        stopped.countDown();
        thread.interrupt();
        try {
            if (!thread.join(STOP_WAIT)) {
                log.warn("the scrub did not stop in time; check the disk");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
