package ringpull.origin;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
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
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;

/**
 * Holds back this node's requests to origins that have answered 429 or a server error. Every request passes {@link #attempt}, so a failing origin
 * gets only probes, however often its callers repeat their requests.
 *
 * <p>A node knows a pause from its own failure, or from the member that read the origin for it. Only then does it ask the pause's home, whose
 * {@link PauseBook} grants one probe at a time to the whole ring. Requests to a healthy origin cost no message. See docs/design/downloads.md.
 * Thread-safe.
 */
public final class Pauses {
    /** Separates a key's description from its credentials. */
    private static final String LOGIN = "\t";

    private static final int LISTED_MAX = 32_768;
    private static final int PROBLEMS_MAX = 10;
    private static final int SUBJECT_CHARS_MAX = 1_200;

    private final Timeouts timeouts;
    private final Home home;
    private final Executor background;
    private final PauseBook own;
    private final Map<String, Known> known = Caches.map(PauseBook.PAUSES_MAX);
    private final Set<Digest> listed = Caches.set(LISTED_MAX);
    private volatile Function<Source, String> routes = _ -> "";

    /** The member that decides about a pause. */
    @FunctionalInterface
    public interface Home {
        /** Blocks briefly. Returns empty if this node must decide. */
        Optional<PauseBook.Decision> decide(PauseBook.Event event, OriginPause pause) throws InterruptedException;
    }

    /**
     * @param ownMessage for this node's status; it may name a URL that the pause hides
     * @param askNanos when the home is asked again
     */
    private record Known(OriginPause pause, String ownMessage, long sinceNanos, long untilNanos, long askNanos) {}

    /** Permission to send one request. It has the keys of the pauses that it probes. */
    public record Turn(RequestKind kind, List<String> probes) {}

