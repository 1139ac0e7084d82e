package ringpull.origin.http;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import ringpull.core.limits.Caches;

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

    private record State(Instant answered, Instant leftAloneUntil, Instant probed) {}

    SilentSites(InstantSource clock) {
        this.clock = clock;
        this.responding = Caches.set(SITES_MAX, JUST, clock);
    }

    /** Whether a request may be sent. After the pause, only the first caller may try. */
    synchronized boolean mayAsk(String site) {
        State state = sites.get(site);
        if (state == null || state.leftAloneUntil.equals(Instant.MIN)) {
            return true;
        }
        Instant now = clock.instant();
        if (now.isBefore(state.leftAloneUntil)) {
            return false;
        }
        sites.put(site, new State(state.answered, now.plus(LEFT_ALONE), state.probed));
        return true;
    }

    /** Whether the caller should probe a site that is being skipped. True for one caller per interval. */
    synchronized boolean mayProbe(String site) {
        State state = sites.get(site);
        Instant now = clock.instant();
        if (state == null || Duration.between(state.probed, now).abs().compareTo(PROBE_INTERVAL) < 0) {
            return false;
        }
        sites.put(site, new State(state.answered, state.leftAloneUntil, now));
        return true;
    }

    /** @param itself false if a proxy answered in its place */
    synchronized void answered(String site, boolean itself) {
        sites.put(site, new State(clock.instant(), Instant.MIN, Instant.EPOCH));
        if (itself) {
            responding.add(site);
        }
    }

    boolean hasJustAnswered(String site) {
        return responding.contains(site);
    }

    /** Records that a request sent at this time got no response. */
    synchronized void silent(String site, Instant asked) {
        Instant now = clock.instant();
        State state = sites.getOrDefault(site, new State(Instant.MIN, Instant.MIN, Instant.EPOCH));
        boolean answersOthers = state.answered.isAfter(asked);
        if (!answersOthers && !now.isBefore(asked.plus(LOSS))) {
            sites.put(site, new State(state.answered, now.plus(LEFT_ALONE), state.probed));
        }
    }
}
