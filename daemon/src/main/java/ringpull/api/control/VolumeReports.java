package ringpull.api.control;

import com.google.common.collect.Streams;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.v1.VolumeReport;

/** The last report of the CSI driver, for the problem list, the metrics and the status page. Never blocks. Thread-safe. */
public final class VolumeReports {
    static final Duration SILENCE_MAX = Duration.ofMinutes(1);

    private final LongSupplier nanoTime;
    private volatile Optional<Received> last = Optional.empty();

    private record Received(VolumeReport report, long atNanos) {}

    VolumeReports(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    void accept(VolumeReport report) {
        last = Optional.of(new Received(report, nanoTime.getAsLong()));
    }

    private boolean isSilent() {
        return last.filter(received -> nanoTime.getAsLong() - received.atNanos > SILENCE_MAX.toNanos())
                .isPresent();
    }

    /** Has no values if no driver is running. */
    public VolumeReport current() {
        return last.isEmpty() || isSilent()
                ? VolumeReport.getDefaultInstance()
                : last.get().report();
    }

    public List<Problem> problems() {
        return isSilent()
                ? List.of(new Problem(
                        ProblemType.CSI_SILENT,
                        "the CSI driver has stopped reporting, so Pods with volumes can neither start nor end:"
                                + " see the log of the container csi. If the driver was removed on purpose,"
                                + " restart this daemon"))
                : problemsOf(current());
    }

    private static List<Problem> problemsOf(VolumeReport report) {
        return Streams.zip(report.getProblemIdsList().stream(), report.getProblemsList().stream(), Problem::reported)
                .toList();
    }
}
