package ringpull.origin.http;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import ringpull.core.limits.Caches;
import ringpull.origin.OriginException;

/**
 * Sites that recently timed out. They are skipped for a while, so that a pull waits for such a site once, not for each tag,
 * manifest and blob. While requests are being skipped, probes in the background find out when the site is back. Thread-safe.
 */
final class SilentSites {
    /** Failures that are faster than this are ignored. */
    private static final Duration LOSS = Duration.ofSeconds(2);

    /** How long a site is skipped before one request tries it again. */
    private static final Duration LEFT_ALONE = Duration.ofSeconds(30);

    private static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);

    private static final int SITES_MAX = 1024;

    /** How long a response shows that there is a route. */
    private static final Duration JUST = Duration.ofSeconds(1);

    private final InstantSource clock;
    private final Set<String> responding;
    private final Map<String, State> sites = Caches.map(SITES_MAX);

    /** @param cause empty if the site has answered since */
    private record State(Instant answered, Instant leftAloneUntil, Instant probed, Optional<OriginException> cause) {}

    SilentSites(InstantSource clock) {
        this.clock = clock;
        this.responding = Caches.set(SITES_MAX, JUST, clock);
    }

    /** Returns the site's last failure if a request must not be sent. After the pause, only the first caller may try. */
    synchronized Optional<OriginException> skip(String site) {
        State state = sites.get(site);
        if (state == null || state.cause.isEmpty()) {
            return Optional.empty();
        }
        Instant now = clock.instant();
        if (now.isBefore(state.leftAloneUntil)) {
            return state.cause;
        }
        sites.put(site, new State(state.answered, now.plus(LEFT_ALONE), state.probed, state.cause));
        return Optional.empty();
    }

    /** Whether the caller should probe a site that is being skipped. True for one caller per interval. */
    synchronized boolean mayProbe(String site) {
        State state = sites.get(site);
        Instant now = clock.instant();
        if (state == null || Duration.between(state.probed, now).abs().compareTo(PROBE_INTERVAL) < 0) {
            return false;
        }
        sites.put(site, new State(state.answered, state.leftAloneUntil, now, state.cause));
        return true;
    }

    /** @param itself false if a proxy answered in its place */
    synchronized void answered(String site, boolean itself) {
        sites.put(site, new State(clock.instant(), Instant.MIN, Instant.EPOCH, Optional.empty()));
        if (itself) {
            responding.add(site);
        }
    }

    boolean hasJustAnswered(String site) {
        return responding.contains(site);
    }

    /** Records that a request sent at this time got no response. */
    synchronized void silent(String site, Instant asked, OriginException cause) {
        Instant now = clock.instant();
        State state = sites.getOrDefault(site, new State(Instant.MIN, Instant.MIN, Instant.EPOCH, Optional.empty()));
        boolean answersOthers = state.answered.isAfter(asked);
        if (!answersOthers && !now.isBefore(asked.plus(LOSS))) {
            sites.put(site, new State(state.answered, now.plus(LEFT_ALONE), state.probed, Optional.of(cause)));
        }
    }
}
