package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import ringpull.cluster.swarm.HomeAnswers.Notice;
import ringpull.cluster.swarm.HomeAnswers.Recalled;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Verdict;
import ringpull.core.limits.FoldedLog;
import ringpull.origin.OriginException;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * Whether an origin lets this node read a repository, anonymously or with the node's own credentials. This decides what clients
 * without a token are served from the cache. The last answer counts, across restarts and on all members that have the same
 * credentials. An outage changes nothing. Thread-safe.
 */
public final class RepositoryAccess {
    /** A success is rechecked after this time, like a client's token. */
    public static final Duration LASTS = Duration.ofMinutes(15);

    /** A refusal is rechecked after this time. */
    static final Duration REFUSAL_LASTS = Duration.ofSeconds(5);

    /** The pause after a recheck that brought no answer. */
    static final Duration RETRY = Duration.ofMinutes(1);

    /** Clients wait this long for a recheck. Then the last answer counts, and the recheck continues without them. */
    private static final Duration WAIT = Duration.ofSeconds(2);

    /** An answer that came through a tag's home may be this old. A repeated answer is stored no more often. */
    private static final Duration RECENT = Duration.ofMillis(1_500);

    private static final int REPOSITORIES_MAX = 4_096;
    private static final FoldedLog log = FoldedLog.of(RepositoryAccess.class);

    private final Verdicts verdicts;

