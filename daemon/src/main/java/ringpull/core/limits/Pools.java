package ringpull.core.limits;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Sizes the daemon's thread pools. They follow the processors that the daemon may use, up to fixed limits, because each thread
 * keeps a stack and buffers, and a GPU node has far more processors than its network can keep busy.
 *
 * <p>More cores do not lift these computed limits, in Gbit/s:
 *
 * <ul>
 *   <li>SHA-256 in order, on one core: if no node has the blob yet; about 11 with SHA instructions, and 2 to 3 without
 *   <li>writes to one file through the page cache, which ext4 runs one at a time: if a client or another node reads
 *       along; 9 to 19
 *   <li>one connection between nodes, of up to eight to each holder: always; about 10
 *   <li>one connection of a client: to each response; 40 to 80
 *   <li>the 16 threads that receive from other nodes, and the 16 that send: with TLS; about 100 each way
 * </ul>
 */
public final class Pools {
    /** One thread hashes a new file in order, so a fast link needs this many at once. The limits of all kinds of pulls derive from it. */
    public static final int FILES_AT_ONCE = 8;

    /** A small file of a bucket costs round trips, and hardly any bandwidth. */
    public static final int SMALL_FILES_AT_ONCE = 2 * FILES_AT_ONCE;

    private static final int WORKERS_MAX = 32;
    private static final int EVENT_LOOPS_MAX = 16;
    private static final Duration IDLE = Duration.ofSeconds(20);

    /** gRPC carries only small messages. */
    private static final int CONTROL_THREADS_MAX = 4;

    private Pools() {}

    /**
     * Limits the pools that Java, Netty and gRPC size by themselves, unless the operator has set their properties. Must run before
     * the first virtual thread, and before any class of Netty is loaded.
     */
    public static void limitLibraries() {
        libraryLimits(Runtime.getRuntime().availableProcessors())
                .forEach((key, size) -> System.getProperties().putIfAbsent(key, size.toString()));
    }

    static Map<String, Integer> libraryLimits(int processors) {
        int control = Math.min(2 * processors, CONTROL_THREADS_MAX);
        return Map.of(
                "jdk.virtualThreadScheduler.parallelism", Math.min(processors, EVENT_LOOPS_MAX),
                "io.netty.availableProcessors", Math.min(processors, EVENT_LOOPS_MAX / 2), // two buffer pools for each
                "io.netty.eventLoopThreads", control,
                "io.netty.allocator.numDirectArenas", control,
                "io.netty.allocator.numHeapArenas", control);
    }

    /** Returns the size of a pool that hashes, encrypts or copies. */
    public static int workers() {
        return Math.min(Runtime.getRuntime().availableProcessors(), WORKERS_MAX);
    }

    /** Returns the size of a group of event loops for blobs. It has a lower limit, because an idle event loop never ends. */
    public static int eventLoops() {
        return Math.clamp(Runtime.getRuntime().availableProcessors(), 2, EVENT_LOOPS_MAX);
    }

    /**
     * Returns a pool of daemon platform threads with an unbounded queue. The threads end when they are idle.
     *
     * @param name the prefix of the thread names
     */
    public static ExecutorService platform(String name, int threads) {
        return platform(name, threads, IDLE);
    }

    static ExecutorService platform(String name, int threads, Duration idle) {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(
                threads,
                threads,
                idle.toNanos(),
                TimeUnit.NANOSECONDS,
                new LinkedBlockingQueue<>(),
                Thread.ofPlatform().daemon().name(name + "-", 0).factory());
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }
}
