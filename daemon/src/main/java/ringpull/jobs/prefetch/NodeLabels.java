package ringpull.jobs.prefetch;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.files.FileProblem;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Periodic;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Lists the complete {@code [prefetch]} images and models in a file that Node Feature Discovery turns into labels of the
 * Kubernetes node. Incomplete ones have no label. The file is removed when the daemon stops, and expires if it is killed.
 */
public final class NodeLabels implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(NodeLabels.class);
    private static final String FILE = "ringpull";
    private static final String PREFIX = "ringpull.";

    /** Length limit of a label's name, without its domain prefix. */
    private static final int NAME_CHARS_MAX = 63;

    private static final Duration VALID = Duration.ofMinutes(10);
    private static final Duration INTERVAL = Duration.ofSeconds(5);
    private static final Duration STOP_WAIT = Duration.ofSeconds(5);
    private static final Set<PosixFilePermission> FOR_ALL = PosixFilePermissions.fromString("rw-r--r--");

    private final Optional<Path> directory;
    private final Supplier<List<Prefetched>> content;
    private final InstantSource clock;
    private final Periodic timer = Periodic.virtual("node labels");
    private String written = "";
    private Instant writtenAt = Instant.MIN;
    private volatile Optional<Problem> problem = Optional.empty();

    private NodeLabels(Optional<Path> directory, Supplier<List<Prefetched>> content, InstantSource clock) {
        this.directory = directory;
        this.content = content;
        this.clock = clock;
    }

    /** @param directory where Node Feature Discovery looks for files; empty disables labels */
    public static NodeLabels start(Optional<Path> directory, Supplier<List<Prefetched>> content, InstantSource clock) {
        return start(directory, content, clock, INTERVAL);
    }

    /** @param interval the interval between updates */
    static NodeLabels start(
            Optional<Path> directory, Supplier<List<Prefetched>> content, InstantSource clock, Duration interval) {
        NodeLabels labels = new NodeLabels(directory, content, clock);
        directory.ifPresent(there -> labels.timer.startNow(interval, () -> labels.write(there)));
        return labels;
    }

    /**
     * A name that Kubernetes allows: other characters than letters, digits, '.', '_' and '-' become '_', and of a long name the end
     * stays.
     */
    static String label(String name) {
        String allowed = name.replaceAll("[^A-Za-z0-9._-]+", "_").replaceAll("[^A-Za-z0-9]+$", "");
        return PREFIX + allowed.substring(Math.max(0, allowed.length() - (NAME_CHARS_MAX - PREFIX.length())));
    }

    /** If two names have the same label, it is set only when both are complete. */
    private static String lines(List<Prefetched> content) {
        SortedMap<String, Boolean> here = content.stream()
                .collect(Collectors.toMap(
                        item -> label(item.name()),
                        item -> item.state() == Prefetched.State.HERE,
                        Boolean::logicalAnd,
                        TreeMap::new));
        return here.entrySet().stream()
                .filter(Map.Entry::getValue)
                .map(label -> label.getKey() + "=true\n")
                .collect(Collectors.joining());
    }

    private void write(Path there) {
        String lines = lines(content.get());
        Instant now = clock.instant();
        if (lines.equals(written) && now.isBefore(writtenAt.plus(VALID.dividedBy(2)))) {
            return;
        }
        try {
            WholeFile.write(
                    there.resolve(FILE),
                    "# The ringpull daemon writes this for Node Feature Discovery, and removes it when it ends.\n"
                            + "# +expiry-time=" + now.plus(VALID).truncatedTo(ChronoUnit.SECONDS) + "\n" + lines,
                    next -> Files.setPosixFilePermissions(next, FOR_ALL));
            written = lines;
            writtenAt = now;
            problem = Optional.empty();
        } catch (IOException e) {
            String why = "[prefetch] labels: "
                    + (Files.isDirectory(there)
                            ? FileProblem.writing(there, e).getMessage()
                            : there + " does not exist: does Node Feature Discovery run here?");

            problem = Optional.of(new Problem(ProblemType.NODE_LABELS, why));
        }
    }

    /** Errors that prevent updating the labels. */
    public List<Problem> problems() {
        return problem.stream().toList();
    }

    @Override
    public void close() throws IOException {
        if (directory.isEmpty()) {
            return;
        }
        timer.close();
        if (!timer.awaitEnd(STOP_WAIT)) {
            log.warn("[prefetch] labels are still being written at shutdown");
        }
        Files.deleteIfExists(directory.get().resolve(FILE));
    }
}
