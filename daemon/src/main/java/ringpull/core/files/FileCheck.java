package ringpull.core.files;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import ringpull.core.text.Problem;

/**
 * A check of files that runs again only when one of them has changed, so that it can be polled. Thread-safe.
 */
public final class FileCheck {
    /** A check can start a program, which can hang. Callers then get the previous result. */
    private static final Duration WAIT_MAX = Duration.ofSeconds(2);

    /** File times are coarse, so a file that is younger than this can change again and keep its time. */
    private static final Duration SETTLED = Duration.ofMillis(100);

    /** A change of a file's permissions does not change its stamp. */
    private static final Duration AGE_MAX = Duration.ofMinutes(10);

    /** Finds problems. It never runs in two threads at once. */
    public interface Check {
        /** @param input must be called with each file or directory that the result depends on, before it is read */
        List<Problem> run(Consumer<Path> input);
    }

    private record Result(List<Problem> problems, Map<Path, FileStamp> inputs, Instant at) {
        boolean isCurrent() {
            return Duration.between(at, Instant.now()).abs().compareTo(AGE_MAX) < 0
                    && inputs.entrySet().stream()
                            .allMatch(input -> isSettled(input.getValue())
                                    && FileStamp.of(input.getKey()).equals(input.getValue()));
        }

        private boolean isSettled(FileStamp stamp) {
            return stamp.modified() == null
                    || Duration.between(stamp.modified().toInstant(), at).abs().compareTo(SETTLED) > 0;
        }
    }

    private final Check check;
    private volatile Result result = new Result(List.of(), Map.of(), Instant.EPOCH);
    private CompletableFuture<Void> running = CompletableFuture.completedFuture(null);

    public FileCheck(Check check) {
        this.check = check;
    }

    /** Returns the problems of the files as they are now. */
    public List<Problem> problems() {
        if (!result.isCurrent()) {
            start().copy()
                    .completeOnTimeout(null, WAIT_MAX.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }
        return result.problems();
    }

    private synchronized CompletableFuture<Void> start() {
        if (running.isDone()) {
            running = CompletableFuture.runAsync(this::run, Thread.ofVirtual().name("file-check")::start);
        }
        return running;
    }

    private void run() {
        Instant at = Instant.now();
        Map<Path, FileStamp> inputs = new HashMap<>();
        List<Problem> problems = check.run(file -> inputs.computeIfAbsent(file, FileStamp::of));
        result = new Result(problems, inputs, at);
    }
}
