package ringpull.origin.http;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * The requests that are waiting for their servers. A lost request looks like one to a slow server, or to a cache that is still
 * downloading. So it is not cancelled, but sent again in parallel. This class decides when. Thread-safe.
 */
public final class WaitingRequests {
    /** The limit for one request. Its second repetition is due after four times the wait for the first. */
    static final int REPEATS_MAX = 2;

    private static final int SITES_MAX = 1024;

    private final Timeouts timeouts;

    /** This and the following are guarded by the monitor. */
    private final Set<Waiting> waiting = new HashSet<>();

    /** The time of each site's last repetition, unless that has succeeded. It limits the extra load on a site that is just slow. */
    private final Map<String, Long> repeatedNanos = Caches.map(SITES_MAX);

    WaitingRequests(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    /** Records a request until the result is closed. */
    synchronized Waiting begin(HttpRequestSpec request) {
        Waiting one = new Waiting(
                request.url().site(),
                timeouts.nanos(request.mayStartLate(timeouts) ? Wait.ORIGIN_CONTENT_REPEAT : Wait.ORIGIN_REPEAT));
        waiting.add(one);
        return one;
    }

    /** The sites that keep a request waiting for longer than {@link Wait#ORIGIN_OVERDUE}. */
    public synchronized List<Problem> problems() {
        long nowNanos = timeouts.clock().getAsLong();
        Set<String> sites = new TreeSet<>();
        for (Waiting one : waiting) {
            if (nowNanos - one.sinceNanos >= timeouts.nanos(Wait.ORIGIN_OVERDUE)) {
                sites.add(one.site);
            }
        }
        return sites.stream()
                .map(site -> new Problem(
                        ProblemType.ORIGIN_STALLED,
                        site,
                        site + " has not answered a request for more than "
                                + timeouts.of(Wait.ORIGIN_OVERDUE).toSeconds()
                                + " s (pulls wait for it): check that server and any proxy in front of it. A cache may"
                                + " still be downloading the file"))
                .toList();
    }

    /** One request. */
    final class Waiting implements AutoCloseable {
        private final String site;
        private final long firstRepeatNanos;
        private long sinceNanos = timeouts.clock().getAsLong();
        private long receivedBytes;
        private int repeats;

        private Waiting(String site, long firstRepeatNanos) {
            this.site = site;
            this.firstRepeatNanos = firstRepeatNanos;
        }

        /**
         * Returns whether the caller should repeat the request now, and counts that repetition.
         *
         * @param bodyBytes the bytes received so far. Each increase restarts the wait
         */
        boolean claimRepeat(long bodyBytes) {
            synchronized (WaitingRequests.this) {
                long nowNanos = timeouts.clock().getAsLong();
                if (bodyBytes > receivedBytes) {
                    receivedBytes = bodyBytes;
                    sinceNanos = nowNanos;
                }
                Long lastNanos = repeatedNanos.get(site);
                if (repeats == REPEATS_MAX
                        || nowNanos - sinceNanos < firstRepeatNanos << (2 * repeats)
                        || (lastNanos != null && nowNanos - lastNanos < timeouts.nanos(Wait.ORIGIN_REPEAT))) {
                    return false;
                }
                repeats++;
                repeatedNanos.put(site, nowNanos);
                return true;
            }
        }

        /** Records that a repetition was faster, and returns whether the request is still waiting. */
        boolean overtaken() {
            synchronized (WaitingRequests.this) {
                boolean isWaiting = waiting.contains(this);
                if (isWaiting) {
                    repeatedNanos.remove(site);
                }
                return isWaiting;
            }
        }

        @Override
        public void close() {
            synchronized (WaitingRequests.this) {
                waiting.remove(this);
            }
        }
    }
}
