package ringpull.host.setup;

import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.FileStamp;
import ringpull.core.text.Problem;

/**
 * Drops the problems in containerd's files that its requests have disproved. A Pod can read the files wrongly, because it knows neither
 * containerd's version nor its options. A request counts only if it is newer than the files. It never disproves a problem that appeared
 * while this daemon ran, because containerd keeps its earlier settings until it restarts. Thread-safe.
 */
final class DisprovedProblems {
    private final Supplier<Optional<Instant>> lastRequest;
    private final Set<String> disproves;
    private Instant changed = Instant.EPOCH;

    /** The problems that requests can disprove, and that the files have had since they were first read. Null before that. */
    private @Nullable Set<Problem> doubtful;

    /** @param disproves the ids of problems, without their subjects */
    DisprovedProblems(Supplier<Optional<Instant>> lastRequest, Set<String> disproves) {
        this.lastRequest = lastRequest;
        this.disproves = disproves;
    }

    /** Notes the files, and the problems that were found in them. */
    void read(ContainerdConfig config, List<Problem> problems) {
        Instant newest = Bypass.inputs(config).stream()
                .flatMap(file -> Stream.ofNullable(FileStamp.of(file).modified()))
                .map(FileTime::toInstant)
                .max(Instant::compareTo)
                .orElse(Instant.EPOCH);
        synchronized (this) {
            changed = newest;
            doubtful = problems.stream()
                    .filter(problem -> disproves.contains(problem.id().split(":", 2)[0]))
                    .filter(problem -> doubtful == null || doubtful.contains(problem))
                    .collect(Collectors.toSet());
        }
    }

    synchronized List<Problem> apply(List<Problem> problems) {
        Set<Problem> disproved =
                doubtful != null && lastRequest.get().filter(changed::isBefore).isPresent() ? doubtful : Set.of();
        return problems.stream().filter(problem -> !disproved.contains(problem)).toList();
    }
}
