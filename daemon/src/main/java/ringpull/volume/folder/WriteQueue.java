package ringpull.volume.folder;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;
import ringpull.volume.list.ArtifactLayer;

/**
 * Writes files on several threads. Results are reported in order. Used by one thread.
 *
 * <p>Small files are written in groups. A thread first fills all files of its group, and then syncs and names them
 * together. The disk thus gets many writes at once, and a journal commits once for the group.
 */
final class WriteQueue<T> implements AutoCloseable {
    /** A file up to this size is kept in memory while it waits. */
    static final int FILE_BYTES_MAX = 256 << 10;

    static final int THREADS = 8;

    /** Each file has two descriptors until it is named, and a process may be limited to 1,024. */
    static final int GROUP_FILES_MAX = 48;

    private static final int GROUPS_MAX = 2 * THREADS;
    private static final int WAITING_MAX = 1_024;

    private final ExecutorService threads = Pools.platform("write", THREADS);

    private final Deque<Future<List<T>>> waiting = new ArrayDeque<>();
    private final List<Future<List<T>>> large = new ArrayList<>();
    private final Semaphore groups = new Semaphore(GROUPS_MAX);
    private final List<Write<T>> group = new ArrayList<>();
    private final int groupFiles;
    private final Consumer<T> results;

    /** The first half of a write, which fills the file. */
    interface Write<T> {
        Filled<T> fill() throws InterruptedException;
    }

    /** The second half, which follows when the file has its name. */
    interface Filled<T> {
        T finish();

        /** Empty if no file waits for its name. */
        default Optional<PendingFile> file() {
            return Optional.empty();
        }
    }

    /** @param groupFiles a small file may wait until this many are there */
    WriteQueue(int groupFiles, Consumer<T> results) {
        this.groupFiles = groupFiles;
        this.results = results;
    }

    static boolean isSmall(ArtifactLayer layer) {
        return layer.part().sizeBytes() <= FILE_BYTES_MAX;
    }

    void addSmall(Write<T> write) throws InterruptedException {
        group.add(write);
        if (group.size() >= groupFiles) {
            startGroup();
        }
    }

    /** A large file stays pinned in the store while it waits, so few of them do. */
    void addLarge(Write<T> write) throws InterruptedException {
        startGroup();
        waiting.add(threads.submit(() -> run(List.of(write))));
        large.add(waiting.getLast());
        reportEnded();
    }

    /** Reports a result that needs no write, in its turn. */
    void report(T result) throws InterruptedException {
        if (!group.isEmpty()) {
            addSmall(() -> () -> result);
        } else {
            waiting.add(CompletableFuture.completedFuture(List.of(result)));
            reportEnded();
        }
    }

    /** Starts the small files that wait for others. */
    void startGroup() throws InterruptedException {
        if (group.isEmpty()) {
            return;
        }
        List<Write<T>> writes = List.copyOf(group);
        group.clear();
        groups.acquire();
        waiting.add(threads.submit(() -> {
            try {
                return run(writes);
            } finally {
                groups.release();
            }
        }));
        reportEnded();
    }

    /** Runs a group of writes on this thread. */
    static <T> List<T> run(List<Write<T>> writes) throws InterruptedException {
        List<Filled<T>> filled = new ArrayList<>();
        List<PendingFile> files = new ArrayList<>();
        try {
            for (Write<T> write : writes) {
                filled.add(write.fill());
                filled.getLast().file().ifPresent(files::add);
            }
            PendingFile.nameAll(files);
            return filled.stream().map(Filled::finish).toList();
        } finally {
            files.forEach(PendingFile::close);
        }
    }

    private void reportEnded() throws InterruptedException {
        while (!waiting.isEmpty()
                && (waiting.getFirst().isDone() || waiting.size() > WAITING_MAX || largeFiles() > THREADS)) {
            reportFirst();
        }
    }

    /** The number of large files that are not written yet. */
    int largeFiles() {
        large.removeIf(Future::isDone);
        return large.size();
    }

    /** Waits for all writes. */
    void flush() throws InterruptedException {
        startGroup();
        while (!waiting.isEmpty()) {
            reportFirst();
        }
    }

    private void reportFirst() throws InterruptedException {
        Tasks.result(waiting.removeFirst(), e -> new IllegalStateException("internal error while writing a file", e))
                .forEach(results);
    }

    @Override
    public void close() {
        threads.shutdownNow(); // only a failure leaves writes behind
        threads.close();
    }
}
