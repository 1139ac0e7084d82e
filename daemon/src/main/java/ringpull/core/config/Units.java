package ringpull.core.config;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Parses sizes and durations with units. */
public final class Units {
    /** Separates a number from its unit. Text copied from documents may have Unicode spaces there. */
    private static final String SPACE = "[\\s\\p{Z}]*";

    private static final String NUMBER = "(\\d{1,18}(?:\\.\\d{1,6})?)";
    private static final Pattern SIZE = Pattern.compile(NUMBER + SPACE + "([A-Za-z]+)(?:/s)?");
    private static final Pattern PERCENT = Pattern.compile(NUMBER + SPACE + "%");
    private static final Pattern SPAN = Pattern.compile(NUMBER + SPACE + "([A-Za-zµμ]+)" + SPACE);
    private static final Pattern BITS = Pattern.compile("[KMGT]i?b|.*bits?|.*bps");
    private static final String PREFIXES = "kmgt";

    private static final Map<String, Long> NANOSECONDS = Map.ofEntries(
            Map.entry("us", 1_000L),
            Map.entry("ms", 1_000_000L),
            Map.entry("s", 1_000_000_000L),
            Map.entry("sec", 1_000_000_000L),
            Map.entry("second", 1_000_000_000L),
            Map.entry("m", 60_000_000_000L),
            Map.entry("min", 60_000_000_000L),
            Map.entry("minute", 60_000_000_000L),
            Map.entry("h", 3_600_000_000_000L),
            Map.entry("hr", 3_600_000_000_000L),
            Map.entry("hour", 3_600_000_000_000L),
            Map.entry("d", 86_400_000_000_000L),
            Map.entry("day", 86_400_000_000_000L),
            Map.entry("w", 604_800_000_000_000L),
            Map.entry("week", 604_800_000_000_000L));

    private Units() {}

    /**
     * Parses {@code 10 GiB}, {@code 10Gi}, {@code 10 GB} or {@code 10g}. Units with an i are powers of 1024, others of
     * 1000.
     */
    public static Optional<BigDecimal> bytes(String text) {
        Matcher matcher = SIZE.matcher(text.strip());
        return matcher.matches()
                ? factor(matcher.group(2).toLowerCase(Locale.ROOT))
                        .map(factor -> new BigDecimal(matcher.group(1)).multiply(factor))
                : Optional.empty();
    }

    /** Returns whether the unit is one of bits, as is usual for network speeds. */
    static boolean areBits(String text) {
        Matcher matcher = SIZE.matcher(text.strip());
        return matcher.matches() && BITS.matcher(matcher.group(2)).matches();
    }

    /** Parses {@code 20 %} as 20. */
    static Optional<BigDecimal> percent(String text) {
        Matcher matcher = PERCENT.matcher(text.strip());
        return matcher.matches() ? Optional.of(new BigDecimal(matcher.group(1))) : Optional.empty();
    }

    /** Parses a duration such as {@code 500 ms}, {@code 30 days} or {@code 1h30m}. */
    public static Optional<BigDecimal> nanoseconds(String text) {
        String rest = text.strip();
        BigDecimal sum = BigDecimal.ZERO;
        Matcher matcher = SPAN.matcher(rest);
        int end = 0;
        while (end < rest.length()) {
            if (!matcher.find(end) || matcher.start() != end) {
                return Optional.empty();
            }
            Long unit = unit(matcher.group(2).toLowerCase(Locale.ROOT));
            if (unit == null) {
                return Optional.empty();
            }
            sum = sum.add(new BigDecimal(matcher.group(1)).multiply(BigDecimal.valueOf(unit)));
            end = matcher.end();
        }
        return end == 0 ? Optional.empty() : Optional.of(sum);
    }

    private static @Nullable Long unit(String word) {
        String micro = word.replaceFirst("^[µμ]", "u");
        Long unit = NANOSECONDS.get(micro);
        return unit == null && micro.endsWith("s") ? NANOSECONDS.get(micro.substring(0, micro.length() - 1)) : unit;
    }

    private static Optional<BigDecimal> factor(String unit) {
        if (unit.matches("b|bytes?")) {
            return Optional.of(BigDecimal.ONE);
        }
        int power = PREFIXES.indexOf(unit.charAt(0)) + 1;
        return power > 0 && unit.substring(1).matches("i?b?")
                ? Optional.of(
                        BigDecimal.valueOf(unit.contains("i") ? 1024 : 1000).pow(power))
                : Optional.empty();
    }
}
