package ringpull.core.metrics;

import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/** The bytes that this node delivered and the bytes that came from origins, by the hour, for the last week. Thread-safe. */
public final class Traffic {
    private static final int HOURS_KEPT = 7 * 24;
    private static final long HOUR_MILLIS = Duration.ofHours(1).toMillis();
    private static final Pattern LINE = Pattern.compile("(\\d{1,9}) (\\d{1,17}) (\\d{1,17})");

    private final InstantSource clock;

    /** The totals by hours since 1970. */
    private final Map<Long, Totals> hours = new TreeMap<>();

    public record Totals(long servedBytes, long originBytes) {
        public Totals plus(Totals other) {
            return new Totals(servedBytes + other.servedBytes, originBytes + other.originBytes);
        }
    }

    public Traffic(InstantSource clock) {
        this.clock = clock;
    }

    void served(long bytes) {
        add(hour(), new Totals(bytes, 0));
    }

    void fromOrigin(long bytes) {
        add(hour(), new Totals(0, bytes));
    }

    private long hour() {
        return clock.millis() / HOUR_MILLIS;
    }

    private synchronized void add(long hour, Totals more) {
        if (more.servedBytes > 0 || more.originBytes > 0) {
            hours.merge(hour, more, Totals::plus);
        }
        if (hours.size() > HOURS_KEPT) {
            long now = hour();
            hours.keySet().removeIf(other -> !isWithin(HOURS_KEPT, other, now));
        }
    }

    private static boolean isWithin(long lastHours, long hour, long now) {
        return hour <= now && hour > now - lastHours;
    }

    /** The totals of this many hours, of which the current one is the last. */
    public synchronized Totals last(Duration period) {
        long now = hour();
        return hours.entrySet().stream()
                .filter(hour -> isWithin(period.toHours(), hour.getKey(), now))
                .map(Map.Entry::getValue)
                .reduce(new Totals(0, 0), Totals::plus);
    }

    /** The totals of each of the last hours, oldest first. The current hour is the last. */
    public synchronized List<Totals> byHour(int count) {
        long now = hour();
        return LongStream.rangeClosed(now - count + 1, now)
                .mapToObj(hour -> hours.getOrDefault(hour, new Totals(0, 0)))
                .toList();
    }

    /** A line for each hour, with the hour, the served bytes and the bytes from origins. */
    public synchronized String text() {
        return hours.entrySet().stream()
                .map(hour ->
                        hour.getKey() + " " + hour.getValue().servedBytes + " " + hour.getValue().originBytes + "\n")
                .collect(Collectors.joining());
    }

    /** Adds the figures of an earlier {@link #text}, and skips malformed lines. */
    public void addAll(String text) {
        text.lines()
                .map(LINE::matcher)
                .filter(Matcher::matches)
                .forEach(line -> add(
                        Long.parseLong(line.group(1)),
                        new Totals(Long.parseLong(line.group(2)), Long.parseLong(line.group(3)))));
    }
}
