package ringpull.host.os;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the resources that this host is short of. {@link Pressure} alone cannot tell, because it also counts the waits of a job that
 * has reached its own {@code cpu.max}, {@code memory.max} or {@code io.max}. So the resource must also be nearly used up. The
 * thresholds are estimates, not measured values. Thread-safe.
 */
public final class Shortages {
    private static final String CPU = "cpu";
    private static final double BUSY_SHARE_MIN = 0.8;

    /** The mean number of requests in flight. One reader keeps even the fastest disk busy all the time, but builds no queue. */
    private static final double DISK_QUEUE_MIN = 4;

    private static final double MEMORY_WAITING_MIN = 0.1;
    private static final double MEMORY_AVAILABLE_MAX = 0.1;

    /** The ticks of all cores: user, nice, system, idle, iowait, irq, softirq and steal. */
    private static final Pattern CORES = Pattern.compile("^cpu +(\\d{1,18}(?: \\d{1,18}){7})");

    /** A device's name, and the sum of the milliseconds that its requests were in flight. Loop devices and disks in memory do not match. */
    private static final Pattern DISK =
            Pattern.compile("(?m)^ *\\d+ +\\d+ (?!loop|z?ram)(\\S+)(?: \\d+){10} (\\d{1,18})");

    private static final Pattern UPTIME = Pattern.compile("^(\\d+\\.\\d+) ");
    private static final Pattern MEMORY =
            Pattern.compile("(?s)MemTotal: +(\\d{1,18}) kB.*MemAvailable: +(\\d{1,18}) kB");

    private final Path proc;
    private Counters previous;
    private volatile List<String> latest = List.of();

    /** Totals since the boot. Those that cannot be read are zero or missing. */
    private record Counters(long ticks, long idleTicks, double uptimeMillis, Map<String, Long> diskMillis) {
        boolean hasBusyCoresSince(Counters before) {
            long elapsed = ticks - before.ticks;
            return elapsed > 0 && elapsed - (idleTicks - before.idleTicks) >= BUSY_SHARE_MIN * elapsed;
        }

        boolean hasBusyDiskSince(Counters before) {
            double elapsed = uptimeMillis - before.uptimeMillis;
            return elapsed > 0
                    && diskMillis.entrySet().stream()
                            .anyMatch(disk ->
                                    disk.getValue() - before.diskMillis.getOrDefault(disk.getKey(), disk.getValue())
                                            >= DISK_QUEUE_MIN * elapsed);
        }
    }

    /** @param proc normally {@code /proc} */
    public Shortages(Path proc) {
        this.proc = proc;
        this.previous = counters(proc);
    }

    /** Returns which of "cpu", "io" and "memory" were short since the last call, which should be about ten seconds ago. */
    public synchronized List<String> sample() {
        Counters now = counters(proc);
        List<String> found = new ArrayList<>();
        if (pressure(CPU).isHigh() && now.hasBusyCoresSince(previous)) {
            found.add(CPU);
        }
        if (pressure("io").isHigh() && now.hasBusyDiskSince(previous)) {
            found.add("io");
        }
        if (pressure("memory").waiting().orElse(0) >= MEMORY_WAITING_MIN && hasLittleMemory()) {
            found.add("memory");
        }
        previous = now;
        latest = List.copyOf(found);
        return latest;
    }

    /** Whether the last {@link #sample} found the host short of CPU. */
    public boolean isShortOfCpu() {
        return latest.contains(CPU);
    }

    private Pressure pressure(String resource) {
        return new Pressure(proc.resolve("pressure", resource));
    }

    private boolean hasLittleMemory() {
        Matcher memory = MEMORY.matcher(read(proc.resolve("meminfo")));
        return memory.find()
                && Long.parseLong(memory.group(2)) < MEMORY_AVAILABLE_MAX * Long.parseLong(memory.group(1));
    }

    private static Counters counters(Path proc) {
        Matcher cores = CORES.matcher(read(proc.resolve("stat")));
        long[] ticks = cores.find()
                ? Arrays.stream(cores.group(1).split(" ", -1))
                        .mapToLong(Long::parseLong)
                        .toArray()
                : new long[8];
        Matcher uptime = UPTIME.matcher(read(proc.resolve("uptime")));
        Map<String, Long> disks = new HashMap<>();
        DISK.matcher(read(proc.resolve("diskstats")))
                .results()
                .forEach(disk -> disks.put(disk.group(1), Long.parseLong(disk.group(2))));
        return new Counters(
                Arrays.stream(ticks).sum(),
                ticks[3] + ticks[4],
                uptime.find() ? 1000 * Double.parseDouble(uptime.group(1)) : 0,
                disks);
    }

    private static String read(Path file) {
        try {
            return Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return "";
        }
    }
}
