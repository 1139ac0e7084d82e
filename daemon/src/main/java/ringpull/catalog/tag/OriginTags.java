package ringpull.catalog.tag;

import com.google.common.collect.Comparators;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Predicate;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.store.TagRecords;

/**
 * Resolves tags at their origin and records the answers, including refusals. While the origin is unreachable or limits requests,
 * the last answer is used: the recorded digest, unless the tag or its repository was refused later.
 */
public final class OriginTags implements Tags, AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(OriginTags.class);
    private static final int REPOSITORIES_MAX = 4_096;

    private final Origin origin;
    private final Timeouts timeouts;
    private final RepositoryAccess access;
    private final Verdicts verdicts;
    private final Predicate<ImageName> isImported;
    private final Duration staleMax;

    /** The repositories of which a home with other credentials has resolved a tag. This node's own denial says little about those. */
    private final Set<Source> openToOthers = Caches.set(REPOSITORIES_MAX);

    /** The latest request for each tag. One to a slow origin stays open after its callers have left, and serves the next ones. */
    private final Map<ImageName, Lookup> lookups = Caches.map(REPOSITORIES_MAX);

    /** The servers that have recently kept a lookup waiting for too long. */
    private final Set<String> slow;

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    /** @param isImported whether a member has imported an image of this name from a file; no registry can withdraw that */
    public OriginTags(
            Origin origin,
            RepositoryAccess access,
            Predicate<ImageName> isImported,
            Duration staleMax,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.origin = origin;
        this.access = access;
        this.verdicts = access.verdicts();
        this.slow = Caches.set(REPOSITORIES_MAX, timeouts.of(Wait.ORIGIN_ANSWER), timeouts.clock());
        this.isImported = isImported;
        this.staleMax = staleMax;
    }

    RepositoryAccess access() {
        return access;
    }

    boolean isImported(ImageName tag) {
        return isImported.test(tag);
    }

    /** Whether the last answer was a denial of this tag's repository, which this node was never allowed to read. */
    boolean wasDenied(ImageName tag) {
        return tag.source() instanceof Repository
                && access.status(tag.source()) == RepositoryAccess.Status.REFUSED
                && verdicts.verdict(tag).map(OriginVerdict::isDenial).orElse(true)
                && !isImported(tag);
    }

    /** Whether another lookup will probably be denied too. A record does not say which credentials it was for, so this node must have none. */
    boolean seemsPrivate(ImageName tag) {
        return wasDenied(tag) && verdicts.credential(tag.source()).isEmpty() && !openToOthers.contains(tag.source());
    }

    /** Whether another member's denial will probably be this node's too. */
    boolean sharesDenial(ImageName tag, HomeAnswers.Denied denial) {
        return denial.credential().equals(verdicts.credential(tag.source()))
                && !access.status(tag.source()).wasAllowed()
                && !isImported(tag);
    }

    @Override
    public TagOutcome resolve(ImageName tag) throws InterruptedException {
        return despiteLimit(tag, ask(tag, limit(tag, timeouts.of(Wait.TAG))));
    }

    @Override
    public TagOutcome current(ImageName tag) throws InterruptedException {
        return ask(tag, limit(tag, timeouts.of(Wait.TAG)));
    }

    /** Replaces a rate-limit response with the recorded answer, if there is one. */
    TagOutcome despiteLimit(ImageName tag, TagOutcome outcome) {
        if (outcome instanceof TagOutcome.Unresolved(Reason reason, String why, var _) && reason == Reason.BUSY) {
            return recall(tag).map(known -> earlier(tag, known, why)).orElse(outcome);
        }
        return outcome;
    }

    /** Shortens the wait for an origin that is known to be slow, if an earlier answer can take its place. */
    Duration limit(ImageName tag, Duration within) {
        return tag.source() instanceof Repository
                        && slow.contains(tag.source().wireHost())
                        && recorded(tag, "", Duration.ZERO) instanceof TagOutcome.Resolved
                ? Comparators.min(within, timeouts.of(Wait.HOME_RECALL))
                : within;
    }

    /** @param within the timeout, after which the origin counts as unreachable */
    TagOutcome ask(ImageName tag, Duration within) throws InterruptedException {
        Lookup lookup = lookups.get(tag);
        if (lookup == null || !lookup.servesOthers()) {
            try {
                lookup = new Lookup(tag);
            } catch (RejectedExecutionException e) {
                return new TagOutcome.Unresolved(Reason.UNREACHABLE, "this daemon is stopping");
            }
        }
        try {
            return Tasks.within(within, lookup.outcome, OriginException::ofTask).orElseGet(() -> late(tag, within));
        } catch (OriginException e) {
            return failed(tag, e);
        }
    }

    /** One request to the origin. Its answer is recorded even if nobody waits for it any longer. */
    private final class Lookup {
        private final long startNanos = timeouts.clock().getAsLong();
        private final Future<TagOutcome> outcome;
        private volatile long keptUntilNanos = startNanos;

        Lookup(ImageName tag) {
            FutureTask<TagOutcome> task = new FutureTask<>(() -> run(tag));
            outcome = task;
            lookups.put(tag, this);
            threads.execute(task);
        }

        private TagOutcome run(ImageName tag) throws InterruptedException {
            try {
                Origin.TagAnswer answer = origin.resolve(tag.source(), tag.reference());
                recordAccess(tag, true);
                if (isSlow()) {
                    keptUntilNanos = timeouts.clock().getAsLong() + timeouts.nanos(Wait.TAG) / 2;
                } else {
                    lookups.remove(tag, this);
                }
                return fresh(tag, answer);
            } catch (OriginException e) {
                lookups.remove(tag, this);
                return failed(tag, e);
            }
        }

        private boolean isSlow() {
            return timeouts.clock().getAsLong() - startNanos >= timeouts.nanos(Wait.TAG) / 2;
        }

        boolean servesOthers() {
            return outcome.isDone() ? timeouts.clock().getAsLong() - keptUntilNanos < 0 : isSlow();
        }
    }

    /** The outcome after a failure of this node's request, or of one that the tag's home has made for it. */
    TagOutcome failed(ImageName tag, OriginException failure) {
        return failure instanceof OriginException.Unreachable
                ? recorded(tag, String.valueOf(failure.getMessage()), failure.retryAfter())
                : unresolved(tag, failure);
    }

    private TagOutcome fresh(ImageName tag, Origin.TagAnswer answer) {
        slow.remove(tag.source().wireHost());
        verdicts.record(
                tag, new TagRecords.TagRecord(answer.digest(), answer.mediaType(), answer.sizeBytes(), verdicts.now()));
        return new TagOutcome.Resolved(answer.digest(), answer.mediaType(), answer.sizeBytes(), Optional.empty());
    }

    /** Records an answer that another member has just received from the origin. */
    TagOutcome adopt(ImageName tag, HomeAnswers.Tag answer) {
        Source repository = tag.source();
        if (repository instanceof Repository && answer.credential().equals(verdicts.credential(repository))) {
            access.reported(repository, true);
        } else if (repository instanceof Repository) {
            openToOthers.add(repository);
        }
        return fresh(tag, new Origin.TagAnswer(answer.digest(), answer.mediaType(), answer.sizeBytes()));
    }

    /** The lookup continues, so the hub's clients, which have no other source, may ask again at once. */
    TagOutcome late(ImageName tag, Duration within) {
        if (within.compareTo(timeouts.of(Wait.TAG).dividedBy(2)) >= 0) {
            slow.add(tag.source().wireHost());
        }
        return recorded(
                tag,
                tag.source().noun() + " did not answer within " + within.toSeconds() + " s",
                tag.source() instanceof Source.Hub ? Retry.pause(timeouts, 0) : Duration.ZERO);
    }

    /** The hub's callers choose among the records themselves. */
    private TagOutcome recorded(ImageName tag, String why, Duration retryAfter) {
        TagOutcome earlier = recall(tag)
                .map(known -> earlier(tag, known, why))
                .orElse(new TagOutcome.Unresolved(Reason.UNREACHABLE, why));
        return switch (earlier) {
            case TagOutcome.Unresolved none -> new TagOutcome.Unresolved(none.reason(), none.detail(), retryAfter);
            case TagOutcome.Resolved _ ->
                tag.source() instanceof Source.Hub && retryAfter.isPositive()
                        ? new TagOutcome.Unresolved(Reason.UNREACHABLE, why, retryAfter)
                        : earlier;
        };
    }

    /** Returns this node's own record for the tag, regardless of its age. */
    Optional<HomeAnswers.Recalled> recall(ImageName tag) {
        return verdicts.find(tag).filter(known -> !known.verdict().isRefusal() || !isImported(tag));
    }

    /** The refusal that rules out this answer, as a phrase for messages; empty if there is none. */
    Optional<String> refusal(ImageName tag, HomeAnswers.Recalled known) {
        if (known.verdict().isRefusal()) {
            String what = known.verdict().isDenial() ? "denied access to " : "did not have ";
            return Optional.of(what + tag + " " + Earlier.text(known.age()) + " ago");
        }
        return access.refusedAgo(tag.source())
                .filter(age -> age.compareTo(known.age()) <= 0 && !isImported(tag))
                .map(age -> "denied access to " + tag.source() + " " + Earlier.text(age) + " ago");
    }

    /** Uses an earlier answer during an outage, unless it was withdrawn or is too old. */
    TagOutcome earlier(ImageName tag, HomeAnswers.Recalled known, String why) {
        Optional<String> refusal = refusal(tag, known);
        if (refusal.isPresent()) {
            return new TagOutcome.Unresolved(Reason.UNREACHABLE, why + "; it " + refusal.get());
        }
        if (known.age().compareTo(staleMax) > 0) {
            return new TagOutcome.Unresolved(
                    Reason.UNREACHABLE,
                    why + "; its answer for " + tag + " from " + Earlier.text(known.age())
                            + " ago is too old to use ([mirror] tag_stale_max)");
        }
        return resolved(known, why);
    }

    static TagOutcome.Resolved resolved(HomeAnswers.Recalled known, String why) {
        HomeAnswers.Tag answer = known.tag();
        return new TagOutcome.Resolved(
                answer.digest(),
                answer.mediaType(),
                answer.sizeBytes(),
                Optional.of(new Earlier(known.age(), known.member(), why)));
    }

    /** Why the origin gave no conclusive answer about the tag; empty if it gave one. */
    Optional<String> outage(ImageName tag, TagOutcome outcome) {
        return switch (outcome) {
            case TagOutcome.Resolved resolved -> resolved.earlier().map(Earlier::why);
            case TagOutcome.Unresolved(Reason reason, String detail, var _) ->
                reason == Reason.UNREACHABLE
                                || reason == Reason.BUSY
                                || (isRefusal(outcome) && !isRecorded(tag, reason))
                        ? Optional.of(detail)
                        : Optional.empty();
        };
    }

    /** Whether the outcome is a 401, 403 or 404, conclusive or not. */
    static boolean isRefusal(TagOutcome outcome) {
        return outcome instanceof TagOutcome.Unresolved(Reason reason, String _, var _)
                && (reason == Reason.DENIED || reason == Reason.NOT_FOUND);
    }

    /** Conclusive refusals are recorded, except those of imported images. */
    private boolean isRecorded(ImageName tag, Reason reason) {
        return isImported(tag)
                || verdicts.verdict(tag)
                        .filter(last -> last.isRefusal() && last.isDenial() == (reason == Reason.DENIED))
                        .isPresent();
    }

    private void recordAccess(ImageName tag, boolean allowed) {
        if (tag.source() instanceof Repository) {
            access.record(tag.source(), allowed);
        }
    }

    /** Replaces the tag's record with a refusal, and notifies the ring if that withdraws a digest. */
    void refused(ImageName tag, OriginVerdict verdict) {
        if (!isImported(tag)
                && verdicts.record(tag, TagRecords.TagRecord.of(verdict, verdicts.now()))
                        .filter(before -> !before.verdict().isRefusal())
                        .isPresent()) {
            verdicts.announce(tag, true);
        }
    }

    private TagOutcome unresolved(ImageName tag, OriginException e) {
        String why = String.valueOf(e.getMessage());
        TagOutcome unresolved = new TagOutcome.Unresolved(e.reason(), why, e.retryAfter());
        boolean isDenial = e instanceof OriginException.Denied;
        if (isDenial) {
            log.warn("the origin denies {}: {}", tag, why);
        }
        if (e.extent() == OriginException.Extent.REPOSITORY) {
            recordAccess(tag, false);
        }
        if (e.extent() != OriginException.Extent.NONE) {
            refused(tag, isDenial ? OriginVerdict.DENIED : OriginVerdict.MISSING);
        } else if (isRefusal(unresolved) && recorded(tag, why, Duration.ZERO) instanceof TagOutcome.Resolved earlier) {
            return earlier;
        }
        return unresolved;
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
