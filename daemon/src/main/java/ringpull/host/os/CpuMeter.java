package ringpull.host.os;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Measures how much CPU time processes get, and how long they wait for it. It uses the scheduler's statistics of each thread, which do
 * not depend on the version of cgroups. Not thread-safe.
 */
public final class CpuMeter {
    public static final String SELF = "self";

    private static final Duration SAMPLE_INTERVAL_MIN = Duration.ofSeconds(1);

    /** With fewer waiting threads, the processes mostly wait for something else. */
    private static final double WAITING_THREADS_MIN = 0.75;

    private final Path proc;
    private final Duration length;
    private Optional<Sample> previous = Optional.empty();
    private Window window = new Window();

    /**
     * The means of one measurement.
     *
     * @param cores the cores that the processes have used
     * @param waiting the number of their threads that waited for a core
     * @param hostRunnable the number of threads on the host that ran or waited
     */
    public record Use(double cores, double waiting, double hostRunnable, long hostCores) {
        public boolean wantsMore() {
            return waiting >= WAITING_THREADS_MIN;
        }
    }

    private record Times(long runNanos, long waitNanos) {}

    private record Sample(long at, Map<Path, Times> threads, long hostRunnable, long hostCores) {}

    /** Sums of nanoseconds. */
    private static final class Window {
        double elapsed;
        double ran;
        double waited;
        double hostRunnable;

        void add(Sample from, Sample to) {
            double nanos = (double) (to.at - from.at);
            elapsed += nanos;
            hostRunnable += nanos * (from.hostRunnable + to.hostRunnable) / 2;
            to.threads.forEach((thread, times) -> {
                Times before = from.threads.getOrDefault(thread, new Times(0, 0));
                ran += Math.max(0, times.runNanos - before.runNanos);
                waited += Math.max(0, times.waitNanos - before.waitNanos);
            });
        }
    }

    /** @param length the time that one measurement covers */
    public CpuMeter(Path proc, Duration length) {
        this.proc = proc;
        this.length = length;
    }

    /**
     * Takes a sample if one is due, and returns the measurement that it completes.
     *
     * @param processes their IDs, or {@link #SELF}. The time without any is not measured
     */
    public Optional<Use> poll(long nowNanos, List<String> processes) {
        Optional<Sample> from = previous;
        if (from.isPresent() && nowNanos - from.get().at < SAMPLE_INTERVAL_MIN.toNanos()) {
            return Optional.empty();
        }
        previous = processes.isEmpty() ? Optional.empty() : sample(nowNanos, processes);
        return previous.flatMap(to -> from.flatMap(first -> measure(first, to)));
    }

    private Optional<Use> measure(Sample from, Sample to) {
        Window sums = window;
        sums.add(from, to);
        if (sums.elapsed < length.toNanos()) {
            return Optional.empty();
        }
        window = new Window();
        return Optional.of(new Use(
                sums.ran / sums.elapsed, sums.waited / sums.elapsed, sums.hostRunnable / sums.elapsed, to.hostCores));
    }

    /** Empty if the kernel does not provide the figures, or a process has ended. */
    private Optional<Sample> sample(long now, List<String> processes) {
        try {
            Map<Path, Times> threads = new HashMap<>();
            for (String process : processes) {
                try (DirectoryStream<Path> tasks = Files.newDirectoryStream(proc.resolve(process, "task"))) {
                    tasks.forEach(task -> times(task).ifPresent(times -> threads.put(task, times)));
                }
            }
            String runnable = Files.readString(proc.resolve("loadavg")).split("[ /]", -1)[3];
            // The JVM counts only the cores that a CPU limit allows.
            long cores = Files.readAllLines(proc.resolve("stat")).stream()
                    .filter(line -> line.startsWith("cpu") && !line.startsWith("cpu "))
                    .count();
            return Optional.of(new Sample(now, threads, Long.parseLong(runnable), cores));
        } catch (IOException | DirectoryIteratorException e) {
            return Optional.empty();
        }
    }

    /** Empty if the thread has ended. */
    private static Optional<Times> times(Path task) {
        try {
            String[] fields = Files.readString(task.resolve("schedstat")).split(" ", -1);
            return Optional.of(new Times(Long.parseLong(fields[0]), Long.parseLong(fields[1])));
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
