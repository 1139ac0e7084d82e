package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Figures of processes and of runs. */
final class Measure {
    private static final double TICKS_PER_SECOND = 100;

    /** A spread from which on a run is called noisy. */
    static final double NOISE = 0.2;

    /** Above this share of busy CPU time, the CPUs limit a scenario and not its links. */
    static final double BUSY_MAX = 0.8;

    private Measure() {}

    static double median(double... values) {
        double[] sorted = values.clone();
        Arrays.sort(sorted);
        int middle = sorted.length / 2;
        return sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
    }

    static double median(List<Double> values) {
        return median(values.stream().mapToDouble(Double::doubleValue).toArray());
    }

    static <T> double median(List<T> rounds, ToDoubleFunction<T> figure) {
        return median(rounds.stream().mapToDouble(figure).toArray());
    }

    /** Largest distance from the median, as a share of it. */
    static double spread(List<Double> values) {
        double median = median(values);
        return values.stream()
                .mapToDouble(v -> Math.abs(v - median) / median)
                .max()
                .orElse(0);
    }

    /** User and system seconds of a process so far. */
    static double cpuSeconds(long pid) throws IOException {
        return seconds(pid, 11);
    }

    /** The same of all programs that this process has waited for. */
    static double cpuSecondsOfChildren() throws IOException {
        return seconds(ProcessHandle.current().pid(), 13);
    }

    private static double seconds(long pid, int userField) throws IOException {
        String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[userField]) + Long.parseLong(fields[userField + 1])) / TICKS_PER_SECOND;
    }

    /** A line of a process's status in KiB, {@code VmRSS} or {@code VmHWM}, as MiB. */
    static double mib(long pid, String key) throws IOException {
        return figure(Path.of("/proc/" + pid + "/status"), key) / 1024.0;
    }

    /** How often the threads that a process has now went to sleep. */
    static long wakeUps(long pid) throws IOException {
        long sum = 0;
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
            for (Path thread : threads.toList()) {
                sum += figure(thread.resolve("status"), "voluntary_ctxt_switches");
            }
        }
        return sum;
    }

    /** The bytes that a process has read from disks so far. Reads from the page cache do not count. */
    static long diskReadBytes(long pid) throws IOException {
        return figure(Path.of("/proc/" + pid + "/io"), "read_bytes");
    }

    private static long figure(Path file, String key) throws IOException {
        return Files.readAllLines(file).stream()
                .filter(line -> line.startsWith(key + ":"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("[^0-9]", "")))
                .findFirst()
                .orElse(0);
    }

    /** Descriptors that a process has open. */
    static long descriptors(long pid) throws IOException {
        try (Stream<Path> open = Files.list(Path.of("/proc/" + pid + "/fd"))) {
            return open.count();
        }
    }

    /** Busy and all ticks of all CPUs so far. */
    static long[] cpuTicks() throws IOException {
        String[] words =
                Files.readAllLines(Path.of("/proc/stat")).getFirst().trim().split("\\s+");
        long all = 0;
        for (int i = 1; i <= 8; i++) {
            all += Long.parseLong(words[i]);
        }
        long idle = Long.parseLong(words[4]) + Long.parseLong(words[5]);
        return new long[] {all - idle, all};
    }

    static double busyShare(long[] before, long[] after) {
        return (double) (after[0] - before[0]) / Math.max(1, after[1] - before[1]);
    }

    static String stealTicks() throws IOException {
        return Files.readAllLines(Path.of("/proc/stat")).getFirst().trim().split("\\s+")[8];
    }
}
