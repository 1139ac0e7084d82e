package ringpull.volume.folder;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import ringpull.core.limits.Tasks;

/** Writes small files on several threads, because each mostly waits for its sync. Results are reported in order. Used by one thread. */
final class WriteQueue implements AutoCloseable {
    /** A file up to this size is kept in memory while it waits. */
    static final int FILE_BYTES_MAX = 256 << 10;

    private static final int THREADS = 8;
    private static final int WAITING_MAX = 128;

    private final ExecutorService threads = Executors.newFixedThreadPool(
            THREADS, Thread.ofPlatform().daemon().name("write-", 0).factory());
    private final List<Future<LayerWriter.Written>> waiting = new ArrayList<>();
    private final Consumer<LayerWriter.Written> results;

    WriteQueue(Consumer<LayerWriter.Written> results) {
        this.results = results;
    }

    void add(Callable<LayerWriter.Written> write) throws InterruptedException {
        waiting.add(threads.submit(write));
        if (waiting.size() == WAITING_MAX) {
            await(waiting.subList(0, WAITING_MAX / 2));
        }
    }

    /** Waits for all writes. */
    void flush() throws InterruptedException {
        await(waiting);
    }

    private void await(List<Future<LayerWriter.Written>> writes) throws InterruptedException {
        Tasks.results(writes, e -> new IllegalStateException("internal error while writing a file", e))
                .forEach(results);
        writes.clear();
    }

    @Override
    public void close() {
        threads.close();
    }
}
