package ringpull.origin.http;

import java.net.InetAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Local DNS lookups of names that a proxy resolves itself. If only the proxy reaches the internet, lookups of public names fail
 * here, often slowly. Failures are cached, so only the first request waits. Thread-safe.
 */
final class ProxiedNames {
    /** A short timeout is enough: only on-site names matter here, and they resolve quickly. */
    private static final Duration WAIT = Duration.ofSeconds(1);

    private static final Duration UNKNOWN_LASTS = Duration.ofMinutes(10);
    private static final int NAMES_MAX = 1024;

    private final HttpEnvironment.NameLookup names;
    private final InstantSource clock;
    private final Map<String, Unknown> unknown = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Unknown> eldest) {
            return size() > NAMES_MAX;
        }
    };

    /** @param lookUp failed or timed out; a late result is still used */
    private record Unknown(Future<List<InetAddress>> lookUp, Instant until) {}

    ProxiedNames(HttpEnvironment.NameLookup names, InstantSource clock) {
        this.names = names;
        this.clock = clock;
    }

    /** Empty if the name does not resolve on this host. */
    List<InetAddress> addresses(String host) throws InterruptedException {
        Optional<Future<List<InetAddress>>> earlier = earlier(host);
        if (earlier.isPresent()) {
            boolean found = earlier.get().state() == Future.State.SUCCESS;
            return found ? earlier.get().resultNow() : List.of();
        }
        Future<List<InetAddress>> lookUp = names.start(host);
        try {
            return lookUp.get(WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            remember(host, lookUp);
            return List.of();
        }
    }

    private synchronized Optional<Future<List<InetAddress>>> earlier(String host) {
        return Optional.ofNullable(unknown.get(host))
                .filter(name -> clock.instant().isBefore(name.until))
                .map(Unknown::lookUp);
    }

    private synchronized void remember(String host, Future<List<InetAddress>> lookUp) {
        unknown.put(host, new Unknown(lookUp, clock.instant().plus(UNKNOWN_LASTS)));
    }
}
