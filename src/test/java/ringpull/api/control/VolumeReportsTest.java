package ringpull.api.control;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.v1.VolumeReport;

class VolumeReportsTest {
    private final AtomicLong nanos = new AtomicLong();
    private final VolumeReports reports = new VolumeReports(nanos::get);

    @Test
    void onlyADriverThatHasReportedCanBeMissing() {
        nanos.addAndGet(2 * VolumeReports.SILENCE_MAX.toNanos());
        assertThat(reports.problems()).isEmpty();

        VolumeReport report = VolumeReport.newBuilder()
                .setMounted(2)
                .addProblemIds("an-id")
                .addProblems("wrong")
                .build();
        reports.accept(report);
        assertThat(reports.problems()).containsExactly(new Problem(ProblemType.OTHER, "an-id", "wrong"));
        assertThat(reports.current()).isEqualTo(report);

        nanos.addAndGet(2 * VolumeReports.SILENCE_MAX.toNanos());
        assertThat(reports.problems()).singleElement().asString().contains("stopped reporting");
        assertThat(reports.current().getMounted()).isZero();
    }
}
