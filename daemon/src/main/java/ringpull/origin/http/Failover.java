package ringpull.origin.http;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.Pauses;
import ringpull.origin.RequestKind;

/**
 * Tries endpoints in order until one succeeds. While an endpoint is silent, the next one is asked too. If all fail, {@link Pauses} decides
 * when they are tried again. The last endpoint is the origin itself and the others are its mirrors, so
 * its failure is the one that is reported. Thread-safe.
 */
public final class Failover<E extends HttpEndpoint> {
    private final List<E> endpoints;
    private final HttpEnvironment httpEnvironment;

    public Failover(List<E> endpoints, HttpEnvironment httpEnvironment) {
        this.endpoints = List.copyOf(endpoints);
        this.httpEnvironment = httpEnvironment;
    }

    /** Tries every endpoint, and outlasts a brief fault. */
    public <T> T ask(RequestKind kind, EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        return ask(kind, Wait.ORIGIN_FAULT_BRIEF, _ -> false, attempt);
    }

    /**
     * @param limit how long a pause is waited for
     * @param isSuspect which endpoints are asked only after all others
     */
    public <T> T ask(RequestKind kind, Wait limit, Predicate<E> isSuspect, EndpointCall<E, T> attempt)
            throws OriginException, InterruptedException {
        Optional<ResponseWatch> lookup = ResponseWatch.current().filter(_ -> kind.isLookup());
        if (lookup.isEmpty()) {
            return withRetries(kind, limit, () -> tryEach(isSuspect, attempt));
        }
        LookupAttempts<T> attempts =
                new LookupAttempts<>(kind, lookup.get(), httpEnvironment.pauses(), () -> tryEach(isSuspect, attempt));
        try {
            return withRetries(kind, limit, attempts::send);
        } catch (OriginException e) {
            return attempts.afterLast(e);
        }
    }

    private <T> T withRetries(RequestKind kind, Wait limit, Retry.Call<T, OriginException> request)
            throws OriginException, InterruptedException {
        return httpEnvironment.retry(() -> once(kind, request), failure -> switch (failure) {
            case OriginException e when e.status() != 0 -> Optional.of(new Retry.Temporary(limit, e.retryAfter()));
            case OriginException e
            when e.isUnanswered() || e instanceof OriginException.Busy ->
                Optional.of(new Retry.Temporary(Wait.ORIGIN_FAULT_BRIEF, Duration.ZERO));
            default -> Optional.empty();
        });
    }

    /** Tries every endpoint, unless such requests are paused. */
    public <T> T once(RequestKind kind, Predicate<E> isSuspect, EndpointCall<E, T> attempt)
            throws OriginException, InterruptedException {
        return once(kind, () -> tryEach(isSuspect, attempt));
    }

    private <T> T once(RequestKind kind, Retry.Call<T, OriginException> request)
            throws OriginException, InterruptedException {
        return ResponseWatch.current()
                        .filter(ResponseWatch::claimUnpausedAttempt)
                        .isPresent()
                ? httpEnvironment.pauses().attemptDespitePause(kind, request)
                : httpEnvironment.pauses().attempt(kind, request);
    }

    private <T> T tryEach(Predicate<E> isSuspect, EndpointCall<E, T> attempt)
            throws OriginException, InterruptedException {
        Optional<ResponseWatch> lookup = ResponseWatch.current();
        lookup.ifPresent(ResponseWatch::sent);
        Map<Integer, OriginException> failures = new ConcurrentSkipListMap<>();
        List<Hedge.Attempt<T, RuntimeException>> attempts = new ArrayList<>();
        for (E endpoint : inOrder(isSuspect)) {
            int position = endpoints.indexOf(endpoint);
            attempts.add(() -> {
                try {
                    return Optional.of(attempt.at(endpoint));
                } catch (OriginException e) {
                    failures.put(position, e);
                    return Optional.empty();
                }
            });
        }
        Optional<T> answer = Hedge.first(
                attempts,
                RuntimeException.class,
                Failover::release,
                httpEnvironment.timeouts().fixed());
        if (answer.isPresent()) {
            return answer.get();
        }
        OriginException failure = combined(List.copyOf(failures.values()));
        lookup.filter(_ -> failure.isOutage()).ifPresent(watch -> watch.failed(failure.status() != 0));
        throw failure;
    }

    /**
     * A refusal is inconclusive if another endpoint, which may have the content, did not answer. There is no outage if an endpoint has failed
     * for a reason that a client might not meet.
     */
    private static OriginException combined(List<OriginException> failures) {
        OriginException failure = failures.stream().reduce(Failover::verdict).orElseThrow();
        List<OriginException> unanswered = failures.stream()
                .filter(e -> e instanceof OriginException.Unreachable || e instanceof OriginException.Busy)
                .toList();
        return unanswered.isEmpty()
                ? failure
                : failure.inconclusive()
                        .asOutage(failures.stream()
                                .allMatch(e -> e.isOutage() || e.extent() != OriginException.Extent.NONE));
    }

    private static void release(Object unused) {
        if (unused instanceof AutoCloseable response) {
            try {
                response.close();
            } catch (Exception e) {
                // Nobody reads this response.
            }
        }
    }

    /** Whether any endpoint responds, with whatever status. */
    public boolean isReachable() throws InterruptedException {
        List<Hedge.Attempt<E, RuntimeException>> attempts = new ArrayList<>();
        for (E endpoint : inOrder(_ -> false)) {
            attempts.add(() -> endpoint.isReachable() ? Optional.of(endpoint) : Optional.empty());
        }
        return Hedge.first(attempts, httpEnvironment.timeouts().fixed()).isPresent();
    }

    /** The configured order, but with doubtful and recently slow endpoints last. */
    private List<E> inOrder(Predicate<E> isSuspect) {
        Predicate<E> late = isSuspect.or(HttpEndpoint::isSlow);
        return Stream.concat(
                        endpoints.stream().filter(late.negate()),
                        endpoints.stream().filter(late))
                .toList();
    }

    /** The more informative of two failures. */
    private static OriginException verdict(OriginException before, OriginException now) {
        return now instanceof OriginException.Unreachable && before instanceof OriginException.Busy ? before : now;
    }

    /** The request that is sent to each endpoint until one succeeds. Calls for different endpoints may overlap. */
    @FunctionalInterface
    public interface EndpointCall<E, T> {
        T at(E endpoint) throws OriginException, InterruptedException;
    }
}
