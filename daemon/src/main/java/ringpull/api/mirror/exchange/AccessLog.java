package ringpull.api.mirror.exchange;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import ringpull.core.config.LogSettings;
import ringpull.core.files.FileProblem;
import ringpull.core.files.RotatedFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;

/** Writes one line of JSON for each response of the mirror. A line that cannot be written is lost, and reported as a problem. Thread-safe. */
public final class AccessLog {
    public static final AccessLog OFF = new AccessLog(Optional.empty(), InstantSource.system());

    /** A gap in the log stays in the list of problems for this time. */
    private static final Duration GAP_REPORTED = Duration.ofMinutes(10);

    private final Optional<RotatedFile> file;
    private final InstantSource clock;
    private final AtomicLong lostLines = new AtomicLong();
    private volatile @Nullable Failure failure;

    private record Failure(Instant at, String why) {}

    private AccessLog(Optional<RotatedFile> file, InstantSource clock) {
        this.file = file;
        this.clock = clock;
    }

    public static AccessLog of(LogSettings settings, Path state, InstantSource clock) {
        return settings.access()
                ? new AccessLog(
                        Optional.of(new RotatedFile(
                                state.resolve("access.log"), settings.accessSizeBytes(), settings.accessBackups())),
                        clock)
                : OFF;
    }

    boolean isOn() {
        return file.isPresent();
    }

    Instant now() {
        return clock.instant();
    }

    void write(ObjectNode line) {
        RotatedFile to = file.orElseThrow();
        try {
            to.append(SafeText.escape(line.toString()));
        } catch (IOException e) {
            lostLines.incrementAndGet();
            failure = new Failure(
                    now(), String.valueOf(FileProblem.writing(to.path(), e).getMessage()));
        }
    }

    public List<Problem> problems() {
        Failure last = failure;
        return last == null || last.at.plus(GAP_REPORTED).isBefore(now())
                ? List.of()
                : List.of(new Problem(
                        ProblemType.ACCESS_LOG,
                        "the access log is incomplete (lines lost since the start: " + lostLines.get() + "): "
                                + last.why));
    }
}
