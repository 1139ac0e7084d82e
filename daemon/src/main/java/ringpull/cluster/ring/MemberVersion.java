package ringpull.cluster.ring;

import java.util.List;
import java.util.stream.Stream;

/**
 * The program version of a member. It is announced as an entry of {@link Member#transports}, because members of earlier releases pass
 * that list on unchanged, and would drop a new field.
 */
public final class MemberVersion {
    private static final String PREFIX = "v=";

    private MemberVersion() {}

    /** Appends the version, cut to the length of an entry. */
    public static List<String> add(List<String> transports, String version) {
        String entry = PREFIX + version;
        return Stream.concat(
                        transports.stream(),
                        Stream.of(entry.substring(0, Math.min(entry.length(), RingLimits.TRANSPORT_CHARS))))
                .toList();
    }

    /** Empty for a member of a release that does not announce it. */
    public static String of(Member member) {
        for (String entry : member.transports()) {
            if (entry.startsWith(PREFIX)) {
                return entry.substring(PREFIX.length());
            }
        }
        return "";
    }

    /** Whether the member runs release 0.2 or an earlier one. */
    public static boolean isBefore03(Member member) {
        String version = of(member);
        return version.isEmpty() || version.startsWith("0.1.") || version.startsWith("0.2.");
    }

    /** Whether the member runs release 0.3 or an earlier one. */
    public static boolean isBefore04(Member member) {
        return isBefore03(member) || of(member).startsWith("0.3.");
    }

    /** Whether the member runs release 0.4 or an earlier one. */
    public static boolean isBefore05(Member member) {
        return isBefore04(member) || of(member).startsWith("0.4.");
    }

    /** Whether the member runs release 0.5 or an earlier one. */
    public static boolean isBefore06(Member member) {
        return isBefore05(member) || of(member).startsWith("0.5.");
    }

    /** The member's transports without its version. */
    public static List<String> otherEntries(Member member) {
        return member.transports().stream()
                .filter(entry -> !entry.startsWith(PREFIX))
                .toList();
    }
}
