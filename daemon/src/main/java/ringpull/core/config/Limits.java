package ringpull.core.config;

import java.time.LocalTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The table {@code [limits]}.
 *
 * @param usual the rates outside the hours of the schedule
 * @param originStreams the most connections over which this node downloads blobs from origins
 * @param backOff whether work for others is reduced while this host is under pressure
 */
public record Limits(Rates usual, int originStreams, boolean backOff, List<Scheduled> schedule) {
    /** Each stream has a thread, and about half a MiB of buffers. */
    public static final int ORIGIN_STREAMS_MAX = 128;

    private static final int ORIGIN_STREAMS = 64;
    private static final int SCHEDULE_MAX = 48;
    private static final Rates UNLIMITED = new Rates(0, 0, 0);

    public Limits {
        schedule = List.copyOf(schedule);
    }

    /**
     * Rate limits in bytes per second; 0 means no limit.
     *
     * @param upload to other members
     * @param download from other members
     * @param origin from origins
     */
    public record Rates(long upload, long download, long origin) {}

    public record Scheduled(Hours hours, Rates rates) {}

    /** The rates of the first entry that contains this time, or else the usual ones. */
    public Rates at(LocalTime time) {
        return schedule.stream()
                .filter(entry -> entry.hours.contains(time))
                .map(Scheduled::rates)
                .findFirst()
                .orElse(usual);
    }

    /** Whether some rate has a limit at some time of the day. */
    public boolean limitsAnyRate() {
        return !usual.equals(UNLIMITED) || schedule.stream().anyMatch(entry -> !entry.rates.equals(UNLIMITED));
    }

    /** Whether uploads have a limit at some time of the day. */
    public boolean limitsUpload() {
        return usual.upload > 0 || schedule.stream().anyMatch(entry -> entry.rates.upload > 0);
    }

    static Limits read(Keys keys) {
        Rates usual = rates(keys, UNLIMITED);
        int originStreams = keys.get("origin_streams", ORIGIN_STREAMS, Values.number(1, ORIGIN_STREAMS_MAX));
        boolean backOff = keys.get("back_off", true, Values::flag);
        List<Scheduled> schedule = new ArrayList<>();
        for (Keys entry : keys.tables("schedule", SCHEDULE_MAX)) {
            Optional<Hours> hours = entry.find("hours", Hours::parse);
            Rates rates = rates(entry, usual);
            hours.ifPresentOrElse(
                    found -> schedule.add(new Scheduled(found, rates)),
                    () -> entry.problem("hours", "is required, such as \"08:00-18:00\""));
            entry.end();
        }
        keys.end();
        return new Limits(usual, originStreams, backOff, schedule);
    }

    private static Rates rates(Keys keys, Rates defaults) {
        return new Rates(
                keys.get("upload", defaults.upload, Values::rate),
                keys.get("download", defaults.download, Values::rate),
                keys.get("origin", defaults.origin, Values::rate));
    }
}
