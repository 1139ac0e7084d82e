package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Notice;
import ringpull.cluster.home.HomeAnswers.Recalled;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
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

    /** Delay before retrying a recheck that was inconclusive. */
    static final Duration RETRY = Duration.ofMinutes(1);

    /** An answer that came through another member may be this old. A repeated answer is stored no more often. */
    private static final Duration RECENT = Duration.ofMillis(1_500);

    private static final int REPOSITORIES_MAX = 4_096;
    private static final FoldedLog log = FoldedLog.of(RepositoryAccess.class);

    private final Verdicts verdicts;
    private final Timeouts timeouts;
    private final Consumer<Repository> forgetTokens;

    /** Its monitor guards the values. */
    private final Map<Source, Checks> checks = Caches.map(REPOSITORIES_MAX);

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

        boolean wasAllowed() {
            return this == ALLOWED || this == WITHDRAWN;
        }
    }

    /** One request to the origin. Returning means access, a denial of the whole repository a refusal, and any other failure no answer. */
    public interface Probe {
        void ask() throws OriginException, InterruptedException;
    }

    /** The rechecks of one repository since this daemon started. */
    private static final class Checks {
        /** Whether this node has caught up with what it missed while it was down. */
        boolean synced;

        /** Whether the next check asks the origin, however recent the record is. */
        boolean isSuspect;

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

    /** @param forgetTokens called when a member reports a refusal, which a token from before must not end. Must not block */
    public RepositoryAccess(Verdicts verdicts, Consumer<Repository> forgetTokens, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.verdicts = verdicts;
        this.forgetTokens = forgetTokens;
    }

    Verdicts verdicts() {
        return verdicts;
    }

    private static ImageName name(Source repository) {
        return new ImageName(repository, TagRecords.REPOSITORY);
    }

    /** The last known answer. Does not block. */
    public Status status(Source repository) {
        return verdicts.verdict(name(repository))
                .map(verdict -> switch (verdict) {
                    case FOUND -> Status.ALLOWED;
                    case MISSING, DENIED -> Status.REFUSED;
                    case DELETED, REVOKED -> Status.WITHDRAWN;
                })
                .orElse(Status.UNKNOWN);
    }

    /** Whether the repository is readable, or was withdrawn long enough ago to ask the origin again. Does not block. */
    public boolean mayBeReadable(Source repository) {
        Status status = status(repository);
        return status == Status.ALLOWED || (status == Status.WITHDRAWN && isExpired(repository));
    }

    /** The age of the last answer, if that was a refusal. */
    Optional<Duration> refusedAgo(Source repository) {
        return verdicts.find(name(repository))
                .filter(last -> last.verdict().isRefusal())
                .map(Recalled::age);
    }

    /**
     * Records the response that this node just received from the origin. Notifies the ring if the status changed or was
     * due for a recheck. Does not block.
     */
    public void record(Source repository, boolean allowed) {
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

    /** Records an answer of the hub that a path's home may have cached for a second. Does not block. */
    public void reported(Source repository, boolean allowed) {
        Status before = status(repository);
        boolean contradicts = before != Status.UNKNOWN && before.isRefusal() == allowed;
        if (contradicts && allowed && !isOlder(repository, RECENT)) {
            markSuspect(repository); // the success may be older than the refusal
        } else {
            record(repository, allowed);
        }
    }

    private void store(Source repository, boolean allowed) {
        Status before = status(repository);
        if (!allowed || before != Status.ALLOWED || isOlder(repository, RECENT)) {
            verdicts.record(
                    name(repository),
                    TagRecord.of(allowed ? OriginVerdict.FOUND : OriginVerdict.DENIED, verdicts.now()));
        }
        if (before == Status.ALLOWED && !allowed) {
            log.warn("the origin now refuses {}: its cached content is served only to clients that log in", repository);
        }
        synchronized (checks) {
            Checks state = checks(repository);
            state.isSuspect = false;
            state.unreachable = false;
            state.synced |= allowed;
        }
    }

    /** Makes the next check ask the origin. */
    public void markSuspect(Source repository) {
        synchronized (checks) {
            checks(repository).isSuspect = true;
        }
    }

    /** The refusal of another member is verified at the next check: its credentials or its network may be the cause. */
    void receive(Notice notice) {
        Source repository = notice.name().source();
        boolean wasAllowed = status(repository) == Status.ALLOWED;
        verdicts.receive(notice);
        if (notice.verdict().isDenial() && repository instanceof Repository ofRegistry) {
            forgetTokens.accept(ofRegistry);
        }
        if (wasAllowed
                && Verdicts.isRepository(notice.name())
                && notice.verdict().isRefusal()) {
            markSuspect(repository);
        }
    }

    /** Identifies this node's own credentials for a repository; empty if it has none. */
    public String credential(Source repository) {
        return verdicts.credential(repository);
    }

    /** Stores a drained member's record of a tag or a repository, if it is the later one and applies to this node's credentials. */
    public void takeOver(ImageName name, TagRecord record, String credential) {
        if (record.verdict().isRefusal() || Verdicts.isRepository(name)) {
            Duration age = Duration.between(record.resolvedAt(), verdicts.now());
            receive(new Notice(
                    name, record.verdict(), Optional.empty(), age, new HomeAnswers.Reader(credential, ""), false));
        } else {
            verdicts.recordIfLatest(name, record);
        }
    }

    /** Adopts the latest answer that other members know. Blocks for about a second at most. */
    void recall(Source repository) throws InterruptedException {
        if (verdicts.recall(name(repository)).isPresent()
                && status(repository).isRefusal()
                && repository instanceof Repository ofRegistry) {
            forgetTokens.accept(ofRegistry);
        }
    }

    /** The status after a recheck, if one is due. Members are asked first; the origin is not asked about an unknown repository. */
    public Status check(Source repository, Probe probe) throws InterruptedException {
        start(repository, probe, status -> status != Status.UNKNOWN).await();
        return status(repository);
    }

    /**
     * Returns the withdrawn ones of these repositories. Like {@link #check}, but one that was always refused is not probed.
     *
     * @param sources those from which content is stored. If unknown, they are probed in the background, so that a later refusal
     *     counts as a withdrawal
     */
    public Set<Source> withdrawn(Map<Source, Probe> repositories, Set<Source> sources) throws InterruptedException {
        List<Recheck> rechecks = new ArrayList<>();
        repositories.forEach((repository, probe) -> rechecks.add(start(
                repository,
                probe,
                status -> status.wasAllowed() || (status == Status.UNKNOWN && sources.contains(repository)))));
        for (Recheck recheck : rechecks) {
            recheck.await();
        }
        return repositories.keySet().stream()
                .filter(repository -> status(repository) == Status.WITHDRAWN)
                .collect(Collectors.toSet());
    }

    /** Starts a recheck if one is due and the repository was once readable. Does not block. */
    public void refresh(Source repository, Probe probe) {
        if (status(repository).wasAllowed()) {
            var _ = start(repository, probe, Status::wasAllowed);
        }
    }

    private Recheck start(Source repository, Probe probe, Predicate<Status> needsProbe) {
        synchronized (checks) {
            Checks state = checks(repository);
            if (state.recheck.done.getCount() == 0) {
                startIfDue(repository, state, probe, needsProbe);
            }
            return state.recheck;
        }
    }

    private Checks checks(Source repository) {
        Checks fresh = new Checks();
        return Objects.requireNonNullElse(checks.putIfAbsent(repository, fresh), fresh);
    }

    private void startIfDue(Source repository, Checks state, Probe probe, Predicate<Status> needsProbe) {
        Status status = status(repository);
        Duration pause = status.isRefusal() && needsProbe.test(status) ? REFUSAL_LASTS : RETRY;
        boolean isDue = state.isSuspect || (isExpired(repository) && isOlder(state.lastTry, pause));
        if (!isDue && (state.synced || !verdicts.hasPeers())) {
            return;
        }
        boolean hasPeers = verdicts.hasPeers();
        boolean isSuspect = state.isSuspect;
        CountDownLatch done = new CountDownLatch(1);
        state.synced |= hasPeers;
        state.isSuspect = false;
        state.lastTry = verdicts.now();
        boolean waits = !state.unreachable || status.isRefusal();
        state.recheck = new Recheck(done, System.nanoTime() + (waits ? timeouts.nanos(Wait.ACCESS_CHECK) : 0));
        Thread.ofVirtual().name("recheck").start(() -> {
            try {
                if (hasPeers) {
                    recall(repository);
                }
                if (status(repository) == Status.UNKNOWN) {
                    done.countDown(); // no answer can withdraw it, so clients need not wait
                }
                if ((isSuspect || isExpired(repository)) && needsProbe.test(status(repository))) {
                    ask(repository, probe);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                done.countDown();
            }
        });
    }

    private void ask(Source repository, Probe probe) throws InterruptedException {
        try {
            probe.ask();
            record(repository, true);
        } catch (OriginException e) {
            if (e.extent() == OriginException.Extent.REPOSITORY) {
                record(repository, false);
                return;
            }
            log.debug("access to {} could not be rechecked: {}", repository, e.getMessage());
            synchronized (checks) {
                checks(repository).unreachable = e instanceof OriginException.Unreachable;
            }
        }
    }

    private boolean isExpired(Source repository) {
        return isOlder(repository, status(repository).isRefusal() ? REFUSAL_LASTS : LASTS);
    }

    private boolean isOlder(Source repository, Duration age) {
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
