package ringpull.core.metrics;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;

/**
 * The daemon's current problems. {@code ringpull status}, {@code /readyz}, the metric {@code ringpull_problems} and the log all
 * show this list. Thread-safe.
 *
 * <p>A component keeps its own state, and describes what is wrong when it is asked. It does not log its problems: {@link
 * ProblemLog} does.
 *
 * <p>A problem's text may name private content, so only administrators and the log get it. Everybody else gets a {@link PublicProblem}.
 */
public final class ProblemList {
    private static final Logger log = LoggerFactory.getLogger(ProblemList.class);
    private static final int PER_KIND_MAX = 100;

    /** What a problem concerns. The list is in this order. */
    public enum Kind {
        /** containerd, Docker or pyxis does not use Ringpull. */
        CLIENT,
        /** The configuration file. */
        CONFIG,
        /** This node's certificates or secret. */
        CERTIFICATE,
        /** Membership, addresses and ports. */
        RING,
        /** A registry, a model hub or a web server. */
        ORIGIN,
        /** Space, pins and corrupt data. */
        STORE,
        /** Files that are shared in place: containerd's blobs and libraries. */
        SHARING,
        /** Prefetching, unpacking in advance, and node labels. */
        PREFETCH,
        /** RDMA and NVMe-oF. */
        TRANSPORT,
        /** The CSI driver and its volumes. */
        VOLUME,
        /** A background job that fails because of a defect in Ringpull. */
        INTERNAL;

        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private record Check(Kind kind, Supplier<List<Problem>> problems) {}

    private final List<Check> checks = new CopyOnWriteArrayList<>();

    /** @param problems returns the component's current problems. It is called every few seconds, and must not block */
    public void watch(Kind kind, Supplier<List<Problem>> problems) {
        checks.add(new Check(kind, problems));
    }

    /** Returns the current problems for a reader who is no administrator. */
    public List<PublicProblem> forAnybody() {
        return entries().stream().map(Entry::forAnybody).toList();
    }

    /** One line of the list. */
    public record Entry(Kind kind, Problem problem) {
        /** The text for an administrator, without control characters and without credentials in URLs. */
        public String line() {
            return SafeText.line(problem.text());
        }

        public PublicProblem forAnybody() {
            ProblemType type = problem.type();
            return new PublicProblem(kind, type, type.isPublic() ? Optional.of(line()) : Optional.empty());
        }
    }

    /** Returns the current problems for an administrator. */
    public List<String> all() {
        return entries().stream().map(Entry::line).toList();
    }

    public List<Entry> entries() {
        List<Entry> all = new ArrayList<>();
        for (Kind kind : Kind.values()) {
            List<Entry> problems = of(kind);
            problems.stream().limit(PER_KIND_MAX).forEach(all::add);
            if (problems.size() > PER_KIND_MAX) {
                String text = "further problems of the kind " + kind.label() + " are not listed: "
                        + (problems.size() - PER_KIND_MAX);
                all.add(new Entry(kind, new Problem(ProblemType.FURTHER_PROBLEMS, kind.label(), text)));
            }
        }
        return all;
    }

    /** The problems of one kind, as their components describe them. */
    List<Entry> of(Kind kind) {
        return checks.stream()
                .filter(check -> check.kind() == kind)
                .flatMap(check -> ask(check).stream())
                .distinct()
                .toList();
    }

    /** A check that fails must neither hide the other problems nor look healthy. */
    private static List<Entry> ask(Check check) {
        Kind kind = check.kind();
        try {
            return check.problems().get().stream()
                    .map(problem -> new Entry(kind, problem))
                    .toList();
        } catch (RuntimeException e) {
            log.debug("a check for problems failed", e);
            String text = "internal error in a check of the kind " + kind.label() + ": " + e;
            return List.of(new Entry(kind, new Problem(ProblemType.CHECK_FAILED, kind.label(), text)));
        }
    }
}
