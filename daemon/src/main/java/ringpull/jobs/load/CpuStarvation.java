package ringpull.jobs.load;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;

/**
 * Reports that this process gets almost no CPU time for its transfers, as with a small CPU request beside busy jobs. It uses the
 * scheduler's statistics of each thread, which do not depend on the version of cgroups. Thread-safe.
 */
public final class CpuStarvation {
    private static final Duration SAMPLE_INTERVAL_MIN = Duration.ofSeconds(1);

    /** The time with transfers that one measurement covers. */
    private static final Duration WINDOW = Duration.ofSeconds(10);

    /** The problem outlasts the transfers, so that an operator can find out why they were slow. */
    private static final Duration KEPT = Duration.ofMinutes(10);

    private static final double STARVED_CORES_MAX = 0.1;

    /** The mean number of threads that wait for a core. With fewer, the transfers mostly wait for something else. */
    private static final double WAITING_THREADS_MIN = 0.75;

    /** With more runnable threads of other programs, the host is slow at any weight. {@link Throttle} reports that as pressure. */
    private static final double OTHERS_PER_CORE_MAX = 3;

    private final Path proc;
    private final BooleanSupplier hasTransfers;
    private final LongSupplier nanoTime;

    private Optional<Sample> previous = Optional.empty();
    private Window window = new Window();
    private List<Problem> problems = List.of();
    private long measuredAt;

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

    public CpuStarvation(Path proc, BooleanSupplier hasTransfers, LongSupplier nanoTime) {
        this.proc = proc;
        this.hasTransfers = hasTransfers;
        this.nanoTime = nanoTime;
    }

    /** Also takes the samples, because the list of problems calls it every few seconds. */
    public synchronized List<Problem> problems() {
        long now = nanoTime.getAsLong();
        if (previous.isEmpty() || now - previous.get().at >= SAMPLE_INTERVAL_MIN.toNanos()) {
            Optional<Sample> current = hasTransfers.getAsBoolean() ? sample(now) : Optional.empty();
            previous.ifPresent(from -> current.ifPresent(to -> measure(from, to)));
            previous = current;
        }
        return now - measuredAt < KEPT.toNanos() ? problems : List.of();
    }

    private void measure(Sample from, Sample to) {
        window.add(from, to);
        if (window.elapsed < WINDOW.toNanos()) {
            return;
        }
        double cores = window.ran / window.elapsed;
        double waiting = window.waited / window.elapsed;
        double others = window.hostRunnable / window.elapsed - waiting;
        window = new Window();
        if (cores >= STARVED_CORES_MAX) {
            problems = List.of();
        } else if (waiting >= WAITING_THREADS_MIN && others <= OTHERS_PER_CORE_MAX * to.hostCores) {
            measuredAt = to.at;
            String text = String.format(
                    Locale.ROOT,
                    "the daemon is starved of CPU (it got %.1f %% of a core during recent transfers): %s",
                    100 * cores,
                    Remedy.RAISE_CPU);
            problems = List.of(new Problem(ProblemType.CPU_STARVED, text));
        }
    }

    /** Empty if the kernel does not provide the figures. */
    private Optional<Sample> sample(long now) {
        try (DirectoryStream<Path> tasks = Files.newDirectoryStream(proc.resolve("self/task"))) {
            Map<Path, Times> threads = new HashMap<>();
            tasks.forEach(task -> times(task).ifPresent(times -> threads.put(task, times)));
            String runnable = Files.readString(proc.resolve("loadavg")).split("[ /]", -1)[3];
            // The JVM counts only the cores that a CPU limit allows.
            long cores = Files.readAllLines(proc.resolve("stat")).stream()
                    .filter(line -> line.startsWith("cpu") && !line.startsWith("cpu "))
                    .count();
            return Optional.of(new Sample(now, threads, Long.parseLong(runnable), cores));
        } catch (IOException e) {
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
