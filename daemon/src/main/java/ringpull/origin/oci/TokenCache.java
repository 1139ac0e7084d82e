package ringpull.origin.oci;

import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import ringpull.core.limits.Caches;
import ringpull.core.limits.SingleFlight;
import ringpull.origin.OriginException;

/** The tokens of one endpoint by scope; each is fetched once for all that wait. Thread-safe. */
final class TokenCache {
    /** Clients' requests create scopes, so they are limited. The least recently used is evicted. */
    static final int SCOPES_MAX = 1024;

    private final InstantSource clock;
    private final Map<String, Token> tokens = Caches.map(SCOPES_MAX);
    private final SingleFlight<String, String, OriginException> requests = new SingleFlight<>(OriginException.class);

    TokenCache(InstantSource clock) {
        this.clock = clock;
    }

    /** A cached token that has not expired. */
    Optional<String> ready(String scope) {
        Token token = tokens.get(scope);
        return token == null || !clock.instant().isBefore(token.goodUntil)
                ? Optional.empty()
                : Optional.of(token.value);
    }

    void forget(String scope) {
        tokens.remove(scope);
    }

    /**
     * Returns a token other than the rejected one: from the cache, from a running request, or from a new request.
     *
     * @param rejected empty if no token was rejected
     */
    String get(String scope, String rejected, SingleFlight.Call<Token, OriginException> source)
            throws OriginException, InterruptedException {
        Optional<String> cached = readyExcept(scope, rejected);
        if (cached.isPresent()) {
            return cached.get();
        }
        return requests.run(scope, () -> {
            Optional<String> meanwhile = readyExcept(scope, rejected);
            if (meanwhile.isPresent()) {
                return meanwhile.get();
            }
            Token token = source.run();
            tokens.put(scope, token);
            return token.value;
        });
    }

    private Optional<String> readyExcept(String scope, String rejected) {
        return ready(scope).filter(token -> !token.equals(rejected));
    }

    record Token(String value, Instant goodUntil) {
        @Override
        public String toString() {
            return "Token[…, " + goodUntil + "]";
        }
    }
}
