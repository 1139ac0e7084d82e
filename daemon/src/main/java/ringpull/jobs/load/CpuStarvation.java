package ringpull.jobs.load;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;
import ringpull.host.os.CpuMeter;

/** Reports that this process gets almost no CPU time for its transfers, as with a small CPU request beside busy jobs. Thread-safe. */
public final class CpuStarvation {
    /** The time with transfers that one measurement covers. */
    private static final Duration WINDOW = Duration.ofSeconds(10);

    /** The problem outlasts the transfers, so that an operator can find out why they were slow. */
    private static final Duration KEPT = Duration.ofMinutes(10);

    private static final double STARVED_CORES_MAX = 0.1;

    /** With more runnable threads of other programs, the host is slow at any weight. {@link Throttle} reports that as pressure. */
    private static final double OTHERS_PER_CORE_MAX = 3;

    private final CpuMeter meter;
    private final BooleanSupplier hasTransfers;
    private final LongSupplier nanoTime;

    private List<Problem> problems = List.of();
    private long measuredAt;

    public CpuStarvation(Path proc, BooleanSupplier hasTransfers, LongSupplier nanoTime) {
        this.meter = new CpuMeter(proc, WINDOW);
        this.hasTransfers = hasTransfers;
        this.nanoTime = nanoTime;
    }

    /** Also takes the samples, because the list of problems calls it every few seconds. */
    public synchronized List<Problem> problems() {
        long now = nanoTime.getAsLong();
        meter.poll(now, hasTransfers.getAsBoolean() ? List.of(CpuMeter.SELF) : List.of())
                .ifPresent(use -> judge(use, now));
        return now - measuredAt < KEPT.toNanos() ? problems : List.of();
    }

    private void judge(CpuMeter.Use use, long now) {
        if (use.cores() >= STARVED_CORES_MAX) {
            problems = List.of();
        } else if (use.wantsMore() && use.hostRunnable() - use.waiting() <= OTHERS_PER_CORE_MAX * use.hostCores()) {
            measuredAt = now;
            String text = String.format(
                    Locale.ROOT,
                    "the daemon is starved of CPU (it got %.1f %% of a core during recent transfers): %s",
                    100 * use.cores(),
                    Remedy.RAISE_CPU);
            problems = List.of(new Problem(ProblemType.CPU_STARVED, text));
        }
    }
}
