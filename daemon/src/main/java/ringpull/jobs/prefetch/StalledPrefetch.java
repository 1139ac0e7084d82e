package ringpull.jobs.prefetch;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.core.config.Hours;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Reports {@code [prefetch]} entries that have not failed, but are missing and make no progress. Thread-safe. */
public final class StalledPrefetch {
    private static final Duration STALL_TIMEOUT = Duration.ofMinutes(30);

    private record Since(long missingBytes, Instant at) {}

    private final Optional<Hours> hours;
    private final Supplier<List<Prefetched>> state;
    private final InstantSource clock;
    private Map<String, Since> missing = Map.of();

    public StalledPrefetch(Optional<Hours> hours, Supplier<List<Prefetched>> state, InstantSource clock) {
        this.hours = hours;
        this.state = state;
        this.clock = clock;
    }

    /** Must be called regularly. Time outside {@code [prefetch] hours} does not count. */
    public synchronized List<Problem> problems() {
        Instant now = clock.instant();
        boolean allowed = hours.map(open -> open.contains(LocalTime.ofInstant(now, ZoneId.systemDefault())))
                .orElse(true);
        List<Prefetched> entries = state.get().stream()
                .filter(entry -> allowed && entry.state() == Prefetched.State.MISSING)
                .toList();
        // Entries are downloaded one after the other, so the progress of one explains the wait of the others.
        long missingBytes = entries.stream().mapToLong(Prefetched::missingBytes).sum();
        Map<String, Since> next = new HashMap<>();
        List<Problem> problems = new ArrayList<>();
        for (Prefetched entry : entries) {
            Since before = missing.get(entry.name());
            Since since =
                    before != null && before.missingBytes() <= missingBytes ? before : new Since(missingBytes, now);
            next.put(entry.name(), new Since(missingBytes, since.at()));
            if (!now.isBefore(since.at().plus(STALL_TIMEOUT))) {
                problems.add(new Problem(
                        ProblemType.PREFETCH_MISSING,
                        entry.name(),
                        "[prefetch] " + entry.name() + " is not here: no blob has arrived for "
                                + STALL_TIMEOUT.toMinutes() + " minutes"
                                + (entry.note().isEmpty() ? "" : ", and " + entry.note())
                                + "; to download it now, run ringpull pull " + entry.name()));
            }
        }
        missing = next;
        return problems;
    }
}
