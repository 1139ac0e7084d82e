package ringpull.host.os;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalDouble;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reports how much tasks wait for a resource, from the kernel's pressure stall information (PSI). {@link Shortages} decides whether the
 * host is the cause.
 *
 * <p>The load average is unsuitable: it includes waits for disks, and is meaningless without the number of CPUs.
 *
 * @param file {@code cpu}, {@code memory} or {@code io} in {@code /proc/pressure}
 */
public record Pressure(Path file) {
    private static final Pattern SOME = Pattern.compile("(?m)^some avg10=(\\d{1,3}\\.\\d{2}) ");

    /**
     * Threshold for high pressure; an estimate, not a measured value. Below it, the CPU cost of copying data is assumed
     * not to affect other processes.
     */
    private static final double HIGH_SHARE_MIN = 0.5;

    /**
     * Returns the fraction of the last ten seconds (0 to 1) in which some task waited for the resource. Returns empty if the
     * kernel does not report it; the boot parameter {@code psi=1} enables reporting.
     */
    public OptionalDouble waiting() {
        try {
            Matcher some = SOME.matcher(Files.readString(file, StandardCharsets.US_ASCII));
            return some.find() ? OptionalDouble.of(Double.parseDouble(some.group(1)) / 100) : OptionalDouble.empty();
        } catch (IOException e) {
            return OptionalDouble.empty();
        }
    }

    /** Returns whether tasks wait at least half of the time. */
    public boolean isHigh() {
        return waiting().orElse(0) >= HIGH_SHARE_MIN;
    }
}
