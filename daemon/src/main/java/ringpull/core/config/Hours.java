package ringpull.core.config;

import java.time.LocalTime;

/** A daily time window, which may span midnight. */
public record Hours(LocalTime from, LocalTime to) {
    public boolean contains(LocalTime time) {
        boolean begun = !time.isBefore(from);
        boolean over = !time.isBefore(to);
        return from.isBefore(to) ? begun && !over : begun || !over;
    }
}
