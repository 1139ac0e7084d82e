package ringpull.cli.pull;

import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** The progress of many files: a line every few seconds, in place of one for each. Not thread-safe. */
final class FileCount {
    private static final long LINE_EVERY_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final int total;
    private final String noun;
    private final LongSupplier nanoTime;
    private int done;
    private long lineAt;

    /** @param total 0 if it is unknown */
    FileCount(int total, String noun, LongSupplier nanoTime) {
        this.total = total;
        this.noun = noun;
        this.nanoTime = nanoTime;
        lineAt = nanoTime.getAsLong();
    }

    /** Counts one, and returns a line if it is time for one. */
    Optional<String> add() {
        done++;
        long now = nanoTime.getAsLong();
        if (now - lineAt < LINE_EVERY_NANOS) {
            return Optional.empty();
        }
        lineAt = now;
        return Optional.of(done + (total == 0 ? "" : " of " + total) + " " + noun + " done");
    }
}
