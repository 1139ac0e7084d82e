package ringpull.origin;

import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.OriginPause.Requests;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;
import ringpull.origin.PauseBook.Decision;
import ringpull.origin.PauseBook.Event;
import ringpull.origin.PauseBook.Report;

/**
 * Holds back this node's requests to origins that have answered 429 or a server error. Every request passes {@link #attempt}, so a failing origin
 * gets only probes, however often its callers repeat their requests.
 *
 * <p>A node knows a pause from its own failure, or from the member that read the origin for it. Only then does it ask the pause's home, whose
 * {@link PauseBook} decides how wide the pause is, and grants one probe at a time. Requests to a healthy origin cost no message. See
 * docs/design/downloads.md. Thread-safe.
 */
public final class Pauses {
    /** This node's name in its own book. */
    private static final String SELF = "";

    private static final int LISTED_MAX = 32_768;
    private static final int URLS_MAX = 10_000;
    private static final int PROBLEMS_MAX = 10;

    private final Timeouts timeouts;
    private final Home home;
    private final Executor background;
    private final PauseBook own;
    private final Map<OriginPause.Key, Known> known = Caches.map(PauseBook.PAUSES_MAX);

    /** For each item that was refused, when the home is asked about it again. */
    private final Map<OriginPause.Key, Long> refusedUntilNanos = Caches.map(PauseBook.PAUSES_MAX);

    /** The groups whose last request has failed. Their home must learn of the next success. */
    private final Set<OriginPause.Key> failing = Caches.set(PauseBook.PAUSES_MAX);

    private final Set<Digest> listed = Caches.set(LISTED_MAX);
    private final Map<Source, RequestKind> urls = Caches.map(URLS_MAX);
    private volatile Function<Source, String> routes = _ -> "";

    /** The member that decides about a group's pauses. */
    @FunctionalInterface
    public interface Home {
        /** Blocks briefly. Returns empty if this node must decide. */
        Optional<Decision> decide(Report report) throws InterruptedException;
    }

    /**
     * @param ownMessage for this node's status; it may name a URL that the pause hides
     * @param askNanos when a probe may be due, or may have ended the pause
     */
    private record Known(OriginPause pause, String ownMessage, long sinceNanos, long untilNanos, long askNanos) {}

    /** Permission to send one request. */
    public record Turn(RequestKind kind, boolean isProbe) {}

    /** Creates pauses that are not shared. */
    public Pauses(Timeouts timeouts) {
        this(timeouts, _ -> Optional.empty(), Runnable::run);
    }

    /** @param background reports successes, so that they delay no download */
    public Pauses(Timeouts timeouts, Home home, Executor background) {
        this.timeouts = timeouts;
        this.home = home;
        this.background = background;
        this.own = new PauseBook(timeouts);
    }

    /** Sets what identifies this node's credentials and endpoints for a source. Members share a pause only if theirs are equal. */
    public void identifyRoutesWith(Function<Source, String> route) {
        routes = route;
    }

    /** Records that a manifest or a tag names this digest, so that its failure says something about its repository. */
    public void markListed(Digest digest) {
        listed.add(digest);
    }

    /** Records which requests the hash of a URL stands for, so that {@link #current} finds the pause of its download. */
    public void identify(Source url, RequestKind kind) {
        urls.put(url, kind);
    }

    /** Decides about another member's request, as the home. */
    public Decision decide(String member, Report report) {
        return own.decide(member, report);
    }

    /** Makes one attempt, unless such requests are paused. The exception for a pause has its remaining time. */
    public <T> T attempt(RequestKind kind, Retry.Call<T, OriginException> request)
            throws OriginException, InterruptedException {
        Turn turn = begin(kind);
        T answer;
        try {
            answer = send(turn, request);
        } catch (OriginException e) {
            throw failed(turn, e);
        }
        succeeded(turn);
        return answer;
    }

    /** Like {@link #attempt}, but also sent during a pause. Such a request can end the pause, and does not prolong it. */
    public <T> T attemptDespitePause(RequestKind kind, Retry.Call<T, OriginException> request)
            throws OriginException, InterruptedException {
        if (known(kind).findAny().isEmpty()) {
            return attempt(kind, request);
        }
        Turn turn = new Turn(kind, true);
        T answer;
        try {
            answer = request.run();
        } catch (OriginException e) {
            throw e.status() == 0 ? failed(turn, e) : e;
        }
        succeeded(turn);
        return answer;
    }

    /** Large stores fail a small share of all requests with 500. That is no overload, so one repetition precedes the pause. */
    private <T> T send(Turn turn, Retry.Call<T, OriginException> request) throws OriginException, InterruptedException {
        try {
            return request.run();
        } catch (OriginException e) {
            if (e.status() == 0
                    || e.isOverload()
                    || turn.isProbe
                    || current(turn.kind).isPresent()) {
                throw e;
            }
            return request.run();
        }
    }

