package ringpull.origin;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Decides what a pause covers, and when a request may probe the origin. The home of a group keeps its pauses for the whole ring, and each
 * node has a book for the pauses that it cannot share.
 *
 * <p>A failure pauses its item on its node. A second node's failure widens that pause to all nodes. The failure of a second item, with no
 * success in between, pauses the group too. The credential is part of the key, so no pause reaches another one. Thread-safe.
 */
public final class PauseBook {
    static final int PAUSES_MAX = 4_096;

    /** The hub counts requests for five minutes at a time. */
    static final Duration HUB_LIMIT_MAX = Duration.ofMinutes(5);

    private final Timeouts timeouts;
    private final Map<OriginPause.Key, Entry> entries = Caches.map(PAUSES_MAX);

    /** For each group, the item that has failed last, unless a request has succeeded since. */
    private final Map<OriginPause.Key, OriginPause.Key> lastFailed = Caches.map(PAUSES_MAX);

    public enum Event {
        /** The node asks whether it may send the request. */
        ASKED,
        FAILED,
        PROBE_FAILED,
        /** A request that was no probe has succeeded. */
        SUCCEEDED,
        PROBE_SUCCEEDED
    }

    /**
     * What a node reports about a request.
     *
     * @param pause has the key of the request's item; after a failure also the origin's response, with its Retry-After
     * @param concernsGroup whether a failure counts towards a pause of the group
     */
    public record Report(Event event, OriginPause pause, boolean concernsGroup) {
        /** A report of anything but a failure. */
        public static Report of(Event event, OriginPause.Key item) {
            return new Report(event, new OriginPause(item, false, 0, "", Duration.ZERO), false);
        }
    }

    /**
     * @param pause of the item or its group; empty if the request may be sent
     * @param isProbe whether it is sent although the pause has not ended
     */
    public record Decision(Optional<OriginPause> pause, boolean isProbe) {
        static final Decision SEND = new Decision(Optional.empty(), false);
    }

    private static final class Entry {
        final OriginPause.Key key;

        /** The first node that has failed. */
        final String node;

        boolean isRingWide;
        OriginPause cause;
        int probes;
        boolean isProbing;

        /** The start or the failure of the last request. */
        long triedNanos;

        /** The same for the last request whose item had not failed before. */
        long newItemNanos;

        /** The end of the origin's Retry-After. */
        long statedNanos;

        Entry(OriginPause.Key key, String node, OriginPause cause, long nowNanos) {
            this.key = key;
            this.node = node;
            this.cause = cause;
            triedNanos = nowNanos;
            newItemNanos = nowNanos;
            statedNanos = nowNanos;
        }

        boolean covers(String other) {
            return isRingWide || node.equals(other);
        }

        void tried(boolean isNewItem, long nowNanos) {
            triedNanos = nowNanos;
            newItemNanos = isNewItem ? nowNanos : newItemNanos;
        }

        void failed(Report report, String reporter, boolean isNewItem, long nowNanos) {
            boolean isProbe = report.event == Event.PROBE_FAILED && covers(reporter);
            long untilNanos = nowNanos + bounded(report.pause).remaining().toNanos();
            cause = report.pause;
            isRingWide |= !node.equals(reporter);
            if (isProbe || untilNanos - statedNanos > 0) {
                statedNanos = untilNanos;
            }
            if (isProbe) {
                isProbing = false;
                tried(isNewItem, nowNanos);
            }
        }
    }

