package ringpull.core.config;

import java.time.LocalTime;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A daily time window, which may span midnight. */
public record Hours(LocalTime from, LocalTime to) {
    private static final String TIME = "((?:[01]\\d|2[0-3]):[0-5]\\d)";
    private static final Pattern HOURS = Pattern.compile(TIME + "\\s*-\\s*" + TIME);

    static Hours parse(Object value) {
        Matcher hours = HOURS.matcher(Values.text(value).strip());
        if (!hours.matches() || hours.group(1).equals(hours.group(2))) {
            throw new IllegalArgumentException("two times of the day, such as \"22:00-06:00\"");
        }
        return new Hours(LocalTime.parse(hours.group(1)), LocalTime.parse(hours.group(2)));
    }

    public boolean contains(LocalTime time) {
        boolean begun = !time.isBefore(from);
        boolean over = !time.isBefore(to);
        return from.isBefore(to) ? begun && !over : begun || !over;
    }
}
