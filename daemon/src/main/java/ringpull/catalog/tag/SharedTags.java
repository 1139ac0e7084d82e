package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.RequestKind;

/**
 * Resolves tags together with the other members: the tag's home asks the origin once for all requests within a second. A node
 * that is alone, or whose home does not answer, asks the origin itself. If that is unreachable, the latest answer that this
 * node or another member has is used, which may be a refusal. Digests from other members' records are used only in a ring with
 * certificates. Thread-safe.
 *
 * <p>A tag's digest cannot be verified, so the home is trusted like a registry. A 404 is shared like any other answer; a denial
 * applies only to members with the same credentials. A recalled answer carries its age, so forwarding never makes it look
 * newer.
 */
public final class SharedTags implements Tags {
    private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int REMEMBERED_MAX = 4_096;

    private static final FoldedLog log = FoldedLog.of(SharedTags.class);

    private final OriginTags origin;
    private final Timeouts timeouts;
    private final HomeAnswers homes;
    private final BooleanSupplier hasPeers;
    private final boolean mutualTls;
    private final LongSupplier nanoTime;
    private final Map<ImageName, Shared> asked = new ConcurrentHashMap<>();
    private final AtomicInteger waiting = new AtomicInteger();

    /** One request to the origin, shared by all callers that wait for it. */
    private static final class Shared {
        final CompletableFuture<TagOutcome> outcome = new CompletableFuture<>();
        volatile long answeredAt = Long.MAX_VALUE;

        boolean isOld(long now) {
            return outcome.isDone() && now - answeredAt > FRESH_NANOS;
        }
    }

    /**
     * @param homes the client for the homes of tags
     * @param hasPeers whether there are other members
     * @param mutualTls whether members are authenticated, so that records may be exchanged with them
     */
    public SharedTags(
            OriginTags origin,
            HomeAnswers homes,
            BooleanSupplier hasPeers,
            boolean mutualTls,
            LongSupplier nanoTime,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.origin = origin;
        this.homes = homes;
        this.hasPeers = hasPeers;
        this.mutualTls = mutualTls;
        this.nanoTime = nanoTime;
    }

    @Override
    public TagOutcome resolve(ImageName tag) throws InterruptedException {
        return resolve(tag, () -> {});
    }

    /** @param denialExpected runs before the lookup has ended, if this node's record or the home shows that the origin will deny it */
    TagOutcome resolve(ImageName tag, Runnable denialExpected) throws InterruptedException {
        if (origin.seemsPrivate(tag)) {
            denialExpected.run();
        }
        TagOutcome outcome = Tags.outlastingPauses(
                name -> hasPeers.getAsBoolean()
                        ? recalled(origin.despiteLimit(name, throughHome(name, denialExpected)), name)
                        : origin.resolve(name),
                tag,
                Wait.ORIGIN_FAULT_RUNTIME,
                timeouts);
        if (outcome instanceof TagOutcome.Resolved resolved) {
            homes.noteRoot(tag, resolved.digest());
            resolved.earlier().ifPresent(earlier -> log.warn("{}: {}", tag, earlier));
        }
        return outcome;
    }

    /** The last answer that this node or the ring has recorded, unless it is a refusal or too old. The origin is not asked. */
    public Optional<TagOutcome.Resolved> recorded(ImageName tag) throws InterruptedException {
        Optional<HomeAnswers.Recalled> known = origin.recall(tag);
        if (known.isEmpty() && mutualTls && hasPeers.getAsBoolean()) {
            known = homes.recall(tag);
        }
        Optional<TagOutcome.Resolved> resolved = known.map(answer -> origin.earlier(tag, answer, "it was not asked"))
                .filter(TagOutcome.Resolved.class::isInstance)
                .map(TagOutcome.Resolved.class::cast);
        resolved.ifPresent(root -> homes.noteRoot(tag, root.digest()));
        return resolved;
    }

    /** Asks the origin itself, for a caller that doubts the answer of the tag's home. */
    public TagOutcome withoutPeers(ImageName tag) throws InterruptedException {
        return origin.resolve(tag);
    }

    @Override
    public TagOutcome current(ImageName tag) throws InterruptedException {
        return hasPeers.getAsBoolean() ? throughHome(tag, () -> {}) : origin.current(tag);
    }

