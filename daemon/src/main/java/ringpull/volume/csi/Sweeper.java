package ringpull.volume.csi;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Tasks;

/** Releases ended volumes and syncs new ones on a thread of its own, so that a daemon or a disk that hangs delays no Pod. Thread-safe. */
final class Sweeper implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Sweeper.class);

    private final CsiVolumes volumes;
    private final Duration waitMax;
    private final ExecutorService thread = Executors.newSingleThreadExecutor(
            Thread.ofPlatform().daemon().name("sweep").factory());

    /** A sweep that has not begun. Guarded by the monitor. */
    private @Nullable Future<Boolean> queued;

    Sweeper(CsiVolumes volumes, Duration waitMax) {
        this.waitMax = waitMax;
        this.volumes = volumes;
    }

    synchronized void request() {
        if (queued == null && !thread.isShutdown()) {
            queued = thread.submit(this::sweep);
        }
    }

    /** Waits briefly for the sweep, so that its space is usually free for the next volume. */
    void requestAndWait() throws InterruptedException {
        Future<Boolean> sweep;
        synchronized (this) {
            request();
            sweep = queued;
        }
        if (sweep != null) {
            var _ = Tasks.tryWithin(waitMax, sweep);
        }
    }

    private boolean sweep() {
        synchronized (this) {
            queued = null;
        }
        try {
            volumes.sweep();
            return true;
        } catch (IOException | RuntimeException e) {
            log.info("cannot release ended volumes or sync new ones yet: {}", e.getMessage());
            return false;
        }
    }

    @Override
    public synchronized void close() {
        thread.shutdownNow();
    }
}
