package ringpull.jobs.load;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.Restrictions;
import ringpull.core.files.WholeFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** The state that {@code ringpull pause} begins. It lasts across restarts. Thread-safe. */
public final class Pause implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Pause.class);
    private static final Duration LENGTH_MAX = Duration.ofDays(365);

    private final Path marker;
    private final Restrictions restrictions;
    private final InstantSource clock;
    private volatile Optional<Instant> end = Optional.empty();

    /** Completes with true when the time is up. */
    private CompletableFuture<Boolean> timer = new CompletableFuture<>();

    /** @param marker a file that exists during a pause, and contains its end if it has one */
    public Pause(Path marker, Restrictions restrictions, InstantSource clock) throws IOException {
        this.marker = marker;
        this.restrictions = restrictions;
        this.clock = clock;
        if (Files.exists(marker)) {
            enter(endIn(Files.readString(marker, StandardCharsets.ISO_8859_1)));
        }
    }

    private static Optional<Instant> endIn(String text) {
        try {
            return Optional.of(Instant.parse(text.strip()));
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }

    /**
     * Begins a pause, or replaces the end of the current one.
     *
     * @param length empty: until {@link #resume}
     * @return the end
     */
    public synchronized Optional<Instant> begin(Optional<Duration> length) throws IOException {
        if (length.filter(time -> !time.isPositive() || time.compareTo(LENGTH_MAX) > 0)
                .isPresent()) {
            throw new IllegalArgumentException("--for must be between 1 s and 365 d");
        }
        Optional<Instant> until = length.map(clock.instant()::plus);
        WholeFile.write(marker, until.map(Instant::toString).orElse(""), _ -> {});
        enter(until);
        log.info("paused {}", until());
        return until;
    }

    private synchronized void enter(Optional<Instant> until) {
        timer.complete(false);
        end = until;
        restrictions.set(Restriction.PAUSED, true);
        timer = new CompletableFuture<>();
        if (until.isPresent()) {
            long seconds = Duration.between(clock.instant(), until.get()).toSeconds() + 1;
            var _ = timer.completeOnTimeout(true, seconds, TimeUnit.SECONDS)
                    .thenRunAsync(this::endIfDue, Thread::startVirtualThread);
        }
    }

    private synchronized void endIfDue() {
        try {
            if (timer.getNow(false) && restrictions.has(Restriction.PAUSED)) {
                restrictions.set(Restriction.PAUSED, false);
                log.info("the pause has ended");
                Files.deleteIfExists(marker);
            }
        } catch (IOException e) {
            log.warn("cannot delete {}: {}", marker, e.toString());
        }
    }

    /** Returns whether the node was paused. */
    public synchronized boolean resume() throws IOException {
        WholeFile.delete(marker);
        timer.complete(false);
        boolean wasPaused = restrictions.has(Restriction.PAUSED);
        if (wasPaused) {
            restrictions.set(Restriction.PAUSED, false);
            log.info("resumed after a pause");
        }
        return wasPaused;
    }

    private String until() {
        return end.map(at -> "until " + at.truncatedTo(ChronoUnit.SECONDS)).orElse("without a time limit");
    }

    public List<Problem> problems() {
        return restrictions.has(Restriction.PAUSED)
                ? List.of(new Problem(
                        ProblemType.PAUSED,
                        "this node is paused " + until()
                                + ", so other nodes avoid it and its background work waits: to end that, run"
                                + " ringpull resume"))
                : List.of();
    }

    @Override
    public synchronized void close() {
        timer.complete(false);
    }
}
