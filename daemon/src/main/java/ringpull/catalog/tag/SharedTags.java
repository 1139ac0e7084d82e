package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import ringpull.cluster.swarm.HomeAnswers;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Verdict;
import ringpull.core.limits.FoldedLog;

/**
 * Resolves tags together with the other members: the tag's home asks the origin once for all who want to know within a second. A
 * node that is alone, or whose home does not answer, asks the origin itself. If that is unreachable, the latest answer is used that
 * this node or another member has, which may be a refusal. Digests from other members' records are used only in a ring with
 * certificates. Thread-safe.
 *
 * <p>Nobody can prove what a tag means, so the home is believed, as a registry is. That there is no such tag is shared like any
 * other answer; a denial applies only to members with the same credentials. A member that recalls an answer tells its age, so an
 * answer never grows younger by being passed on.
 */
public final class SharedTags implements Tags {
    private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int REMEMBERED_MAX = 4_096;

    /** Left for asking others when the origin has not answered. */
    private static final Duration RECALL = Duration.ofSeconds(1);

    /** What an origin is given at least, however long the tag's home took. */
    private static final Duration LEAST = Duration.ofSeconds(2);

    private static final FoldedLog log = FoldedLog.of(SharedTags.class);

    private final OriginTags origin;
    private final HomeAnswers homes;
    private final BooleanSupplier hasPeers;
    private final boolean mutualTls;
    private final LongSupplier nanoTime;
    private final Map<ImageName, Shared> asked = new ConcurrentHashMap<>();
    private final AtomicInteger waiting = new AtomicInteger();

    /** One question to the origin, and all who wait for its answer. */
    private static final class Shared {
        final CompletableFuture<TagOutcome> outcome = new CompletableFuture<>();
        volatile long answeredAt = Long.MAX_VALUE;

        boolean isOld(long now) {
            return outcome.isDone() && now - answeredAt > FRESH_NANOS;
        }
    }

    /**
     * @param homes the way to the homes of tags
     * @param hasPeers whether there are other members
     * @param mutualTls whether members prove who they are, so that their records may be believed, and told them
     */
    public SharedTags(
            OriginTags origin, HomeAnswers homes, BooleanSupplier hasPeers, boolean mutualTls, LongSupplier nanoTime) {
        this.origin = origin;
        this.homes = homes;
        this.hasPeers = hasPeers;
        this.mutualTls = mutualTls;
        this.nanoTime = nanoTime;
    }

    @Override
    public TagOutcome resolve(ImageName tag) throws InterruptedException {
        TagOutcome outcome = resolveInCompany(tag);
        if (outcome instanceof TagOutcome.Resolved resolved) {
            resolved.earlier().ifPresent(earlier -> log.warn("{}: {}", tag, earlier));
        }
        return outcome;
    }

    private TagOutcome resolveInCompany(ImageName tag) throws InterruptedException {
        if (!hasPeers.getAsBoolean()) {
            return origin.resolve(tag);
        }
        long start = nanoTime.getAsLong();
        HomeAnswers.Meaning said = homes.tag(tag, OriginTags.ANSWER_MAX.minus(RECALL));
        Duration took = Duration.ofNanos(nanoTime.getAsLong() - start);
        return switch (said) {
            case HomeAnswers.Tag told -> origin.told(tag, told);
            case HomeAnswers.Unsaid.ASKING -> recalled(origin.late(tag, took), tag);
            case HomeAnswers.Busy(Duration retryAfter) -> {
                String why = "the registry told another member to wait";
                yield recalled(
                        origin.despiteLimit(tag, new TagOutcome.Unresolved(OriginTags.BUSY, why, retryAfter)), tag);
            }
            case HomeAnswers.Unsaid.ABSENT -> {
                origin.refused(tag, Verdict.MISSING);
                yield new TagOutcome.Unresolved(
                        OriginTags.ABSENT, "the registry told another member that there is no such tag");
            }
            case HomeAnswers.Unsaid.UNKNOWN -> {
                Duration left = OriginTags.ANSWER_MAX.minus(RECALL).minus(took);
                yield recalled(together(tag, left.compareTo(LEAST) < 0 ? LEAST : left), tag);
            }
        };
    }

    /** If the origin did not answer: the later of this node's record and of what other members know. */
    private TagOutcome recalled(TagOutcome own, ImageName tag) throws InterruptedException {
        Optional<String> why = origin.outage(tag, own);
        if (why.isEmpty() || (!mutualTls && own instanceof TagOutcome.Unresolved)) {
            return own;
        }
        Optional<HomeAnswers.Recalled> told =
                askMembers(tag).filter(known -> mutualTls || known.verdict().isRefusal());
        if (told.isEmpty() && own instanceof TagOutcome.Unresolved) {
            return own;
        }
        Optional<HomeAnswers.Recalled> known = origin.recall(tag);
        TagOutcome latest = Stream.concat(known.stream(), told.stream())
                .min(Comparator.comparing(HomeAnswers.Recalled::age))
                .map(answer -> origin.earlier(tag, answer, why.get()))
                .orElse(own);
        boolean isExplained = OriginTags.isRefusal(own) || (known.isPresent() && own instanceof TagOutcome.Unresolved);
        return isExplained && latest instanceof TagOutcome.Unresolved ? own : latest;
    }

