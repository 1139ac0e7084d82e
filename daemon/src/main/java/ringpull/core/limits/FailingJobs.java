package ringpull.core.limits;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.text.Problem;

/** The background jobs of one daemon whose last run has failed. Thread-safe. */
public final class FailingJobs {
    private static final ScopedValue<FailingJobs> CURRENT = ScopedValue.newInstance();

    final Map<Job, Problem> failures = new ConcurrentHashMap<>();

    /** Outside of {@link #collect}, returns a list that nobody reads, so failures are only logged. */
    public static FailingJobs current() {
        return CURRENT.orElse(new FailingJobs());
    }

    /** Makes the call. Every {@link Job} and {@link Periodic} that it creates on this thread reports to this list. */
    public <T, E extends Exception> T collect(ScopedValue.CallableOp<T, E> create) throws E {
        return ScopedValue.where(CURRENT, this).call(create);
    }

    public List<Problem> problems() {
        return failures.values().stream()
                .sorted(Comparator.comparing(Problem::id))
                .toList();
    }
}
