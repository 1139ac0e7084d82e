package ringpull.api.members;

import java.util.Locale;
import java.util.stream.Stream;

/** Why a command for several nodes did not succeed on one. The labels are sent between nodes and shown by {@code --json}. */
public enum MissReason {
    FAILED,
    UNREACHABLE,
    TIMEOUT,
    /** The node is not a member of the ring. */
    UNKNOWN,
    /** The node's release does not have the command. */
    UNABLE,
    /** The node does not accept this command from other members. */
    REFUSED,
    FULL,
    PAUSED,
    DRAINED,
    /** A signature policy refuses the content. */
    POLICY,
    /** The image is stored, but not unpacked. */
    UNPACK,
    /** The node cannot get the content from its origin, but could copy it from the sender. */
    ORIGIN,
    /** {@code rm} has cancelled the task. */
    REMOVED,
    /** An image is not made for the node's platform. */
    PLATFORM;

    /** A label of a later release counts as {@link #FAILED}. */
    public static MissReason of(String label) {
        return Stream.of(values())
                .filter(reason -> reason.toString().equals(label))
                .findAny()
                .orElse(FAILED);
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