    public PauseBook(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    /** @param node identifies the reporter */
    public synchronized Decision decide(String node, Report report) {
        OriginPause.Key item = report.pause.key();
        long nowNanos = timeouts.clock().getAsLong();
        return switch (report.event) {
            case ASKED -> asked(node, item, nowNanos);
            case FAILED, PROBE_FAILED -> paused(failed(node, report, nowNanos), nowNanos);
            case SUCCEEDED, PROBE_SUCCEEDED -> {
                lastFailed.remove(item.wholeGroup());
                for (Entry entry : covering(node, item, nowNanos)) {
                    if (report.event == Event.PROBE_SUCCEEDED || nowNanos - entry.statedNanos >= 0) {
                        entries.remove(entry.key);
                    }
                }
                List<Entry> left = covering(node, item, nowNanos);
                yield left.isEmpty() ? Decision.SEND : paused(left.getFirst(), nowNanos);
            }
        };
    }

    /** The probes of items that keep failing do not delay that of a new item, which may show that the rest of the group works. */
    private Decision asked(String node, OriginPause.Key item, long nowNanos) {
        List<Entry> covering = covering(node, item, nowNanos);
        boolean isNewItem = find(item, nowNanos) == null;
        for (Entry entry : covering) {
            if (nowNanos - (isNewItem ? entry.newItemNanos : entry.triedNanos) < probeIntervalNanos(entry)) {
                return paused(entry, nowNanos);
            }
        }
        // The next probe is scheduled now, in case this one never ends.
        for (Entry entry : covering) {
            entry.probes++;
            entry.isProbing = true;
            entry.tried(isNewItem, nowNanos);
        }
        return new Decision(Optional.empty(), !covering.isEmpty());
    }

    /** Returns the widest pause that the failure has begun or renewed. */
    private Entry failed(String node, Report report, long nowNanos) {
        OriginPause.Key key = report.pause.key();
        Entry before = find(key, nowNanos);
        Entry item = before == null ? new Entry(key, node, report.pause, nowNanos) : before;
        entries.put(key, item);
        item.failed(report, node, before == null, nowNanos);
        if (!report.concernsGroup) {
            return item;
        }
        OriginPause.Key previous = lastFailed.put(key.wholeGroup(), key);
        Entry group = find(key.wholeGroup(), nowNanos);
        if (group != null) {
            if (!group.covers(node) && !isSameFault(group, item)) {
                return item;
            }
            group.failed(report, node, before == null, nowNanos);
            return group;
        }
        Entry other = previous == null || previous.equals(key) ? null : find(previous, nowNanos);
        return other != null && isSameFault(other, item) ? widen(other, item, nowNanos) : item;
    }

    /** One node's rate limit and another node's server error do not confirm each other. */
    private static boolean isSameFault(Entry one, Entry other) {
        return one.cause.isRateLimit() == other.cause.isRateLimit();
    }

    /** Pauses the group for as long as both items are paused. */
    private Entry widen(Entry first, Entry second, long nowNanos) {
        Entry group = new Entry(second.key.wholeGroup(), second.node, second.cause, nowNanos);
        group.isRingWide = first.isRingWide || second.isRingWide || !first.node.equals(second.node);
        group.probes = Math.max(first.probes, second.probes);
        group.statedNanos = nowNanos + Math.min(first.statedNanos - nowNanos, second.statedNanos - nowNanos);
        group.newItemNanos = nowNanos + Math.max(first.newItemNanos - nowNanos, second.newItemNanos - nowNanos);
        entries.put(group.key, group);
        return group;
    }

    /** The pauses that apply to a request, the group's first. */
    private List<Entry> covering(String node, OriginPause.Key item, long nowNanos) {
        return Stream.of(item.wholeGroup(), item)
                .map(key -> find(key, nowNanos))
                .filter(Objects::nonNull)
                .filter(entry -> entry.covers(node))
                .toList();
    }

    /** A fault that nobody has met for a while has probably passed, and the next one starts with a short pause. */
    private @Nullable Entry find(OriginPause.Key key, long nowNanos) {
        Entry entry = entries.get(key);
        if (entry != null && nowNanos - endNanos(entry) > timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL)) {
            entries.remove(key);
            return null;
        }
        return entry;
    }

    private Decision paused(Entry entry, long nowNanos) {
        long leftNanos = (entry.isProbing ? entry.statedNanos : endNanos(entry)) - nowNanos;
        Duration left = leftNanos > 0 ? Duration.ofNanos(leftNanos) : Retry.pause(timeouts, 0);
        return new Decision(
                Optional.of(new OriginPause(
                        entry.key, entry.isRingWide, entry.cause.status(), entry.cause.message(), left)),
                false);
    }

    static OriginPause bounded(OriginPause pause) {
        return isHubLimit(pause)
                ? pause.lasting(Math.min(pause.remaining().toNanos(), HUB_LIMIT_MAX.toNanos()))
                : pause;
    }

    static boolean isHubLimit(OriginPause pause) {
        return pause.isRateLimit() && pause.key().requests().countAtHub();
    }

    private long endNanos(Entry entry) {
        return entry.triedNanos
                + Math.max(Retry.pause(timeouts, entry.probes).toNanos(), entry.statedNanos - entry.triedNanos);
    }

    private long probeIntervalNanos(Entry entry) {
        long lengthNanos = endNanos(entry) - entry.triedNanos;
        return isHubLimit(entry.cause)
                ? lengthNanos
                : Math.min(lengthNanos, timeouts.nanos(Wait.ORIGIN_PROBE_INTERVAL));
    }
}
