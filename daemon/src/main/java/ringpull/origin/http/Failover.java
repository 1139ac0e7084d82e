package ringpull.origin.http;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Retry;
import ringpull.origin.OriginException;

/**
 * Tries endpoints in order until one succeeds, and retries all of them after a pause if the failure is temporary. While an
 * endpoint is silent, the next one is asked too. The last endpoint is the origin itself and the others are its mirrors, so
 * its failure is the one that is reported. Thread-safe.
 */
public final class Failover<E extends HttpEndpoint> {
    /** Each attempt asks every endpoint. */
    private static final Retry RETRY =
            new Retry(3, Duration.ofSeconds(10), Duration.ofMillis(200), 4, Duration.ofMillis(800));

    /** The same, but its window outlasts a stalled body. */
    private static final Retry RETRY_STALLED =
            new Retry(3, Duration.ofSeconds(30), Duration.ofMillis(200), 4, Duration.ofMillis(800));

    /** The longest Retry-After that is waited for: clients have limits too. */
    private static final Duration RETRY_AFTER_MAX = Duration.ofSeconds(5);

    private static final Retry RESUME =
            new Retry(10, Duration.ofSeconds(30), Duration.ofMillis(200), 2, Duration.ofSeconds(3));

    private final List<E> endpoints;
    private final HttpEnvironment httpEnvironment;

    public Failover(List<E> endpoints, HttpEnvironment httpEnvironment) {
        this.endpoints = List.copyOf(endpoints);
        this.httpEnvironment = httpEnvironment;
    }

    /** Tries every endpoint, and retries after temporary failures. */
    public <T> T ask(EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        return ask(_ -> false, attempt);
    }

    /** @param isSuspect which endpoints are asked only after all others */
    public <T> T ask(Predicate<E> isSuspect, EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        return ask(RETRY, isSuspect, attempt);
    }

    /** Like {@link #ask}, for an attempt that reads a whole file in the background. */
    public <T> T download(EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        return ask(RETRY_STALLED, _ -> false, attempt);
    }

    private <T> T ask(Retry policy, Predicate<E> isSuspect, EndpointCall<E, T> attempt)
            throws OriginException, InterruptedException {
        return httpEnvironment.retry(
                policy,
                () -> once(isSuspect, attempt),
                e -> retryAfter(e).filter(pause -> pause.compareTo(RETRY_AFTER_MAX) <= 0));
    }

    /** Like {@link #ask}, but retries for longer: for a download that has begun, and whose client has no other source. */
    public <T> T resume(EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        return httpEnvironment.retry(RESUME, () -> once(_ -> false, attempt), Failover::retryAfter);
    }

    /** Tries every endpoint once. A refusal is inconclusive if another endpoint, which may have the content, did not answer. */
    public <T> T once(Predicate<E> isSuspect, EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        Map<Integer, OriginException> failures = new ConcurrentSkipListMap<>();
        List<Hedge.Attempt<T, RuntimeException>> attempts = new ArrayList<>();
        for (E endpoint : inOrder(isSuspect)) {
            int position = attempts.size();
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
        OriginException failure = null;
        boolean outage = false;
        for (OriginException e : failures.values()) {
            failure = verdict(failure, e);
            outage |= e instanceof OriginException.Unreachable || e instanceof OriginException.Busy;
        }
        if (failure == null) {
            throw new IllegalStateException("no endpoint to ask");
        }
        throw outage ? failure.inconclusive() : failure;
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

    /** Whether no endpoint responds, and not because of a timeout. */
    public boolean isDown() throws InterruptedException {
        // A timeout does not mark a site as silent if this process was starved, or if the site has answered others.
        Instant slow = httpEnvironment.clock().instant().plus(SilentSites.LOSS);
        return !isSilent()
                && !isReachable()
                && !isSilent()
                && httpEnvironment.clock().instant().isBefore(slow);
    }

    private boolean isSilent() {
        return endpoints.stream().anyMatch(HttpEndpoint::isSilent);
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
    private static OriginException verdict(@Nullable OriginException before, OriginException now) {
        return now instanceof OriginException.Unreachable && before instanceof OriginException.Busy ? before : now;
    }

    private static Optional<Duration> retryAfter(Exception failure) {
        return switch (failure) {
            case OriginException.Busy busy -> Optional.of(busy.retryAfter());
            case OriginException.Unreachable e when !e.isUntrusted() -> Optional.of(e.retryAfter());
            default -> Optional.empty();
        };
    }

    /** The request that is sent to each endpoint until one succeeds. Calls for different endpoints may overlap. */
    @FunctionalInterface
    public interface EndpointCall<E, T> {
        T at(E endpoint) throws OriginException, InterruptedException;
    }
}