    /** Asks about the tag and its repository at the same time. */
    private Optional<HomeAnswers.Recalled> askMembers(ImageName tag) throws InterruptedException {
        if (origin.isImported(tag)) {
            return homes.recall(tag);
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            if (RepositoryAccess.isRegistry(tag.repository())) {
                var _ = threads.submit(() -> {
                    origin.access().recall(tag.repository());
                    return null;
                });
            }
            return origin.access().verdicts().recall(tag, homes);
        }
    }

    /** What this node tells a member that cannot reach the origin and does not ask for refusals. */
    public Optional<HomeAnswers.Recalled> recall(ImageName tag) {
        return origin.recall(tag)
                .filter(known -> mutualTls && origin.refusal(tag, known).isEmpty());
    }

    /** What this node tells a member that has this credential about a tag or a repository. */
    public Optional<HomeAnswers.Recalled> recall(ImageName name, String credential) {
        return origin.access()
                .verdicts()
                .find(name, credential)
                .filter(known -> mutualTls || known.verdict().isRefusal() || Verdicts.isRepository(name));
    }

    /** Takes in another member's notice. */
    public void receive(HomeAnswers.Notice notice) {
        if (!origin.isImported(notice.name())) {
            origin.access().receive(notice);
        }
    }

    /** Askers, here and at other members, that wait for an origin to say what a tag means. */
    public int waiting() {
        return waiting.get();
    }

    /** What this node tells as the tag's home: only what the origin says now, as whoever asks has records of its own. */
    public HomeAnswers.Meaning tell(ImageName tag, Duration within) throws InterruptedException {
        return switch (answer(tag, within).orElse(null)) {
            case TagOutcome.Resolved(var digest, var mediaType, var sizeBytes, var earlier)
            when earlier.isEmpty() ->
                new HomeAnswers.Tag(
                        digest, mediaType, sizeBytes, origin.access().verdicts().credential(tag.repository()));
            case TagOutcome.Unresolved(String reason, String _, Duration retryAfter)
            when reason.equals(OriginTags.BUSY) -> new HomeAnswers.Busy(retryAfter);
            case TagOutcome.Unresolved missing
            when missing.reason().equals(OriginTags.ABSENT)
                    && origin.outage(tag, missing).isEmpty() -> HomeAnswers.Unsaid.ABSENT;
            case TagOutcome _ -> HomeAnswers.Unsaid.UNKNOWN;
            case null -> HomeAnswers.Unsaid.ASKING;
        };
    }

    private TagOutcome together(ImageName tag, Duration within) throws InterruptedException {
        Optional<TagOutcome> answer = answer(tag, within);
        return answer.isPresent() ? origin.despiteLimit(tag, answer.get()) : origin.late(tag, within);
    }

    /** Asks the origin, or shares what another asker got or is getting; empty if it takes longer. */
    private Optional<TagOutcome> answer(ImageName tag, Duration within) throws InterruptedException {
        asked.values().removeIf(shared -> shared.isOld(nanoTime.getAsLong()));
        if (asked.size() >= REMEMBERED_MAX) {
            return Optional.of(origin.ask(tag, within));
        }
        Shared mine = new Shared();
        Shared shared = asked.putIfAbsent(tag, mine);
        if (shared == null) {
            // Whoever asked first may go, and the others still wait.
            Thread.ofVirtual().name("tag").start(() -> ask(tag, mine));
            shared = mine;
        }
        waiting.incrementAndGet();
        try {
            return Optional.of(shared.outcome.get(within.toNanos(), TimeUnit.NANOSECONDS));
        } catch (TimeoutException e) {
            return Optional.empty();
        } catch (ExecutionException e) {
            throw new IllegalStateException("asking what " + tag + " means", e.getCause());
        } finally {
            waiting.decrementAndGet();
        }
    }

    private void ask(ImageName tag, Shared mine) {
        try {
            TagOutcome outcome = origin.ask(tag, OriginTags.ANSWER_MAX);
            mine.answeredAt = nanoTime.getAsLong();
            if (origin.outage(tag, outcome).isPresent()) {
                asked.remove(tag, mine); // for those who wait now, and nobody later
            }
            mine.outcome.complete(outcome);
        } catch (InterruptedException | RuntimeException e) {
            asked.remove(tag, mine);
            mine.outcome.completeExceptionally(e);
        }
    }
}