    /** Creates pauses that are not shared. */
    public Pauses(Timeouts timeouts) {
        this(timeouts, (_, _) -> Optional.empty(), Runnable::run);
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

    /** Decides about a pause as its home. */
    public PauseBook.Decision decide(PauseBook.Event event, OriginPause pause) {
        return own.decide(event, pause);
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

    /** Large stores fail a small share of all requests with 500. That is no overload, so one repetition precedes the pause. */
    private <T> T send(Turn turn, Retry.Call<T, OriginException> request) throws OriginException, InterruptedException {
        try {
            return request.run();
        } catch (OriginException e) {
            if (e.status() == 0
                    || e.isOverload()
                    || !turn.probes.isEmpty()
                    || current(turn.kind).isPresent()) {
                throw e;
            }
            return request.run();
        }
    }

    /** The first step of {@link #attempt}. The caller ends the turn with {@link #failed} or {@link #succeeded}. */
    public Turn begin(RequestKind kind) throws OriginException, InterruptedException {
        List<String> probes = new ArrayList<>();
        for (String key : knownKeys(kind)) {
            Known pause = known.get(key);
            if (pause != null && now() - pause.askNanos < 0) {
                throw OriginException.of(remaining(pause), kind.isShared());
            }
        }
        for (String key : knownKeys(kind)) {
            PauseBook.Decision decision =
                    report(kind, PauseBook.Event.ASKED, new OriginPause(key, 0, "", Duration.ZERO));
            if (decision.pause().isPresent()) {
                throw OriginException.of(decision.pause().get(), kind.isShared());
            }
            if (decision.isProbe()) {
                probes.add(key);
            }
        }
        return new Turn(kind, probes);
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
        RequestKind kind = turn.kind;
        boolean coversGroup = kind.digest().map(listed::contains).orElse(failure instanceof OriginException.Busy);
        String key = key(coversGroup ? kind.group() : kind.item(), kind);
        String message = SafeText.shorten(String.valueOf(failure.getMessage()), OriginPause.TEXT_CHARS_MAX / 2, "…");
        OriginPause cause = new OriginPause(
                key,
                failure.status(),
                kind.isSecret() ? "the server answered " + failure.status() : message,
                failure.retryAfter());
        PauseBook.Event event = turn.probes.contains(key) ? PauseBook.Event.PROBE_FAILED : PauseBook.Event.FAILED;
        Duration remaining = report(kind, event, cause).pause().orElse(cause).remaining();
        keep(cause.lasting(remaining.toNanos()), message);
        // This caller comes a little late for the next probe. The fault may be its own, and another request then ends
        // the pause.
        return OriginException.of(
                        cause.lasting(
                                remaining.toNanos() + Retry.pause(timeouts, 0).toNanos() / 10),
                        kind.isShared())
                .withMessage(message);
    }

    public void succeeded(Turn turn) {
        for (String key : knownKeys(turn.kind)) {
            boolean isProbe = turn.probes.contains(key);
            if (isProbe) {
                known.remove(key);
            }
            background.execute(() -> {
                try {
                    var _ = report(
                            turn.kind,
                            isProbe ? PauseBook.Event.PROBE_SUCCEEDED : PauseBook.Event.SUCCEEDED,
                            new OriginPause(key, 0, "", Duration.ZERO));
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
        }
    }

    private PauseBook.Decision report(RequestKind kind, PauseBook.Event event, OriginPause pause)
            throws InterruptedException {
        Optional<PauseBook.Decision> shared = kind.isShared() ? home.decide(event, pause) : Optional.empty();
        PauseBook.Decision decision = shared.orElseGet(() -> own.decide(event, pause));
        if (decision.pause().isPresent()) {
            keep(decision.pause().get());
        } else if (!decision.isProbe()) {
            known.remove(pause.key());
        }
        return decision;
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
                        nowNanos
                                + Math.min(
                                        leftNanos, Retry.longestPause(timeouts).toNanos())));
    }

    /** Records a pause that another member has passed on. It holds requests back for seconds at most, and then its home is asked. */
    public void adopt(OriginPause pause) {
        // A pause that returns through other members is a little longer. If that renewed it, nobody would ask the home
        // again.
        Duration margin = timeouts.of(Wait.ORIGIN_PAUSE);
        if (find(pause.key())
                .map(old -> remaining(old).remaining())
                .filter(left -> left.isPositive() && left.plus(margin).compareTo(pause.remaining()) >= 0)
                .isEmpty()) {
            keep(pause);
        }
    }

    /** Records the pause with which a home has answered this node's own request. That home asks for the next probe. */
    public void adoptAnswer(OriginPause pause) {
        keep(pause);
    }

    /** Records a rate limit that was met by another kind of request, or by a member of an earlier release. */
    public void adoptLimit(RequestKind kind, String message, Duration retryAfter) {
        adopt(new OriginPause(key(kind.group(), kind), 429, message, retryAfter));
    }

    /** Returns the failure of such a request, if it is paused now and no probe may be due. Asks nobody. */
    public Optional<OriginException> current(RequestKind kind) {
        return latest(kind, pause -> now() - pause.askNanos < 0 || RequestKind.isHubLimit(pause.pause.key()))
                .filter(pause -> pause.remaining().isPositive())
                .map(pause -> OriginException.of(pause, kind.isShared()));
    }

    /** Returns the pause for a member whose request to this node has failed, also if a probe is due. */
    public Optional<OriginPause> forMember(RequestKind kind) {
        return latest(kind, _ -> true)
                .map(pause -> pause.lasting(Math.max(
                        pause.remaining().toNanos(), Retry.pause(timeouts, 0).toNanos())));
    }

    private Optional<OriginPause> latest(RequestKind kind, Predicate<Known> counts) {
        return knownKeys(kind).stream()
                .flatMap(key -> find(key).stream())
                .filter(counts)
                .map(this::remaining)
                .max(Comparator.comparing(OriginPause::remaining));
    }

    private List<String> knownKeys(RequestKind kind) {
        if (known.isEmpty()) {
            return List.of(); // a key may need a file of credentials
        }
        return Stream.of(kind.group(), kind.item())
                .distinct()
                .map(subject -> key(subject, kind))
                .filter(key -> find(key).isPresent())
                .toList();
    }

    private Optional<Known> find(String key) {
        Known pause = known.get(key);
        if (pause != null && now() - pause.untilNanos > timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL)) {
            known.remove(key, pause);
            return Optional.empty();
        }
        return Optional.ofNullable(pause);
    }

    private String key(String subject, RequestKind kind) {
        String login = kind.authorization()
                .map(header -> header.isEmpty()
                        ? ""
                        : Digest.of(header.getBytes(StandardCharsets.UTF_8)).hex())
                .orElseGet(() -> routes.apply(kind.source()));
        return SafeText.shorten(subject, SUBJECT_CHARS_MAX, "…") + LOGIN + login;
    }

    private OriginPause remaining(Known pause) {
        return pause.pause.lasting(pause.untilNanos - now());
    }

    private long now() {
        return timeouts.clock().getAsLong();
    }

    /** The pauses that last for more than a few seconds, and that a request has met recently. */
    private Stream<OriginPause> lasting() {
        return List.copyOf(known.keySet()).stream()
                .flatMap(key -> find(key).stream())
                .filter(pause -> pause.untilNanos - pause.sinceNanos
                                > timeouts.of(Wait.ORIGIN_FAULT_RUNTIME)
                                        .dividedBy(2)
                                        .toNanos()
                        && now() - pause.untilNanos
                                < Retry.longestPause(timeouts).toNanos()
                        && now() - pause.askNanos < timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL) * 5)
                .map(known ->
                        new OriginPause(known.pause.key(), known.pause.status(), known.ownMessage, Duration.ZERO));
    }

    /** Returns the number of lasting pauses after a 429, or else after a server error. */
    public long count(boolean isRateLimit) {
        return lasting().filter(pause -> (pause.status() == 429) == isRateLimit).count();
    }

    public List<Problem> problems() {
        Map<String, Problem> problems = new TreeMap<>();
        lasting().forEach(pause -> {
            String subject = SafeText.line(pause.key().split(LOGIN, 2)[0]);
            problems.put(
                    subject,
                    new Problem(
                            ProblemType.ORIGIN_PAUSED,
                            subject,
                            subject + " are paused (" + pause.message() + "): "
                                    + (pause.status() == 429
                                            ? "wait, or use a login with a higher limit"
                                            : "check that server")
                                    + ". The first request that succeeds ends the pause"));
        });
        return problems.values().stream().limit(PROBLEMS_MAX).toList();
    }
}
