package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.tag.SilentOrigins.Place;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeNames;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginReply;

/**
 * The lookups that members make for each other. The hub counts requests, so the home of a path asks it for all members, and is trusted like the
 * hub. A node that is alone, or whose home has no answer, asks the hub itself. Thread-safe.
 */
public final class SharedTags implements HomeNames, AutoCloseable {
    private static final Duration POLL = Duration.ofMillis(100);

    private final Lookups lookups;
    private final RecordedTags records;
    private final Verdicts verdicts;
    private final Timeouts timeouts;

    /** Whether the last lookup has met an outage. The next one then does not wait for its home to fail first. */
    private volatile boolean isFailing;

    public SharedTags(Origin origin, RecordedTags records, LongSupplier nanoTime, Timeouts timeouts) {
        this.lookups = new Lookups(origin, records, nanoTime, timeouts);
        this.records = records;
        this.verdicts = records.access().verdicts();
        this.timeouts = timeouts;
    }

    Lookups lookups() {
        return lookups;
    }

    public SilentOrigins silent() {
        return lookups.silent;
    }

    public RecordedTags records() {
        return records;
    }

    /** The caller of {@link #resolve}, which has the records. */
    public interface Caller {
        /** Whether the answer can change, so that it must be to a request that begins now. */
        boolean mayChange();

        Wait silenceLimit();

        boolean hasRecord() throws InterruptedException;
    }

    /** Returns the hub's answer or failure, and never a record. Without a record, the caller waits even for a silent hub. Blocks. */
    public TagOutcome resolve(ImageName path, Caller caller) throws InterruptedException {
        lookups.waiting.incrementAndGet();
        try (Question question = new Question(path, caller)) {
            TagOutcome outcome = question.await();
            if (outcome.isAnswer() && caller.mayChange()) {
                lookups.silent.answered(Place.of(path));
            }
            isFailing = outcome.isOutage();
            return outcome;
        } finally {
            lookups.waiting.decrementAndGet();
        }
    }

    /** One caller's question to the home, and to the hub itself if the home fails or stays without a response. Used by one thread. */
    private final class Question implements AutoCloseable {
        private final ImageName path;
        private final Caller caller;
        private final Instant asked = records.now();

        /** Has the hub's responses to the home and to this node. */
        private final ResponseWatch watch;

        private final Future<HomeAnswers.TagResolution> home;
        private Lookups.@Nullable Lookup own;
        private @Nullable Boolean hasRecord;

        Question(ImageName path, Caller caller) {
            this.path = path;
            this.caller = caller;
            this.watch = new ResponseWatch(timeouts.clock(), NameRequest.HEAD, caller.mayChange(), false);
            this.home = verdicts.hasPeers()
                    ? Tasks.start("home", () -> verdicts.peers().tag(path, caller.mayChange(), watch))
                    : CompletableFuture.completedFuture(HomeAnswers.NoDigest.UNKNOWN);
        }

        TagOutcome await() throws InterruptedException {
            Duration limit = timeouts.of(caller.silenceLimit());
            while (true) {
                boolean isDoubtful = isFailing || watch.silence().compareTo(limit.dividedBy(2)) >= 0;
                if (isDoubtful && caller.mayChange() && hasRecord()) {
                    var _ = own();
                }
                Optional<TagOutcome> outcome = poll();
                if (outcome.isPresent()) {
                    return outcome.get();
                }
                boolean isSilent = watch.silence().compareTo(limit) >= 0;
                if ((isSilent || lookups.silent.isStillSilent(Place.of(path), watch)) && hasRecord()) {
                    if (isSilent && caller.mayChange()) {
                        lookups.silent.found(Place.of(path), watch);
                    }
                    return new TagOutcome.Unresolved(
                            Reason.UNREACHABLE, path.source().noun() + " is silent", Duration.ZERO, OriginReply.DOWN);
                }
            }
        }

