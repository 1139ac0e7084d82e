package ringpull.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Samples how many threads of each pool of a process have work at the same time. A thread that waits for a CPU or for the disk
 * has work, so two cores can show a width of 32. Serial work that rotates over a pool has a width of one.
 */
final class PoolWidths {
    private static final long SAMPLE_MILLIS = 10;
    private static final int SAMPLES_PER_LISTING = 10;

    /** A pool's width is what it reaches in the busiest tenth of the samples in which it has work. */
    private static final double QUANTILE = 0.9;

    private final long pid;
    private final FutureTask<Map<String, Integer>> widths = new FutureTask<>(this::sample);
    private volatile boolean stopped;

    private PoolWidths(long pid) {
        this.pid = pid;
    }

    static PoolWidths start(long pid) {
        PoolWidths sampler = new PoolWidths(pid);
        Thread.ofPlatform().daemon().start(sampler.widths);
        return sampler;
    }

    /** Returns the width of each pool that had work. */
    Map<String, Integer> stop() throws IOException, InterruptedException {
        stopped = true;
        try {
            return widths.get();
        } catch (ExecutionException e) {
            throw new IOException("cannot sample the threads of process " + pid, e.getCause());
        }
    }

    private Map<String, Integer> sample() throws InterruptedException {
        Map<String, List<Integer>> counts = new HashMap<>();
        while (!stopped) {
            List<ThreadTimes.Task> threads = threads();
            for (int i = 0; i < SAMPLES_PER_LISTING; i++) {
                Map<String, Integer> working = new HashMap<>();
                threads.stream()
                        .filter(task -> hasWork(task.directory()))
                        .forEach(task -> working.merge(task.pool(), 1, Integer::sum));
                working.forEach((pool, count) ->
                        counts.computeIfAbsent(pool, _ -> new ArrayList<>()).add(count));
                Thread.sleep(SAMPLE_MILLIS);
            }
        }
        Map<String, Integer> result = new HashMap<>();
        // A thread that has passed its work on still waits for a CPU before it sleeps, so one is not counted.
        counts.forEach((pool, seen) -> result.put(
                pool, Math.max(1, seen.stream().sorted().toList().get((int) ((seen.size() - 1) * QUANTILE)) - 1)));
        return result;
    }

    private List<ThreadTimes.Task> threads() {
        try {
            return ThreadTimes.of(pid).threads();
        } catch (IOException | UncheckedIOException e) {
            return List.of(); // the process has ended
        }
    }

    private static boolean hasWork(Path thread) {
        try {
            String stat = Files.readString(thread.resolve("stat"));
            char state = stat.charAt(stat.lastIndexOf(')') + 2);
            return state == 'R' || state == 'D';
        } catch (IOException e) {
            return false; // the thread has ended
        }
    }
}
