package ringpull.origin.share;

import com.google.common.collect.MapMaker;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;

/** One {@code [[share]]}: the threads that call its file system, and whether it answers them. Thread-safe. */
final class Share {
    static final int THREADS_PER_USER = 64;

    /** A descriptor is closed by a queued call, so this also limits those that cancelled pulls leave open. */
    static final int QUEUED_PER_USER_MAX = 16_384;

    private static final ThreadFactory THREADS =
            Thread.ofPlatform().daemon().name("share-", 0).factory();

    final Path root;
    final Timeouts timeouts;
    final PendingCalls calls;

    /** Open files and running threads keep a pool alive. */
    private final Map<Integer, ThreadPoolExecutor> pools =
            new MapMaker().weakValues().makeMap();

    private final AtomicBoolean isProbing = new AtomicBoolean();
    private volatile Path realRoot;

    Share(Path root, Timeouts timeouts) {
        this.root = root;
        this.realRoot = root;
        this.timeouts = timeouts;
        this.calls = new PendingCalls(timeouts.clock());
    }

    /** The threads for one user's files. A file that hangs, for example on tape, therefore delays no other user. */
    Executor threads(int uid) throws IOException {
        ThreadPoolExecutor threads = pools.computeIfAbsent(uid, _ -> {
            ThreadPoolExecutor pool = new ThreadPoolExecutor(
                    THREADS_PER_USER, THREADS_PER_USER, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), THREADS);
            pool.allowCoreThreadTimeOut(true);
            return pool;
        });
        if (threads.getQueue().size() >= QUEUED_PER_USER_MAX) {
            throw new IOException("too many of your earlier pulls wait for " + root + ": try again when it answers");
        }
        return threads;
    }

    /** Checks the path and asks the server, in the background. A command that hangs in its listing passes no file. */
    void probe() {
        if (isProbing.compareAndSet(false, true)) {
            THREADS.newThread(this::probeNow).start();
        }
    }

    private void probeNow() {
        Runnable returned = calls.begin();
        try {
            realRoot = root.toRealPath();
            try (Descriptor folder = Descriptor.openFolder(root)) {
                var _ = FileStatus.of(folder);
            }
        } catch (IOException e) {
            // The daemon needs no right to the folder, and its sandbox may hide it.
        } finally {
            returned.run();
            isProbing.set(false);
        }
    }

    Optional<Problem> pathProblem() {
        Path real = realRoot;
        return real.equals(root)
                ? Optional.empty()
                : Optional.of(new Problem(
                        ProblemType.SHARE_PATH,
                        root.toString(),
                        "files of the share " + root
                                + " cannot be pulled (its path has a symbolic link): set [[share]] path to " + real
                                + ", and restart. Users can still name the link"));
    }

    Optional<Problem> stall() {
        return calls.oldestNanos() < timeouts.nanos(Wait.SHARE_STALL)
                ? Optional.empty()
                : Optional.of(new Problem(
                        ProblemType.SHARE_STALLED,
                        root.toString(),
                        "the share " + root
                                + " does not answer (pulls from it wait): check its server, and its mount on"
                                + " this node"));
    }
}
