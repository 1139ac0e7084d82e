package ringpull.api.page;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A value that is costly to read. Visitors share it, and the longer it took to read, the longer it is kept.
 * It is dropped when it expires, and so takes no memory while nobody looks. Thread-safe.
 */
final class Cached<T> {
    private static final int KEPT_PER_READ = 19;

    interface Reader<T> {
        T read() throws IOException, InterruptedException;
    }

    private final Reader<T> reader;
    private final Duration keptMin;
    private volatile @Nullable T value;

    Cached(Duration keptMin, Reader<T> reader) {
        this.keptMin = keptMin;
        this.reader = reader;
    }

    synchronized T get() throws IOException, InterruptedException {
        T kept = value;
        if (kept == null) {
            long start = System.nanoTime();
            kept = reader.read();
            value = kept;
            long keptNanos = Math.max(keptMin.toNanos(), KEPT_PER_READ * (System.nanoTime() - start));
            CompletableFuture.delayedExecutor(
                            Math.min(keptNanos, TimeUnit.MINUTES.toNanos(1)), TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(() -> value = null);
        }
        return kept;
    }
}
