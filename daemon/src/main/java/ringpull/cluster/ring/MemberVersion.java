package ringpull.cluster.ring;

import java.util.List;
import java.util.stream.Stream;

/**
 * The program version of a member. It is announced as an entry of {@link Member#transports}.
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

    /** Empty if the member announces none. */
    public static String of(Member member) {
        for (String entry : member.transports()) {
            if (entry.startsWith(PREFIX)) {
                return entry.substring(PREFIX.length());
            }
        }
        return "";
    }

    /** The member's transports without its version. */
    public static List<String> otherEntries(Member member) {
        return member.transports().stream()
                .filter(entry -> !entry.startsWith(PREFIX))
                .toList();
    }
}
