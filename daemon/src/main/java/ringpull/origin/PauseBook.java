package ringpull.origin;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Decides when a paused kind of request may probe its origin. The home of a pause keeps it for the whole ring, and each node has a book for
 * the pauses that it cannot share. Thread-safe.
 */
public final class PauseBook {
    static final int PAUSES_MAX = 4_096;

    /** The hub counts requests for five minutes at a time. */
    static final Duration HUB_LIMIT_MAX = Duration.ofMinutes(5);

    private final Timeouts timeouts;
    private final Map<String, Entry> entries;

    /** What a node reports about a kind of request. */
    public enum Event {
        /** It has such a request, and asks whether it may send it. */
        ASKED,
        /** A request has failed. The pause has the origin's Retry-After. */
        FAILED,
        PROBE_FAILED,
        /** A request that began before the pause has succeeded. */
        SUCCEEDED,
        PROBE_SUCCEEDED
    }

    /**
     * @param pause empty if the request may be sent
     * @param isProbe whether it is sent although the pause has not ended
     */
    public record Decision(Optional<OriginPause> pause, boolean isProbe) {
        static final Decision SEND = new Decision(Optional.empty(), false);
    }

    private static final class Entry {
        OriginPause cause;
        int probes;
        boolean isProbing;

        /** The start or the failure of the last request. */
        long triedNanos;

        /** The end of the origin's Retry-After. */
        long statedNanos;

        Entry(OriginPause cause, long nowNanos) {
            this.cause = cause;
            triedNanos = nowNanos;
            statedNanos = nowNanos;
        }
    }

    public PauseBook(Timeouts timeouts) {
        this.timeouts = timeouts;
        this.entries = Caches.map(PAUSES_MAX);
    }

    public synchronized Decision decide(Event event, OriginPause reported) {
        String key = reported.key();
        long nowNanos = timeouts.clock().getAsLong();
        Entry entry = entries.get(key);
        // A fault that nobody has met for a while has probably passed, and the next one starts with a short pause.
        if (entry != null && nowNanos - endNanos(entry) > timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL)) {
            entries.remove(key);
            entry = null;
        }
        if (event == Event.FAILED || event == Event.PROBE_FAILED) {
            entry = entry == null ? new Entry(reported, nowNanos) : entry;
            entries.put(key, entry);
            failed(entry, reported, event == Event.PROBE_FAILED, nowNanos);
        } else if (entry == null) {
            return Decision.SEND;
        } else if (event == Event.PROBE_SUCCEEDED || (event == Event.SUCCEEDED && nowNanos - entry.statedNanos >= 0)) {
            entries.remove(key);
            return Decision.SEND;
        } else if (event == Event.ASKED && nowNanos - probeNanos(entry) >= 0) {
            // The next probe is scheduled now, in case this one never ends.
            entry.probes++;
            entry.isProbing = true;
            entry.triedNanos = nowNanos;
            return new Decision(Optional.empty(), true);
        }
        long shortestNanos = Retry.pause(timeouts, 0).toNanos();
        long leftNanos = (entry.isProbing ? entry.statedNanos : endNanos(entry)) - nowNanos;
        return new Decision(Optional.of(entry.cause.lasting(leftNanos > 0 ? leftNanos : shortestNanos)), false);
    }

    private static void failed(Entry entry, OriginPause failure, boolean isProbe, long nowNanos) {
        long statedNanos = nowNanos + bounded(failure).remaining().toNanos();
        entry.cause = failure;
        if (isProbe || statedNanos - entry.statedNanos > 0) {
            entry.statedNanos = statedNanos;
        }
        if (isProbe) {
            entry.isProbing = false;
            entry.triedNanos = nowNanos;
        }
    }

    static OriginPause bounded(OriginPause pause) {
        return RequestKind.isHubLimit(pause.key())
                ? pause.lasting(Math.min(pause.remaining().toNanos(), HUB_LIMIT_MAX.toNanos()))
                : pause;
    }

    private long endNanos(Entry entry) {
        return entry.triedNanos
                + Math.max(Retry.pause(timeouts, entry.probes).toNanos(), entry.statedNanos - entry.triedNanos);
    }

    private long probeNanos(Entry entry) {
        long lengthNanos = endNanos(entry) - entry.triedNanos;
        return entry.triedNanos
                + (RequestKind.isHubLimit(entry.cause.key())
                        ? lengthNanos
                        : Math.min(lengthNanos, timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL)));
    }
}
