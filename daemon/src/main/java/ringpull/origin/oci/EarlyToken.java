package ringpull.origin.oci;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.origin.OriginException;

/**
 * Requests a token from the server that an endpoint has named last, while the request that will get its next challenge is under way. The token
 * is used only if that challenge asks for exactly it. Each answered challenge allows one such request, so a failing endpoint, or one that
 * stops requiring tokens, causes at most one in vain. Thread-safe.
 */
final class EarlyToken {
    /** A token whose challenge comes later is requested again. */
    private static final Duration LASTS = Duration.ofSeconds(5);

    private final InstantSource clock;
    private final AtomicReference<Optional<Server>> expected = new AtomicReference<>(Optional.empty());
    private final AtomicReference<Optional<Request>> started = new AtomicReference<>(Optional.empty());

    /** A token server, as a challenge names it. */
    record Server(String realm, String service) {}

    interface Fetch {
        TokenCache.Token from(Server server) throws OriginException, InterruptedException;
    }

    private record Request(Server server, String scope, Instant at, Future<TokenCache.Token> token) {}

    EarlyToken(InstantSource clock) {
        this.clock = clock;
    }

    /** Records that the endpoint has named this server, which has issued a token. */
    void expect(Server server) {
        expected.set(Optional.of(server));
    }

    /** Starts the request if a server is expected. Does not block. */
    void start(String scope, Fetch fetch) {
        expected.getAndSet(Optional.empty())
                .ifPresent(server -> started.set(Optional.of(
                        new Request(server, scope, clock.instant(), Tasks.start("token", () -> fetch.from(server))))));
    }

    /** Waits for the token that a challenge asks for. Empty if it was not requested, or if that had failed before the challenge came. */
    Optional<TokenCache.Token> take(Server server, String scope) throws OriginException, InterruptedException {
        Optional<Request> request = remove(other -> other.scope.equals(scope))
                .filter(own -> own.server.equals(server)
                        && own.token.state() != Future.State.FAILED
                        && Duration.between(own.at, clock.instant()).abs().compareTo(LASTS) < 0);
        if (request.isEmpty()) {
            return Optional.empty();
        }
        TokenCache.Token token = Tasks.result(request.get().token, OriginException::ofTask);
        ResponseWatch.current().ifPresent(lookup -> lookup.responded(Duration.ZERO));
        return Optional.of(token).filter(_ -> clock.instant().isBefore(token.goodUntil()));
    }

    /** Discards a token that has been issued. */
    void forget(String scope) {
        var _ = remove(request -> request.scope.equals(scope) && request.token.isDone());
    }

    private Optional<Request> remove(Predicate<Request> matches) {
        Optional<Request> request = Objects.requireNonNull(started.get());
        return request.filter(matches).filter(_ -> started.compareAndSet(request, Optional.empty()));
    }
}
