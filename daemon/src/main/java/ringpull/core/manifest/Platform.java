package ringpull.core.manifest;

import java.util.Locale;
import java.util.OptionalInt;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.text.SafeText;

/**
 * An image's platform, as defined by the OCI image specification.
 *
 * @param variant the CPU variant; empty for the architecture's default
 */
public record Platform(String os, String architecture, String variant) {
    /** Three parts and two slashes. */
    private static final int CHARS_MAX = 194;

    private static final Pattern GENERATION = Pattern.compile("v?([0-9]{1,3})(?:\\.([0-9]{1,3}))?");

    /** Rank penalty: another architecture is worse than any variant of the same one. */
    private static final int OTHER_ARCHITECTURE = 1_000_000;

    private static final int OTHER_GENERATION = 1_000;

    /** The minor versions that arm64/v9 includes: it runs up to v8.5. */
    private static final int ARM64_MINORS = 5;

    private static final Pattern PART = Pattern.compile("[A-Za-z0-9._-]{1,64}");

    public Platform {
        os = os.toLowerCase(Locale.ROOT);
        variant = architecture.equalsIgnoreCase("armel") ? "v6" : variant;
        architecture = canonical(architecture.toLowerCase(Locale.ROOT));
        variant = variant.toLowerCase(Locale.ROOT);
    }

    /** Returns this host's platform. */
    public static Platform host() {
        return new Platform("linux", System.getProperty("os.arch", ""), "");
    }

    /**
     * Parses {@code os/arch} or {@code os/arch/variant}.
     *
     * @throws IllegalArgumentException with the form that is expected
     */
    public static Platform parse(String text) {
        String[] parts = text.length() <= CHARS_MAX ? text.split("/", -1) : new String[0];
        boolean wellFormed = parts.length == 2 || parts.length == 3;
        for (String part : parts) {
            wellFormed &= PART.matcher(part).matches();
        }
        if (!wellFormed) {
            String brief = SafeText.shorten(text, 101, "…");
            throw new IllegalArgumentException(
                    "not a platform of the form os/arch[/variant], as in linux/arm64: " + brief);
        }
        return new Platform(parts[0], parts[1], parts.length == 3 ? parts[2] : "");
    }

    /**
     * Ranks an image for the offered platform on this one; lower is better. The order matches containerd's, so both
     * select the same manifest of an index.
     *
     * @return empty if the image does not run on this platform
     */
    public OptionalInt rank(Platform offered) {
        if (!os.equals(offered.os)) {
            return OptionalInt.empty();
        }
        if (architecture.equals("amd64") && offered.architecture.equals("386")) {
            return OptionalInt.of(OTHER_ARCHITECTURE);
        }
        if (architecture.equals("arm64") && offered.architecture.equals("arm")) {
            OptionalInt rank = new Platform(os, "arm", "v8").rank(offered);
            return rank.isPresent() ? OptionalInt.of(OTHER_ARCHITECTURE + rank.getAsInt()) : rank;
        }
        return architecture.equals(offered.architecture) ? rankOfVariant(offered) : OptionalInt.empty();
    }

    /** Each CPU generation also runs the images of earlier ones. */
    private OptionalInt rankOfVariant(Platform offered) {
        Matcher own = GENERATION.matcher(variantOrStandard());
        Matcher other = GENERATION.matcher(offered.variantOrStandard());
        if (!own.matches() || !other.matches()) {
            return variant.equals(offered.variant) ? OptionalInt.of(0) : OptionalInt.empty();
        }
        int majors = number(own.group(1)) - number(other.group(1));
        int minors = number(own.group(2)) - number(other.group(2));
        int steps = architecture.equals("arm64") ? majors * ARM64_MINORS + minors : majors;
        return majors < 0 || steps < 0 ? OptionalInt.empty() : OptionalInt.of(majors * OTHER_GENERATION + steps);
    }

    private String variantOrStandard() {
        if (!variant.isEmpty()) {
            return variant;
        }
        return switch (architecture) {
            case "amd64" -> "v1";
            case "arm" -> "v7";
            case "arm64" -> "v8";
            default -> "";
        };
    }

    private static int number(@Nullable String digits) {
        return digits == null ? 0 : Integer.parseInt(digits);
    }

    private static String canonical(String architecture) {
        return switch (architecture) {
            case "x86_64", "x86-64" -> "amd64";
            case "i386" -> "386";
            case "aarch64" -> "arm64";
            case "armhf", "armel" -> "arm";
            default -> architecture;
        };
    }

    @Override
    public String toString() {
        return os + "/" + architecture + (variant.isEmpty() ? "" : "/" + variant);
    }
}
