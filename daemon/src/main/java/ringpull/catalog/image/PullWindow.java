package ringpull.catalog.image;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ContentPart;

/** Runs the downloads of a list in its order, and limits the bytes in flight: a few large blobs, or many small ones. Thread-safe. */
final class PullWindow {
    private static final int BYTES_MAX = 64 << 20;

    /** This many blobs run at once, whatever their size. One thread hashes each blob that has no ladder, so more cores allow more. */
    private static final int BLOBS_MIN = Math.max(Pools.FILES_AT_ONCE, Pools.workers() / 2);

    private static final int BLOBS_MAX = Math.max(64, BLOBS_MIN);

    /** The downloads beyond {@link #BLOBS_MIN} of all lists together, so that the mirror's clients find free slots. */
    private final Semaphore extra = new Semaphore(ClientShare.DOWNLOADS_MAX / 4);

    interface Download {
        PartProgress run(ContentPart part) throws InterruptedException;
    }

    /** Returns how each download ended. If the caller is interrupted, so are the downloads. */
    List<PartProgress> run(Collection<ContentPart> parts, Download download) throws InterruptedException {
        int threads = BLOBS_MIN;
        while (threads < Math.min(BLOBS_MAX, parts.size()) && extra.tryAcquire()) {
            threads++;
        }
        Semaphore freeBytes = new Semaphore(BYTES_MAX);
        List<Future<PartProgress>> ends = new ArrayList<>();
        try (ExecutorService pool = Executors.newFixedThreadPool(
                threads, Thread.ofVirtual().name("pull-", 0).factory())) {
            try {
                for (ContentPart part : parts) {
                    int bytes = Math.clamp(part.sizeBytes(), BYTES_MAX / BLOBS_MAX, BYTES_MAX / BLOBS_MIN);
                    freeBytes.acquire(bytes);
                    ends.add(pool.submit(() -> {
                        try {
                            return download.run(part);
                        } finally {
                            freeBytes.release(bytes);
                        }
                    }));
                }
                return Tasks.results(ends, e -> new IllegalStateException("internal error during a pull", e));
            } finally {
                pool.shutdownNow();
            }
        } finally {
            extra.release(threads - BLOBS_MIN);
        }
    }
}
