package ringpull.api.handover;

import io.grpc.Deadline;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.members.OtherMembers;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.publish.PublishedNames;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.store.FileBlobStore;
import ringpull.v1.DrainEvent;
import ringpull.v1.DrainRequest;

/** Takes this node out of the ring's work, and puts it back. Its own clients are served in either state. Thread-safe. */
public final class Drain {
    private static final Logger log = LoggerFactory.getLogger(Drain.class);
    private static final Duration TIMEOUT_MAX = Duration.ofDays(1);

    private final Path marker;
    private final FileBlobStore store;
    private final NameRecorder names;
    private final Supplier<PublishedNames> published;
    private final RecordTransfer records;
    private final RingNode ring;
    private final OtherMembers others;
    private final Predicate<Digest> isWithheld;
    private final Semaphore turn = new Semaphore(1);
    private volatile boolean isFinished;

    /**
     * @param marker a file that exists while the node is drained, and is empty until the drain has succeeded
     * @param isWithheld whether the origin has withdrawn a blob, so that no member may get it
     */
    public Drain(
            Path marker,
            FileBlobStore store,
            NameRecorder names,
            Supplier<PublishedNames> published,
            RecordTransfer records,
            RingNode ring,
            OtherMembers others,
            Predicate<Digest> isWithheld) {
        this.marker = marker;
        this.store = store;
        this.names = names;
        this.published = published;
        this.records = records;
        this.ring = ring;
        this.others = others;
        this.isWithheld = isWithheld;
        if (Files.exists(marker)) {
            isFinished = marker.toFile().length() > 0;
            ring.setDrained(true);
        }
    }

    /** Returns the final event. */
    public DrainEvent run(DrainRequest request, Consumer<DrainEvent> progress)
            throws IOException, InterruptedException {
        Duration timeout = timeout(request.getTimeoutSeconds());
        others.requireCertificates();
        takeTurn();
        try {
            isFinished = false;
            if (!request.getUntilRestart() || Files.exists(marker)) {
                WholeFile.write(marker, "", _ -> {});
            }
            ring.setDrained(true);
            Handover.Outcome outcome = handOver("", timeout, () -> false, progress);
            if (!outcome.hasFailed() && Files.exists(marker)) {
                WholeFile.write(marker, "done\n", _ -> {});
            }
            isFinished = !outcome.hasFailed();
            return outcome.event();
        } finally {
            turn.release();
        }
    }

    /** Whether the last drain has succeeded, and the node has not resumed. */
    public boolean isFinished() {
        return isFinished;
    }

    static Duration timeout(int seconds) {
        if (seconds <= 0 || seconds > TIMEOUT_MAX.toSeconds()) {
            throw new IllegalArgumentException("--timeout must be between 1 s and 1 d");
        }
        return Duration.ofSeconds(seconds);
    }

    /**
     * Hands over until nothing has been added meanwhile. The handover of a cordon may run beside that of a drain.
     *
     * @param cordon the id of this node's cordon, or empty for a drain
     * @param isHurried whether the rest of the cache must stay behind
     */
    Handover.Outcome handOver(String cordon, Duration timeout, BooleanSupplier isHurried, Consumer<DrainEvent> progress)
            throws IOException, InterruptedException {
        Deadline end = OtherMembers.after(timeout);
        DrainEvent result = DrainEvent.getDefaultInstance();
        Handover.Outcome outcome;
        boolean awaitsIndex;
        do {
            // A cordon repeats its attempt by itself, and must not keep new content waiting.
            awaitsIndex = cordon.isEmpty() && !store.awaitUnindexed(Duration.ZERO);
            outcome = new Handover(
                            ring,
                            others,
                            store,
                            published.get(),
                            records,
                            cordon,
                            end,
                            isHurried,
                            new HandoverTally(result.getCopiedBytes(), progress))
                    .run(names, blob -> blob.sizeBytes() > 0 && !isWithheld.test(blob.digest()));
            result = outcome.event();
        } while ((outcome.isOutdated()
                        || (awaitsIndex
                                && store.awaitUnindexed(Duration.ofNanos(end.timeRemaining(TimeUnit.NANOSECONDS)))))
                && !end.isExpired());
        String success = cordon.isEmpty() ? "drained" : "handed over";
        String failure = cordon.isEmpty() ? "drain failed" : "handover failed";
        log.info(
                "{}: other nodes have {} of {} bytes; {} items were not saved",
                result.getUnsavedTotal() == 0 ? success : failure,
                result.getSafeBytes(),
                result.getTotalBytes(),
                result.getUnsavedTotal());
        return outcome;
    }

    /** See {@link Handover.Outcome#changes}. */
    long changes() {
        return store.names().changes();
    }

    /** Returns whether the node was drained. */
    public boolean resume() throws IOException {
        takeTurn();
        try {
            WholeFile.delete(marker);
            isFinished = false;
            boolean wasDrained = ring.isDrained();
            if (wasDrained) {
                ring.setDrained(false);
                ring.holdAll();
                log.info("resumed work for other nodes");
            }
            return wasDrained;
        } finally {
            turn.release();
        }
    }

    private void takeTurn() {
        if (!turn.tryAcquire()) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("ringpull drain is running: wait for it, or interrupt it")
                    .asRuntimeException();
        }
    }

    public List<Problem> problems() {
        return ring.isDrained()
                ? List.of(new Problem(
                        ProblemType.DRAINED,
                        "this node is drained, and takes no work for other nodes: remove it, or run ringpull resume"))
                : List.of();
    }
}