    private TagOutcome throughHome(ImageName tag, Runnable denialExpected) throws InterruptedException {
        long start = nanoTime.getAsLong();
        HomeAnswers.TagResolution resolution =
                homes.tag(tag, origin.limit(tag, timeouts.of(Wait.TAG).minus(timeouts.of(Wait.HOME_RECALL))));
        Duration took = Duration.ofNanos(nanoTime.getAsLong() - start);
        return switch (resolution) {
            case HomeAnswers.Tag fromHome -> origin.adopt(tag, fromHome);
            case HomeAnswers.NoDigest.ASKING -> origin.late(tag, took);
            case HomeAnswers.Busy(Duration retryAfter) -> {
                String why = tag.source().noun() + " is limiting the requests of another node";
                yield new TagOutcome.Unresolved(Reason.BUSY, why, retryAfter);
            }
            case HomeAnswers.NoDigest.ABSENT -> {
                origin.refused(tag, OriginVerdict.MISSING);
                yield new TagOutcome.Unresolved(
                        Reason.NOT_FOUND, tag.source().noun() + " reported to another node that there is no such tag");
            }
            case HomeAnswers.Denied denial -> {
                if (origin.sharesDenial(tag, denial)) {
                    denialExpected.run();
                }
                yield withoutHome(tag, took);
            }
            case HomeAnswers.NoDigest.UNKNOWN -> withoutHome(tag, took);
            case HomeAnswers.NoDigest.PAUSED -> {
                Optional<OriginException> pause =
                        homes.pauses().current(RequestKind.lookup(tag.source(), tag.reference()));
                yield pause.isPresent() ? origin.failed(tag, pause.get()) : withoutHome(tag, took);
            }
        };
    }

    private TagOutcome withoutHome(ImageName tag, Duration spent) throws InterruptedException {
        Duration left =
                timeouts.of(Wait.TAG).minus(timeouts.of(Wait.HOME_RECALL)).minus(spent);
        Duration within =
                left.compareTo(timeouts.of(Wait.TAG_ORIGIN_MIN)) < 0 ? timeouts.of(Wait.TAG_ORIGIN_MIN) : left;
        return answer(tag, origin.limit(tag, within)).orElseGet(() -> origin.late(tag, within));
    }

    /** If the origin did not respond, returns the newer of this node's record and the other members' records. */
    private TagOutcome recalled(TagOutcome own, ImageName tag) throws InterruptedException {
        Optional<String> why = origin.outage(tag, own);
        if (why.isEmpty() || (!mutualTls && own instanceof TagOutcome.Unresolved)) {
            return own;
        }
        Optional<HomeAnswers.Recalled> fromHome =
                askMembers(tag).filter(known -> mutualTls || known.verdict().isRefusal());
        if (fromHome.isEmpty() && own instanceof TagOutcome.Unresolved) {
            return own;
        }
        Optional<HomeAnswers.Recalled> known = origin.recall(tag);
        TagOutcome latest = Stream.concat(known.stream(), fromHome.stream())
                .min(Comparator.comparing(HomeAnswers.Recalled::age))
                .map(answer -> origin.earlier(tag, answer, why.get()))
                .orElse(own);
        boolean isExplained = OriginTags.isRefusal(own) || (known.isPresent() && own instanceof TagOutcome.Unresolved);
        return isExplained && latest instanceof TagOutcome.Unresolved ? own : latest;
    }

    OriginTags origin() {
        return origin;
    }

    /** The latest answer that this node or another member has, however old. */
    Optional<HomeAnswers.Recalled> last(ImageName tag) throws InterruptedException {
        Optional<HomeAnswers.Recalled> others = hasPeers.getAsBoolean()
                ? askMembers(tag).filter(known -> mutualTls || known.verdict().isRefusal())
                : Optional.empty();
        return Stream.concat(origin.recall(tag).stream(), others.stream())
                .min(Comparator.comparing(HomeAnswers.Recalled::age));
    }

    /** Asks about the tag and its repository at the same time. */
    private Optional<HomeAnswers.Recalled> askMembers(ImageName tag) throws InterruptedException {
        if (origin.isImported(tag)) {
            return homes.recall(tag);
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            if (tag.source() instanceof Repository) {
                var _ = threads.submit(() -> {
                    origin.access().recall(tag.source());
                    return null;
                });
            }
            return origin.access().verdicts().recall(tag, homes);
        }
    }

