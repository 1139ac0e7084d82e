package ringpull.origin.http;

import java.net.InetAddress;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import ringpull.core.limits.Caches;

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

    /** Lookups that failed or timed out. A late result is still used. */
    private final Map<String, Future<List<InetAddress>>> unknown;

    ProxiedNames(HttpEnvironment.NameLookup names, InstantSource clock) {
        this.names = names;
        this.unknown = Caches.map(NAMES_MAX, UNKNOWN_LASTS, clock);
    }

    /** Empty if the name does not resolve on this host. */
    List<InetAddress> addresses(String host) throws InterruptedException {
        Future<List<InetAddress>> earlier = unknown.get(host);
        if (earlier != null) {
            return earlier.state() == Future.State.SUCCESS ? earlier.resultNow() : List.of();
        }
        Future<List<InetAddress>> lookUp = names.start(host);
        try {
            return lookUp.get(WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            unknown.put(host, lookUp);
            return List.of();
        }
    }
}