    /** The first step of {@link #attempt}. The caller ends the turn with {@link #failed} or {@link #succeeded}. */
    public Turn begin(RequestKind kind) throws OriginException, InterruptedException {
        if (known(kind).findAny().isEmpty()) {
            return new Turn(kind, false);
        }
        OriginPause.Key item = key(kind);
        long nowNanos = now();
        Optional<OriginPause> pause = widest(kind, _ -> true)
                .filter(left -> left.remaining().isPositive())
                .filter(_ -> nowNanos - refusedUntilNanos.getOrDefault(item, nowNanos) < 0);
        Decision decision = pause.isPresent() ? new Decision(pause, false) : report(kind, Report.of(Event.ASKED, item));
        if (decision.pause().isPresent()) {
            throw failure(decision.pause().get());
        }
        return new Turn(kind, decision.isProbe());
    }

    private static OriginException failure(OriginPause pause) {
        return OriginException.of(pause, pause.isRingWide());
    }

    /** Returns the exception for the caller. Any response but 429 or a server error shows that the origin works. */
    public OriginException failed(Turn turn, OriginException failure) throws InterruptedException {
        if (failure.status() == 0) {
            if (failure instanceof OriginException.NotFound || failure instanceof OriginException.Denied) {
                succeeded(turn);
            }
            return failure instanceof OriginException.Unreachable lost && !lost.isUntrusted()
                    ? lost.unanswered()
                    : failure;
        }
        OriginPause.Key item = key(turn.kind);
        String message = SafeText.shorten(String.valueOf(failure.getMessage()), OriginPause.TEXT_CHARS_MAX / 2, "…");
        OriginPause cause = new OriginPause(
                item,
                false,
                failure.status(),
                // Other members and users must not see a URL's path.
                item.requests() == Requests.WEB ? item.group() + " answered " + failure.status() : message,
                failure.retryAfter());
        failing.add(item.wholeGroup());
        Report report = new Report(turn.isProbe ? Event.PROBE_FAILED : Event.FAILED, cause, concernsGroup(cause));
        OriginPause pause = report(turn.kind, report).pause().orElse(cause);
        keep(pause, message);
        // This caller comes a little late for the next probe. The fault may be its own, and another request then ends
        // the pause.
        long lateNanos = Retry.pause(timeouts, 0).toNanos() / 10;
        return failure(pause.lasting(pause.remaining().toNanos() + lateNanos)).withMessage(message);
    }

    /** A client must not pause the requests of others by provoking errors with names that it has made up. */
    private boolean concernsGroup(OriginPause failure) {
        return switch (failure.key().requests()) {
            case MANIFESTS, BLOBS ->
                Digest.tryParse(failure.key().item()).filter(listed::contains).isPresent();
            case LOOKUPS, HUB_FILES, HUB_API -> failure.isRateLimit();
            case HUB_CONTENT, WEB -> true;
        };
    }

