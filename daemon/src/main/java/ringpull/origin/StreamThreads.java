package ringpull.origin;

import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;

/**
 * Runs each copy from an origin's stream on a platform thread. While an origin is faster than this node, a copy never blocks.
 * Virtual threads are not preempted, so there it would starve responses to clients, the ring and the watchdog.
 */
public final class StreamThreads {
    /** More than the connections to one registry, so that a stalled registry does not block the others. */
    private static final int THREADS_MAX = 256;

    private static final Semaphore FREE = new Semaphore(THREADS_MAX);
    private static final ThreadFactory THREADS =
            Thread.ofPlatform().daemon().name("origin-stream-", 0).factory();

    private StreamThreads() {}

    /**
     * Runs work that reads this stream, and waits for it. If the caller is interrupted, the stream is closed and the work is
     * interrupted; it has ended when this method throws.
     */
    public static <T> T call(OriginStream stream, Callable<T> work) throws IOException, InterruptedException {
        FREE.acquire();
        try {
            CompletableFuture<T> result = new CompletableFuture<>();
            Thread thread = THREADS.newThread(() -> run(work, result));
            thread.start();
            try {
                return result.get();
            } catch (InterruptedException e) {
                stream.close();
                thread.interrupt();
                result.exceptionally(_ -> null).join();
                throw e;
            }
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case IOException io -> throw io;
                case InterruptedException interrupted -> throw interrupted;
                case RuntimeException defect -> throw defect;
                case null, default -> throw new IOException(e.getCause());
            }
        } finally {
            FREE.release();
        }
    }

    private static <T> void run(Callable<T> work, CompletableFuture<T> result) {
        try {
            result.complete(work.call());
        } catch (Throwable e) {
            result.completeExceptionally(e);
        }
    }
}
