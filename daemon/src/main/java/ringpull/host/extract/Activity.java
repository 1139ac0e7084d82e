package ringpull.host.extract;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Distinguishes a slow extractor from one that hangs, by the kernel's view of its threads. A slow one runs, or waits for a CPU or a disk.
 * One that hangs is stopped, sleeps in all threads, or computes without a result. Thread-safe.
 */
final class Activity {
    /** 20 s of CPU time. The extractor normally replies after a few milliseconds of it. */
    private static final long SILENT_TICKS_MAX = 2_000;

    // Indexes of the fields that follow the name in a thread's stat file.
    private static final int STATE = 0;
    private static final int USER_TICKS = 11;

    private final Path threads;
    private long lastReplies;
    private long lastTicks;
    private long silentTicks;

    Activity(long pid) {
        threads = Path.of("/proc/" + pid + "/task");
    }

    /**
     * Whether the process has worked since the last call, or is trying to.
     *
     * @param replies the number of replies that it has sent
     */
    synchronized boolean isWorking(long replies) {
        if (replies != lastReplies) {
            lastReplies = replies;
            lastTicks = Long.MAX_VALUE;
            silentTicks = 0;
            return true;
        }
        List<String[]> workers = workers();
        long ticks = workers.stream()
                .mapToLong(fields -> Long.parseLong(fields[USER_TICKS]))
                .sum();
        long usedTicks = Math.max(0, ticks - lastTicks);
        lastTicks = ticks;
        silentTicks += usedTicks;
        return silentTicks < SILENT_TICKS_MAX
                && (usedTicks > 0 || workers.stream().anyMatch(fields -> "RD".contains(fields[STATE])));
    }

    private List<String[]> workers() {
        try (Stream<Path> all = Files.list(threads)) {
            return all.flatMap(Activity::worker).toList();
        } catch (IOException | UncheckedIOException e) {
            return List.of(); // the process has ended
        }
    }

    /**
     * Omits the JVM's periodic threads, which also run during a deadlock. "VM Thread" collects garbage. All workers are named "java",
     * because a confined thread cannot rename itself.
     */
    private static Stream<String[]> worker(Path thread) {
        try {
            String[] parts = Files.readString(thread.resolve("stat")).split(" \\((java|VM Thread)\\) ", 2);
            return parts.length < 2 ? Stream.empty() : Stream.<String[]>of(parts[1].split(" ", -1));
        } catch (IOException e) {
            return Stream.empty(); // the thread has ended
        }
    }
}