    public void succeeded(Turn turn) {
        if (known.isEmpty()) {
            return;
        }
        OriginPause.Key item = key(turn.kind);
        if (!failing.remove(item.wholeGroup())
                && !turn.isProbe
                && known(turn.kind).findAny().isEmpty()) {
            return;
        }
        if (turn.isProbe) {
            forget(item);
        }
        background.execute(() -> {
            try {
                var _ = report(turn.kind, Report.of(turn.isProbe ? Event.PROBE_SUCCEEDED : Event.SUCCEEDED, item));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private Decision report(RequestKind kind, Report report) throws InterruptedException {
        Optional<Decision> shared = kind.isShared() ? home.decide(report) : Optional.empty();
        Decision decision = shared.orElseGet(() -> own.decide(SELF, report));
        OriginPause.Key item = report.pause().key();
        if (decision.pause().isPresent()) {
            keep(decision.pause().get());
            refusedUntilNanos.put(item, askNanos(decision.pause().get()));
        } else if (!decision.isProbe()) {
            forget(item);
        }
        return decision;
    }

    private void forget(OriginPause.Key item) {
        known.remove(item);
        known.remove(item.wholeGroup());
    }

    private void keep(OriginPause pause) {
        keep(
                pause,
                find(pause.key())
                        .filter(old -> old.pause.message().equals(pause.message()))
                        .map(Known::ownMessage)
                        .orElse(pause.message()));
    }

    private void keep(OriginPause pause, String ownMessage) {
        long nowNanos = now();
        long leftNanos = PauseBook.bounded(pause).remaining().toNanos();
        Known before = find(pause.key()).orElse(null);
        known.put(
                pause.key(),
                new Known(
                        pause,
                        ownMessage,
                        before == null ? nowNanos : before.sinceNanos,
                        nowNanos + leftNanos,
                        askNanos(pause)));
    }

    private long askNanos(OriginPause pause) {
        return now()
                + Math.min(
                        pause.remaining().toNanos(),
                        Retry.longestPause(timeouts).toNanos());
    }

    /** Records a pause that another member has passed on, unless it is only that member's. Requests then need the consent of its home. */
    public void adopt(OriginPause pause) {
        if (pause.isRingWide()
                && (pause.remaining().isPositive() || find(pause.key()).isEmpty())) {
            keep(pause);
        }
    }

    /** Returns the failure of such a request, if it is paused now and no probe may be due. Asks nobody. */
    public Optional<OriginException> current(RequestKind kind) {
        return widest(
                        urls.getOrDefault(kind.source(), kind),
                        pause -> now() - pause.askNanos < 0 || PauseBook.isHubLimit(pause.pause))
                .filter(pause -> pause.remaining().isPositive())
                .map(Pauses::failure);
    }

    /** Whether such requests have recently been paused, and none has succeeded since. */
    public boolean followsFailure(RequestKind kind) {
        return known(kind).findAny().isPresent();
    }

    /** Whether such requests have recently met a server error, and none has succeeded since. */
    public boolean followsServerError(RequestKind kind) {
        return known(kind).anyMatch(pause -> !pause.pause.isRateLimit());
    }

    /** Returns the pause for a member whose request to this node has failed, also if a probe is due. */
    public Optional<OriginPause> forMember(RequestKind kind) {
        return widest(kind, _ -> true)
                .map(pause -> pause.lasting(Math.max(
                        pause.remaining().toNanos(), Retry.pause(timeouts, 0).toNanos())));
    }

    /** Prefers a pause that has not ended, and then one that other members should learn. */
    private Optional<OriginPause> widest(RequestKind kind, Predicate<Known> counts) {
        return known(kind)
                .filter(counts)
                .map(this::remaining)
                .max(Comparator.comparing(
                                (OriginPause pause) -> pause.remaining().isPositive())
                        .thenComparing(OriginPause::isRingWide)
                        .thenComparing(OriginPause::remaining));
    }

    private Stream<Known> known(RequestKind kind) {
        if (known.isEmpty()) {
            return Stream.empty(); // a key may need a file of credentials
        }
        OriginPause.Key item = key(kind);
        return Stream.of(item.wholeGroup(), item).flatMap(key -> find(key).stream());
    }

    private Optional<Known> find(OriginPause.Key key) {
        Known pause = known.get(key);
        if (pause != null && now() - pause.untilNanos > timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL)) {
            known.remove(key, pause);
            return Optional.empty();
        }
        return Optional.ofNullable(pause);
    }

    private OriginPause.Key key(RequestKind kind) {
        OriginPause.Key key = kind.key();
        String login = kind.authorization().map(Pauses::hash).orElseGet(() -> routes.apply(kind.source()));
        return new OriginPause.Key(key.requests(), key.group(), key.item(), key.credential() + login);
    }

    /** Keeps the empty text, which stands for no credential. */
    static String hash(String text) {
        return text.isEmpty()
                ? ""
                : Digest.of(text.getBytes(StandardCharsets.UTF_8)).hex();
    }

    private OriginPause remaining(Known pause) {
        return pause.pause.lasting(pause.untilNanos - now());
    }

    private long now() {
        return timeouts.clock().getAsLong();
    }

    /** The pauses that last for more than a few seconds, and that a request has met recently. */
    private Stream<Known> lasting() {
        return List.copyOf(known.keySet()).stream()
                .flatMap(key -> find(key).stream())
                .filter(pause -> pause.untilNanos - pause.sinceNanos
                                > timeouts.of(Wait.ORIGIN_FAULT_RUNTIME)
                                        .dividedBy(2)
                                        .toNanos()
                        && now() - pause.untilNanos
                                < Retry.longestPause(timeouts).toNanos()
                        && now() - pause.askNanos < timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL) * 5);
    }

    /** Returns the number of lasting pauses after a 429, or else after a server error. */
    public long count(boolean isRateLimit) {
        return lasting()
                .filter(known -> known.pause.isRateLimit() == isRateLimit)
                .count();
    }

    public List<Problem> problems() {
        Map<String, Problem> problems = new TreeMap<>();
        lasting().forEach(known -> {
            String subject = SafeText.line(known.pause.key().toString());
            problems.put(
                    subject,
                    new Problem(
                            ProblemType.ORIGIN_PAUSED,
                            subject,
                            subject + " are paused (" + known.ownMessage + "): "
                                    + (known.pause.isRateLimit()
                                            ? "wait, or use a login with a higher limit"
                                            : "check that server")
                                    + ". The first request that succeeds ends the pause"));
        });
        return problems.values().stream().limit(PROBLEMS_MAX).toList();
    }
}