        /** Waits briefly. A failure of this node counts only when the home has failed too. */
        private Optional<TagOutcome> poll() throws InterruptedException {
            Optional<HomeAnswers.TagResolution> fromHome =
                    Tasks.within(POLL, home, e -> new IllegalStateException("resolving " + path, e));
            if (fromHome.orElse(null) instanceof HomeAnswers.Tag(var digest, var mediaType, long sizeBytes)) {
                return Optional.of(records.found(path, new Origin.TagAnswer(digest, mediaType, sizeBytes), asked));
            }
            if (fromHome.isEmpty() && own == null) {
                return Optional.empty();
            }
            Lookups.Lookup lookup = own();
            Optional<TagOutcome> outcome = lookup.await(fromHome.isPresent() ? POLL : Duration.ZERO);
            lookup.watch.lastResponse().ifPresent(watch::responded);
            // The hub states the end of a rate limit exactly, so only the pause after a server error may be out of
            // date.
            if (lookup.wasHeldBack()
                    && outcome.filter(TagOutcome::isOutage).isPresent()
                    && caller.mayChange()
                    && hasRecord()) {
                own = lookups.despitePause(path, NameRequest.HEAD);
                return Optional.empty();
            }
            return outcome.filter(result -> result.isAnswer() || fromHome.isPresent());
        }

        private Lookups.Lookup own() {
            if (own == null) {
                own = caller.mayChange() ? lookups.next(path, NameRequest.HEAD) : lookups.running(path);
            }
            return own;
        }

        private boolean hasRecord() throws InterruptedException {
            if (hasRecord == null) {
                hasRecord = caller.hasRecord();
            }
            return hasRecord;
        }

        @Override
        public void close() {
            home.cancel(true);
        }
    }

    /** The number of local and remote requests that are waiting for a lookup. */
    public int waiting() {
        return lookups.waiting.get();
    }

    @Override
    public HomeAnswers.TagResolution lookUp(ImageName tag, OptionalLong since) throws InterruptedException {
        long nowNanos = lookups.now();
        long sinceNanos = since.orElse(0) == 0 || since.getAsLong() - nowNanos > 0 ? nowNanos : since.getAsLong();
        Lookups.Lookup lookup =
                since.isPresent() ? lookups.since(tag, NameRequest.HEAD, sinceNanos) : lookups.recent(tag);
        lookups.waiting.incrementAndGet();
        try {
            return switch (lookup.await(timeouts.of(Wait.HOME_ANSWER)).orElse(null)) {
                case TagOutcome.Resolved(var digest, var mediaType, var sizeBytes, var _) ->
                    new HomeAnswers.Tag(digest, mediaType, sizeBytes);
                case TagOutcome.Unresolved missing
                when missing.isAnswer() && missing.reason() == Reason.NOT_FOUND -> HomeAnswers.NoDigest.ABSENT;
                case TagOutcome.Unresolved _ -> HomeAnswers.NoDigest.UNKNOWN;
                case null -> new HomeAnswers.Asking(sinceNanos, lookup.watch.lastResponse());
            };
        } finally {
            lookups.waiting.decrementAndGet();
        }
    }

    @Override
    public boolean reachesRegistry(ImageName name, HomeAnswers.Reader member) throws InterruptedException {
        return name.source() instanceof Repository
                && member.endpoints().equals(verdicts.reader(name.source()).endpoints())
                && lookups.running(name)
                        .await(timeouts.of(Wait.WITNESS))
                        .filter(TagOutcome::isAnswer)
                        .isPresent();
    }

    @Override
    public void logIn(ImageName name) throws InterruptedException {
        if (name.source() instanceof Repository
                && !records.access().status(name.source()).isRefusal()) {
            lookups.logIn(name);
        }
    }

    @Override
    public Optional<HomeAnswers.Recalled> recall(ImageName name, Optional<HomeAnswers.Reader> reader) {
        return reader.isPresent() ? records.forMember(name, reader.get()) : records.forMember(name);
    }

    @Override
    public void receive(HomeAnswers.Notice notice) {
        records.receive(notice);
    }

    @Override
    public void close() {
        lookups.close();
    }
}
