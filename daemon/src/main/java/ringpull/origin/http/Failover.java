package ringpull.origin.http;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.origin.OriginException;

/**
 * Asks endpoints in their order until one gives what is wanted, and all of them again after a pause, as long as that is worth
 * it. The last endpoint is the origin itself and those before it are its mirrors, so its failure is what the caller hears.
 * Thread-safe.
 */
public final class Failover<E extends HttpEndpoint> {
    /** Times that every endpoint is asked. */
    private static final int ROUNDS_MAX = 3;

    /** Pause before the second round, four times as long before the third; and up to as much again, by chance. */
    private static final Duration BACK_OFF = Duration.ofMillis(200);

    /** The longest Retry-After that is waited for: clients have limits too. */
    private static final Duration RETRY_AFTER_MAX = Duration.ofSeconds(5);

    /** No round starts later than this after the first. */
    private static final Duration WINDOW = Duration.ofSeconds(10);

    private final List<E> endpoints;
    private final HttpEnvironment httpEnvironment;

    public Failover(List<E> endpoints, HttpEnvironment httpEnvironment) {
        this.endpoints = List.copyOf(endpoints);
        this.httpEnvironment = httpEnvironment;
    }

    /** Every endpoint, and again after a pause where that may help. */
    public <T> T ask(EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        return ask(_ -> false, attempt);
    }

    /** @param doubtful which endpoints are asked only after all others */
    public <T> T ask(Predicate<E> doubtful, EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        Instant latest = httpEnvironment.clock().instant().plus(WINDOW);
        for (int round = 1; ; round++) {
            try {
                return once(doubtful, attempt);
            } catch (OriginException failure) {
                Optional<Duration> pause = pause(failure, round);
                if (pause.isEmpty()
                        || httpEnvironment.clock().instant().plus(pause.get()).isAfter(latest)) {
                    throw failure;
                }
                httpEnvironment.pause().sleep(pause.get());
            }
        }
    }

    /** Tries every endpoint once. A refusal is inconclusive if another endpoint, which may have the content, did not answer. */
    public <T> T once(Predicate<E> doubtful, EndpointCall<E, T> attempt) throws OriginException, InterruptedException {
        OriginException failure = null;
        boolean outage = false;
        for (E endpoint : inOrder(doubtful)) {
            try {
                return attempt.at(endpoint);
            } catch (OriginException e) {
                failure = verdict(failure, e);
                outage |= e instanceof OriginException.Unreachable || e instanceof OriginException.Busy;
            }
        }
        if (failure == null) {
            throw new IllegalStateException("no endpoint to ask");
        }
        throw outage ? failure.inconclusive() : failure;
    }

    /** As configured, but those last whose bodies were too slow a moment ago. */
    private List<E> inOrder(Predicate<E> doubtful) {
        Predicate<E> late = doubtful.or(HttpEndpoint::isSlow);
        return Stream.concat(
                        endpoints.stream().filter(late.negate()),
                        endpoints.stream().filter(late))
                .toList();
    }

    /** Which of two failures tells more. */
    private static OriginException verdict(@Nullable OriginException before, OriginException now) {
        return now instanceof OriginException.Unreachable && before instanceof OriginException.Busy ? before : now;
    }

    /** How long to wait before another round; empty if there shall be none. */
    private static Optional<Duration> pause(OriginException failure, int round) {
        Duration asked;
        switch (failure) {
            case OriginException.Busy busy -> asked = busy.retryAfter();
            case OriginException.Unreachable unreachable -> asked = unreachable.retryAfter();
            case OriginException.NotFound _,
                    OriginException.Malformed _,
                    OriginException.Denied _,
                    OriginException.Forbidden _ -> {
                return Optional.empty();
            }
        }
        if (round == ROUNDS_MAX || asked.compareTo(RETRY_AFTER_MAX) > 0) {
            return Optional.empty();
        }
        long backOff = BACK_OFF.toMillis() << (2 * (round - 1));
        Duration own = Duration.ofMillis(backOff + ThreadLocalRandom.current().nextLong(backOff));
        return Optional.of(asked.compareTo(own) > 0 ? asked : own);
    }

    /** What is asked of each endpoint until one gives it. */
    @FunctionalInterface
    public interface EndpointCall<E, T> {
        T at(E endpoint) throws OriginException, InterruptedException;
    }
}