    /** Guards itself and its values. */
    private final Map<Repository, Checks> checks = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Repository, Checks> eldest) {
            return size() > REPOSITORIES_MAX;
        }
    };

    /** The origin's last answer. */
    public enum Status {
        UNKNOWN,
        ALLOWED,

        /** Refused, and no earlier success is known. */
        REFUSED,

        /** Refused after a success. */
        WITHDRAWN;

        public boolean isRefusal() {
            return this == REFUSED || this == WITHDRAWN;
        }
    }

    /** One request to the origin. Returning means access, {@link OriginException.Denied} a refusal, and any other failure no answer. */
    public interface Probe {
        void ask() throws OriginException, InterruptedException;
    }

    /** The rechecks of one repository since this daemon started. */
    private static final class Checks {
        /** Whether this node has caught up with what it missed while it was down. */
        boolean synced;

        /** Whether the next check asks the origin, however recent the record is. */
        boolean doubted;

        /** Whether the last probe met an outage. Then clients do not wait for the next one. */
        boolean unreachable;

        Instant lastTry = Instant.EPOCH;
        Recheck recheck = new Recheck(new CountDownLatch(0), 0);
    }

    private record Recheck(CountDownLatch done, long waitUntilNanos) {
        void await() throws InterruptedException {
            var _ = done.await(waitUntilNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
    }

    public RepositoryAccess(Verdicts verdicts) {
        this.verdicts = verdicts;
    }

    /** Without a ring, and in memory only. */
    public static RepositoryAccess alone(InstantSource clock) {
        return new RepositoryAccess(Verdicts.alone(new MemoryTags(), clock));
    }

    Verdicts verdicts() {
        return verdicts;
    }

    private static ImageName name(Repository repository) {
        return new ImageName(repository, TagRecords.REPOSITORY);
    }

    /** Whether it belongs to a real registry. Model hubs, URLs and private blobs have names under {@code .invalid}. */
    public static boolean isRegistry(Repository repository) {
        return !repository.registry().endsWith(".invalid");
    }

    /**
     * Derives records of repositories from the tags that an earlier release stored.
     *
     * @param isImported whether a tag's record comes from an image file, and not from its registry
     */
    public void upgrade(Predicate<ImageName> isImported) {
        Map<ImageName, Instant> served = new HashMap<>();
        verdicts.records().all().forEach((tag, record) -> {
            Repository repository = tag.repository();
            if (isRegistry(repository)
                    && status(repository) == Status.UNKNOWN
                    && !record.verdict().isRefusal()
                    && !isImported.test(tag)) {
                served.merge(name(repository), record.resolvedAt(), (a, b) -> a.isAfter(b) ? a : b);
            }
        });
        served.forEach((name, at) -> verdicts.record(name, TagRecord.of(Verdict.FOUND, at)));
    }

    /** The last known answer. Does not block. */
    public Status status(Repository repository) {
        return verdicts.verdict(name(repository))
                .map(verdict -> switch (verdict) {
                    case FOUND -> Status.ALLOWED;
                    case MISSING, DENIED -> Status.REFUSED;
                    case DELETED, REVOKED -> Status.WITHDRAWN;
                })
                .orElse(Status.UNKNOWN);
    }

    /** The age of the last answer, if that was a refusal. */
    Optional<Duration> refusedAgo(Repository repository) {
        return verdicts.find(name(repository))
                .filter(last -> last.verdict().isRefusal())
                .map(Recalled::age);
    }

    /** Records what the origin answered this node just now, and tells the ring if it is news. Does not block. */
    public void record(Repository repository, boolean allowed) {
        Status before = status(repository);
        boolean wasDue = isOlder(repository, LASTS);
        store(repository, allowed);
        Status after = status(repository);
        if (before != after && (before == Status.WITHDRAWN || after == Status.WITHDRAWN)) {
            verdicts.announce(name(repository), true);
        } else if (before != after || wasDue) {
            verdicts.announce(name(repository), false);
        }
    }

    /** Records an answer that a tag's home may have cached for a second. Does not block. */
    public void reported(Repository repository, boolean allowed) {
        Status before = status(repository);
        boolean contradicts = before != Status.UNKNOWN && before.isRefusal() == allowed;
        if (contradicts && allowed && !isOlder(repository, RECENT)) {
            doubt(repository); // the success may be older than the refusal
        } else if (contradicts || !isRegistry(repository)) {
            record(repository, allowed);
        } else {
            store(repository, allowed); // the home has told the ring
        }
    }

    private void store(Repository repository, boolean allowed) {
        Status before = status(repository);
        if (!allowed || before != Status.ALLOWED || isOlder(repository, RECENT)) {
            verdicts.record(name(repository), TagRecord.of(allowed ? Verdict.FOUND : Verdict.DENIED, verdicts.now()));
        }
        if (before == Status.ALLOWED && !allowed) {
            log.warn("the origin now refuses {}: its cached content is served only to clients that log in", repository);
        }
        synchronized (checks) {
            Checks state = checks(repository);
            state.doubted = false;
            state.unreachable = false;
            state.synced |= allowed;
        }
    }

    /** Makes the next check ask the origin. */
    public void doubt(Repository repository) {
        synchronized (checks) {
            checks(repository).doubted = true;
        }
    }

    /** The refusal of another member is verified at the next check: its credentials or its network may be the cause. */
    void receive(Notice notice) {
        Repository repository = notice.name().repository();
        boolean wasAllowed = status(repository) == Status.ALLOWED;
        verdicts.receive(notice);
        if (wasAllowed
                && Verdicts.isRepository(notice.name())
                && notice.verdict().isRefusal()) {
            doubt(repository);
        }
    }

    /** Adopts the latest answer that other members know. Blocks for about a second at most. */
    void recall(Repository repository) throws InterruptedException {
        verdicts.recall(name(repository));
    }

    /** The status after a recheck, if one is due. Members are asked first; the origin is not asked about an unknown repository. */
    public Status check(Repository repository, Probe probe) throws InterruptedException {
        start(repository, probe, status -> status != Status.UNKNOWN).await();
        return status(repository);
    }

    /** Which of these repositories are withdrawn. As {@link #check}, but the origin is asked only about those that it once served. */
    public Set<Repository> withdrawn(Map<Repository, Probe> repositories) throws InterruptedException {
        List<Recheck> rechecks = new ArrayList<>();
        repositories.forEach((repository, probe) -> rechecks.add(
                start(repository, probe, status -> status == Status.ALLOWED || status == Status.WITHDRAWN)));
        for (Recheck recheck : rechecks) {
            recheck.await();
        }
        return repositories.keySet().stream()
                .filter(repository -> status(repository) == Status.WITHDRAWN)
                .collect(Collectors.toSet());
    }

    private Recheck start(Repository repository, Probe probe, Predicate<Status> needsProbe) {
        synchronized (checks) {
            Checks state = checks(repository);
            if (state.recheck.done.getCount() == 0) {
                startIfDue(repository, state, probe, needsProbe);
            }
            return state.recheck;
        }
    }

    private Checks checks(Repository repository) {
        return checks.computeIfAbsent(repository, _ -> new Checks());
    }

    private void startIfDue(Repository repository, Checks state, Probe probe, Predicate<Status> needsProbe) {
        Status status = status(repository);
        Duration pause = status.isRefusal() && needsProbe.test(status) ? REFUSAL_LASTS : RETRY;
        boolean isDue = state.doubted || (isExpired(repository) && isOlder(state.lastTry, pause));
        if (!isDue && (state.synced || !verdicts.hasPeers())) {
            return;
        }
        boolean hasPeers = verdicts.hasPeers();
        boolean doubted = state.doubted;
        CountDownLatch done = new CountDownLatch(1);
        state.synced |= hasPeers;
        state.doubted = false;
        state.lastTry = verdicts.now();
        boolean waits = !state.unreachable || status.isRefusal();
        state.recheck = new Recheck(done, System.nanoTime() + (waits ? WAIT.toNanos() : 0));
        Thread.ofVirtual().name("recheck").start(() -> {
            try {
                if (hasPeers) {
                    recall(repository);
                }
                if ((doubted || isExpired(repository)) && needsProbe.test(status(repository))) {
                    ask(repository, probe);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                done.countDown();
            }
        });
    }

    private void ask(Repository repository, Probe probe) throws InterruptedException {
        try {
            probe.ask();
            record(repository, true);
        } catch (OriginException.Denied e) {
            record(repository, false);
        } catch (OriginException e) {
            log.debug("access to {} could not be rechecked: {}", repository, e.getMessage());
            synchronized (checks) {
                checks(repository).unreachable = e instanceof OriginException.Unreachable;
            }
        }
    }

    private boolean isExpired(Repository repository) {
        return isOlder(repository, status(repository).isRefusal() ? REFUSAL_LASTS : LASTS);
    }

    private boolean isOlder(Repository repository, Duration age) {
        return verdicts.records()
                .find(name(repository))
                .map(last -> isOlder(last.resolvedAt(), age))
                .orElse(true);
    }

    /** Also true for a time in the future: the wall clock went back. */
    private boolean isOlder(Instant time, Duration age) {
        Instant now = verdicts.now();
        return time.isAfter(now) || !time.plus(age).isAfter(now);
    }
}
