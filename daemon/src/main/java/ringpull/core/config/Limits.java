package ringpull.core.config;

import java.time.LocalTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The table {@code [limits]}.
 *
 * @param usual the rates outside the hours of the schedule
 * @param backOff whether work for others is reduced while this host is under pressure
 */
public record Limits(Rates usual, boolean backOff, List<Scheduled> schedule) {
    private static final int SCHEDULE_MAX = 48;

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

    static Limits read(Keys keys) {
        Rates usual = rates(keys, new Rates(0, 0, 0));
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
        return new Limits(usual, backOff, schedule);
    }

    private static Rates rates(Keys keys, Rates defaults) {
        return new Rates(
                keys.get("upload", defaults.upload, Values::rate),
                keys.get("download", defaults.download, Values::rate),
                keys.get("origin", defaults.origin, Values::rate));
    }
}
