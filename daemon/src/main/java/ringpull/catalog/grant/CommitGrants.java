package ringpull.catalog.grant;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ModelListing;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.hub.CommitAnswers;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubScope;

/**
 * Checks a token once for all large files of a commit. The hub limits the requests of each token, and a fleet that asked for every shard
 * would exceed that limit. Thread-safe.
 */
final class CommitGrants {
    /** The check costs two requests, so the first files are requested one by one. */
    private static final int SINGLE_FILES = 2;

    /** A longer list would delay the client, which may want only a few of its files. */
    private static final int PAGES_MAX = 3;

    private static final int COMMITS_MAX = 4_096;
    private static final int LISTS_BYTES_MAX = 8 << 20;

    private final Hub hub;
    private final Relay relay;
    private final InstantSource clock;
    private final Map<Key, Check> checks;
    private final Map<Check, CommitFiles> granted = Caches.mapOfBytes(LISTS_BYTES_MAX, CommitFiles::memoryBytes);
    private final Timeouts timeouts;

    /** Sends a client's request to the hub, and ends the token's session if the hub refuses it. */
    interface Relay {
        HubReply send(HubRead read) throws HubFailed, InterruptedException;
    }

    /** @param session identifies a token and a repository, until the hub refuses the token */
    private record Key(UUID session, String commit) {}

    private static final class Check {
        final AtomicInteger requests = new AtomicInteger();
        final Instant at;
        private @Nullable Future<Boolean> task;
        private long untilNanos;

        Check(Instant at) {
            this.at = at;
        }

        /** Starts the check once, and waits for it. After the timeout, it continues without delaying any client. */
        void await(Runnable work, long timeoutNanos) throws InterruptedException {
            Future<Boolean> running;
            synchronized (this) {
                if (task == null) {
                    untilNanos = System.nanoTime() + timeoutNanos;
                    task = Tasks.start("commit-check", Executors.callable(work, true));
                }
                running = task;
            }
            var _ = Tasks.tryWithin(Duration.ofNanos(untilNanos - System.nanoTime()), running);
        }
    }

    /** @param at when the token was checked, at the earliest */
    record Listed(HubAnswer answer, Instant at) {}

    CommitGrants(Hub hub, Relay relay, InstantSource clock, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.hub = hub;
        this.relay = relay;
        this.clock = clock;
        this.checks = Caches.map(COMMITS_MAX, AccessGrants.LASTS, clock);
    }

    /** Describes a large file that the token may read. Returns empty if the hub must be asked for the file. Blocks. */
    Optional<Listed> file(HubPath path, String authorization, UUID session) throws InterruptedException {
        Optional<HubQuestion> asked =
                HubQuestion.of(path).filter(file -> path.isFile() && HubPath.isCommit(file.revision()));
        if (asked.isEmpty()) {
            return Optional.empty();
        }
        HubQuestion file = asked.get();
        Check fresh = new Check(clock.instant());
        Check check = Objects.requireNonNullElse(checks.putIfAbsent(new Key(session, file.revision()), fresh), fresh);
        if (check.requests.incrementAndGet() <= SINGLE_FILES) {
            return Optional.empty();
        }
        check.await(
                () -> readableFiles(file.repository(), file.revision(), authorization)
                        .ifPresent(files -> granted.put(check, files)),
                timeouts.nanos(Wait.ACCESS_CHECK));
        return Optional.ofNullable(granted.get(check))
                .flatMap(files -> CommitAnswers.answer(files, file))
                .filter(answer ->
                        answer.file().isPresent() && answer.source(path).isPresent())
                .map(answer -> new Listed(answer, check.at));
    }

    /** The list and the model card of a gated model are public. Only a request for another file shows that the token has access. */
    private Optional<CommitFiles> readableFiles(HubRepository repository, String commit, String authorization) {
        try {
            Optional<CommitFiles> list = ModelListing.ifShort(hub, repository, commit, authorization, PAGES_MAX);
            Optional<CommitFiles.Entry> largest = list.stream()
                    .flatMap(files -> files.entries().stream())
                    .filter(entry -> entry.isLfs() && !HubScope.isCard(entry.path()))
                    .max(Comparator.comparingLong(CommitFiles.Entry::sizeBytes));
            if (largest.isEmpty()) {
                return Optional.empty();
            }
            try (HubReply reply = relay.send(
                    new HubRead(repository.file(commit, largest.get().path()), true, Optional.of(authorization)))) {
                return reply.file().isPresent() ? list : Optional.empty();
            }
        } catch (HubFailed | IllegalArgumentException | InterruptedException e) {
            return Optional.empty(); // the request for the client's file reports the cause
        }
    }

    /** Discards the check of a file's commit. */
    void forget(HubPath path, UUID session) {
        HubQuestion.of(path).ifPresent(file -> checks.remove(new Key(session, file.revision())));
    }
}
