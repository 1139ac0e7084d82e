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
 * What this host knows of names that a proxy looks up itself. Where only the proxy reaches the internet, public names are
 * unknown here, and it may take long to find that out: a request waits for it once, and those after it do not. Thread-safe.
 */
final class ProxiedNames {
    /** The names inside the site are those that matter here, and its own servers know them sooner. */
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

    /** @param lookUp that gave no address in time; what it finds later counts too */
    private record Unknown(Future<List<InetAddress>> lookUp, Instant until) {}

    ProxiedNames(HttpEnvironment.NameLookup names, InstantSource clock) {
        this.names = names;
        this.clock = clock;
    }

    /** Empty if this host knows none. */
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
