package ringpull.cluster.ring;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import ringpull.core.blob.Digest;

/**
 * A member's request to be spared. The member announces it as a marker in its inventory.
 * Readers honor it. The member still answers every read, so no pull fails because of it.
 */
public enum Restriction {
    /** The member is read only if the other holders and the origin fail. */
    PAUSED,
    /** The member is not read while a holder without a restriction is as near. */
    PRESSURE,
    /** The member may be removed soon. It is read as usual, but gets no copies, and no member relies on those that it has. */
    CORDONED,
    /** The member has a rate limit for uploads. It is read as usual, and is not left for the origin just because that is faster. */
    LIMITED;

    @SuppressWarnings("ImmutableEnumChecker") // a digest is immutable
    private final Digest marker = Digest.of(("ringpull: restraint " + name() + "\n").getBytes(StandardCharsets.UTF_8));

    public Digest marker() {
        return marker;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
