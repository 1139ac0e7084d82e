package ringpull.bench;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import ringpull.e2e.Soak;
import ringpull.e2e.SoakTally;

/**
 * Pulls through real daemons for a given time while faults are injected. Reports wrong bytes, failed pulls and leaks.
 *
 * <p>The daemons use certificates and small stores. In each round, clients pull images while up to three faults are
 * injected: a daemon is killed, stopped or paused, its disk fills up, a stored file is corrupted, the registry is slow,
 * overloaded or down, or a node that sends false data joins. While the registry is healthy, an operator also runs
 * {@code rm --everywhere}, {@code pin}, {@code reload}, {@code pause} or {@code drain}. The seed determines the faults,
 * and every received byte is checked. A pull fails if a healthy daemon refuses it although the registry or another node
 * could have served it, or if it takes four minutes. Memory and file descriptors are sampled from the one daemon that
 * is never stopped, after a quarter of the run and at its end. Each failure is printed with its round. {@code --logs
 * DIR} keeps the daemons' logs.
 */
final class SoakBench {
    private static final long MINUTES = 20;
    private static final long NODES = 4;

    /** Memory and descriptors are first measured after this share of the time, when the daemon has warmed up. */
    private static final double WARM_SHARE = 0.25;

    private static final Duration SETTLE = Duration.ofSeconds(10);
    private static final Duration IDLE = Duration.ofSeconds(10);

    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);

    private final Run run;

    SoakBench(Run run) {
        this.run = run;
    }

    private record Usage(double mib, long descriptors) {
        static Usage of(long pid) throws IOException {
            return new Usage(Measure.mib(pid, "VmRSS"), Measure.descriptors(pid));
        }
    }

    String measure() throws IOException, InterruptedException {
        Duration time = Duration.ofMinutes(run.number("--minutes", MINUTES));
        int nodes = Math.toIntExact(run.number("--nodes", NODES));
        try (Soak soak = Soak.start(run.directory(), run.number("--seed", 1), nodes, SoakBench::log)) {
            long start = System.nanoTime();
            long pid = soak.survivor().pid();
            while (System.nanoTime() - start < time.toNanos() * WARM_SHARE) {
                soak.round();
            }
            Usage before = Usage.of(pid);
            while (System.nanoTime() - start < time.toNanos()) {
                soak.round();
            }
            TimeUnit.NANOSECONDS.sleep(SETTLE.toNanos());
            double busy = Measure.cpuSeconds(pid);
            TimeUnit.NANOSECONDS.sleep(IDLE.toNanos());
            double idle = (Measure.cpuSeconds(pid) - busy) / IDLE.toSeconds() * 100;
            return report(soak.tally(), before, Usage.of(pid), idle);
        } finally {
            keepLogs();
        }
    }

    /** Prints the time too, for comparison with the daemons' logs. */
    private static void log(String line) {
        System.out.println(TIME.format(LocalTime.now(ZoneId.systemDefault())) + " " + line);
    }

    /** Copies the daemons' logs to {@code --logs}, because their directories are deleted after the run. */
    private void keepLogs() throws IOException {
        if (!run.has("--logs")) {
            return;
        }
        Path to = Files.createDirectories(Path.of(run.text("--logs", "")));
        try (DirectoryStream<Path> nodes = Files.newDirectoryStream(run.directory(), "n*")) {
            for (Path node : nodes) {
                Files.copy(
                        node.resolve("daemon.log"),
                        to.resolve(node.getFileName() + ".log"),
                        StandardCopyOption.REPLACE_EXISTING);
            }
        }
    }

    private static String report(SoakTally tally, Usage before, Usage after, double idle) {
        tally.complaints().forEach(System.out::println);
        Bench.print(
                "%d pulls, %d failed, %d wrong bytes, %d kills; %d times a client was sent upstream since nothing came"
                        + " in time",
                tally.pulls(), tally.failedPulls(), tally.wrongBytes(), tally.kills(), tally.late());
        Bench.print(
                "one daemon            %.0f MiB, later %.0f; %d descriptors, later %d; idle %.1f %% of a core",
                before.mib, after.mib, before.descriptors, after.descriptors, idle);
        return Bench.format(
                "{\"pulls\":%d,\"failed_pulls\":%d,\"wrong_bytes\":%d,\"kills\":%d,\"rss_start_mib\":%.1f,\"rss_end_mib\":%.1f,"
                    + "\"fds_start\":%d,\"fds_end\":%d,\"idle_cpu_pct\":%.1f}",
                tally.pulls(),
                tally.failedPulls(),
                tally.wrongBytes(),
                tally.kills(),
                before.mib,
                after.mib,
                before.descriptors,
                after.descriptors,
                idle);
    }
}