    /** The record for a member of an earlier release, which does not ask for refusals. */
    public Optional<HomeAnswers.Recalled> recall(ImageName tag) {
        return origin.recall(tag)
                .filter(known -> mutualTls && origin.refusal(tag, known).isEmpty());
    }

    /** The record of a tag or a repository, for a member with this credential. */
    public Optional<HomeAnswers.Recalled> recall(ImageName name, String credential) {
        return origin.access()
                .verdicts()
                .find(name, credential)
                .filter(known -> mutualTls || known.verdict().isRefusal() || Verdicts.isRepository(name));
    }

    /** Handles another member's notice. */
    public void receive(HomeAnswers.Notice notice) {
        if (!origin.isImported(notice.name())) {
            origin.access().receive(notice);
        }
    }

    /** The number of local and remote requests that are waiting for an origin to resolve a tag. */
    public int waiting() {
        return waiting.get();
    }

    /**
     * Answers as the tag's home. Returns only the origin's current answer, because the caller has its own records. The exception is a
     * recorded denial, which the caller verifies anyway. Only the caller that starts the lookup gets that at once. The others wait, so a crowd
     * still shares one request if the repository has become public, or the origin limits requests.
     */
    public HomeAnswers.TagResolution answerPeer(ImageName tag, Duration within) throws InterruptedException {
        Shared running = asked.get(tag);
        boolean seemsPrivate = (running == null || running.isOld(nanoTime.getAsLong())) && origin.seemsPrivate(tag);
        String credential = origin.access().credential(tag.source());
        return switch (answer(tag, seemsPrivate ? Duration.ZERO : within).orElse(null)) {
            case TagOutcome.Resolved(var digest, var mediaType, var sizeBytes, var earlier)
            when earlier.isEmpty() -> new HomeAnswers.Tag(digest, mediaType, sizeBytes, credential);
            case TagOutcome.Unresolved(Reason reason, String _, Duration retryAfter)
            when reason == Reason.BUSY -> new HomeAnswers.Busy(retryAfter);
            case TagOutcome.Unresolved missing
            when missing.reason() == Reason.NOT_FOUND
                    && origin.outage(tag, missing).isEmpty() -> HomeAnswers.NoDigest.ABSENT;
            case TagOutcome.Unresolved denied
            when denied.reason() == Reason.DENIED && origin.wasDenied(tag) -> new HomeAnswers.Denied(credential);
            case TagOutcome _ -> HomeAnswers.NoDigest.UNKNOWN;
            case null -> seemsPrivate ? new HomeAnswers.Denied(credential) : HomeAnswers.NoDigest.ASKING;
        };
    }

    /** Asks the origin, or shares another caller's running or recent request. Returns empty on timeout. */
    private Optional<TagOutcome> answer(ImageName tag, Duration within) throws InterruptedException {
        asked.values().removeIf(shared -> shared.isOld(nanoTime.getAsLong()));
        if (asked.size() >= REMEMBERED_MAX) {
            return Optional.of(origin.ask(tag, within));
        }
        Shared mine = new Shared();
        Shared shared = asked.putIfAbsent(tag, mine);
        if (shared == null) {
            // On its own thread, because the first caller may leave while others still wait.
            Thread.ofVirtual().name("tag").start(() -> ask(tag, mine));
            shared = mine;
        }
        waiting.incrementAndGet();
        try {
            return Tasks.within(within, shared.outcome, e -> new IllegalStateException("resolving " + tag, e));
        } finally {
            waiting.decrementAndGet();
        }
    }

    private void ask(ImageName tag, Shared mine) {
        try {
            TagOutcome outcome =
                    origin.ask(tag, timeouts.of(Wait.ORIGIN_CONTENT)); // each caller has a timeout of its own
            mine.answeredAt = nanoTime.getAsLong();
            if (origin.outage(tag, outcome).isPresent()) {
                asked.remove(tag, mine); // an outage is not cached
            }
            mine.outcome.complete(outcome);
        } catch (InterruptedException | RuntimeException e) {
            asked.remove(tag, mine);
            mine.outcome.completeExceptionally(e);
        }
    }
}
