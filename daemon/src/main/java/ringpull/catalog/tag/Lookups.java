package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Caches;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.store.TagRecords;

/**
 * This node's running requests for names. A caller shares only a request that begins after its own call, because a name may move at any
 * time. An answer is recorded even if nobody waits for it any longer. Thread-safe.
 */
final class Lookups implements AutoCloseable {
    /** Callers that arrive during a lookup share the next one, which begins this long after the running one at the latest. */
    private static final Duration SPACING = Duration.ofMillis(100);

    /** How long an answer serves callers that accept a recent one. */
    private static final Duration RECENT = Duration.ofSeconds(1);

    private static final int NAMES_MAX = 4_096;

    private final Origin origin;
    private final RecordedTags records;
    private final LongSupplier nanoTime;
    private final Timeouts timeouts;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    /** The running lookups of each name, and the latest finished one, in the order of their starts. Guarded by this object's monitor. */
    private final Map<ImageName, List<Lookup>> byName = Caches.map(NAMES_MAX);

    final SilentOrigins silent;

    /** The callers that are waiting for an answer. */
    final AtomicInteger waiting = new AtomicInteger();

    Lookups(Origin origin, RecordedTags records, LongSupplier nanoTime, Timeouts timeouts) {
        this.origin = origin;
        this.records = records;
        this.nanoTime = nanoTime;
        this.timeouts = timeouts;
        this.silent = new SilentOrigins(timeouts);
    }

    /** One lookup at the origin. */
    final class Lookup {
        final CompletableFuture<TagOutcome> outcome = new CompletableFuture<>();
        final ResponseWatch watch;
        private final ImageName name;
        private final long startNanos;
        private final boolean ignoresPause;
        private volatile long endNanos;

        private Lookup(ImageName name, NameRequest request, long startNanos, boolean ignoresPause) {
            this.name = name;
            this.startNanos = startNanos;
            this.ignoresPause = ignoresPause;
            this.watch = silent.watch(name, request, ignoresPause);
        }

        private boolean serves(NameRequest request, long sinceNanos) {
            return watch.request() == request && startNanos - sinceNanos >= 0;
        }

        /** Returns empty on timeout. */
        Optional<TagOutcome> await(Duration timeout) throws InterruptedException {
            return Tasks.within(timeout, outcome, e -> new IllegalStateException("resolving " + name, e));
        }

        /** Whether a pause has failed this lookup before it could send a request. */
        boolean wasHeldBack() {
            return outcome.getNow(null) instanceof TagOutcome.Unresolved failed
                    && failed.retryAfter().isPositive()
                    && !ignoresPause
                    && !watch.hasSent();
        }

        private void run() {
            try {
                TagOutcome result = ask();
                if (result.isAnswer()) {
                    silent.answered(SilentOrigins.Place.of(name));
                }
                endNanos = nanoTime.getAsLong();
                outcome.complete(result);
            } catch (RuntimeException | Error e) {
                outcome.completeExceptionally(e);
            }
        }

        private TagOutcome ask() {
            try {
                TimeUnit.NANOSECONDS.sleep(startNanos - nanoTime.getAsLong());
                if (Verdicts.isRepository(name)) { // no manifest has this digest, and its record is the repository's
                    return new TagOutcome.Unresolved(Reason.NOT_FOUND, "there is no " + name);
                }
                Instant asked = records.now();
                try {
                    Origin.TagAnswer answer = origin.resolve(name.source(), name.reference());
                    boolean wasRefused = records.isRefused(name.source(), answer.digest());
                    TagOutcome found = records.found(name, answer, asked);
                    if (wasRefused && !watch.request().isDownload()) {
                        recheck(answer.digest()); // a scanner may refuse only its download
                    }
                    return found;
                } catch (OriginException e) {
                    Optional<Digest> named = records.failed(name, e, asked);
                    if (named.isPresent()) {
                        recheck(named.get());
                    }
                    return TagOutcome.Unresolved.of(e);
                }
            } catch (InterruptedException e) {
                return TagOutcome.Unresolved.of(OriginException.stopping(e));
            }
        }

        /** Settles the record of a manifest that this lookup has changed without asking for its download. */
        private void recheck(Digest manifest) throws InterruptedException {
            var _ = next(new ImageName(name.source(), manifest.toString()), NameRequest.GET_OF_PART)
                    .await(timeouts.of(Wait.ORIGIN_FAULT_BRIEF));
        }
    }

    long now() {
        return nanoTime.getAsLong();
    }

    /** Returns a lookup that begins after this call. */
    Lookup next(ImageName name, NameRequest request) {
        return since(name, request, now());
    }

    /** Returns a lookup that has begun, or will begin, at this time of {@link #now} or later. */
    Lookup since(ImageName name, NameRequest request, long sinceNanos) {
        return joinOrStart(name, request, lookup -> lookup.serves(request, sinceNanos), false);
    }

    /** As {@link #next}, but its first request is sent even if the origin is paused. A pause alone must not make a record stand in. */
    Lookup despitePause(ImageName name, NameRequest request) {
        long nowNanos = now();
        return joinOrStart(name, request, lookup -> lookup.ignoresPause && lookup.serves(request, nowNanos), true);
    }

    /** Returns any running lookup, or a new one. */
    Lookup running(ImageName name) {
        return joinOrStart(name, NameRequest.QUICK_HEAD, lookup -> !lookup.outcome.isDone(), false);
    }

    /** As {@link #running}, but an answer of the last second will do too. */
    Lookup recent(ImageName name) {
        return joinOrStart(
                name,
                NameRequest.QUICK_HEAD,
                lookup -> !lookup.outcome.isDone()
                        || (lookup.outcome.state() == Future.State.SUCCESS
                                && lookup.outcome.resultNow().isAnswer()
                                && now() - lookup.endNanos <= RECENT.toNanos()),
                false);
    }

    private synchronized Lookup joinOrStart(
            ImageName name, NameRequest request, Predicate<Lookup> serves, boolean ignoresPause) {
        List<Lookup> known = byName.getOrDefault(name, List.of());
        Optional<Lookup> finished = known.reversed().stream()
                .filter(lookup -> lookup.outcome.isDone())
                .findFirst();
        Optional<Lookup> shared =
                finished.filter(serves).or(() -> known.stream().filter(serves).findFirst());
        if (shared.isPresent()) {
            return shared.get();
        }
        List<Lookup> kept = new ArrayList<>(known);
        kept.removeIf(lookup -> lookup.outcome.isDone() && !finished.equals(Optional.of(lookup)));
        long nowNanos = now();
        long delayNanos = kept.isEmpty() || kept.getLast().outcome.isDone()
                ? 0
                : Math.clamp(kept.getLast().startNanos + SPACING.toNanos() - nowNanos, 0, SPACING.toNanos());
        Lookup lookup = new Lookup(name, request, nowNanos + delayNanos, ignoresPause);
        kept.add(lookup);
        byName.put(name, kept);
        try {
            threads.execute(() -> lookup.watch.run(lookup::run));
        } catch (RejectedExecutionException e) {
            lookup.outcome.complete(TagOutcome.Unresolved.of(OriginException.stopping(e)));
        }
        return lookup;
    }

    /** Lets the origin's client get a token, because downloads will follow. */
    void logIn(ImageName name) throws InterruptedException {
        try {
            origin.logInAhead(
                    name.source(),
                    ContentKind.MANIFEST,
                    Digest.tryParse(name.reference()).orElse(TagRecords.NO_DIGEST));
        } catch (OriginException e) {
            // The download tries again, and reports the cause.
        }
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
