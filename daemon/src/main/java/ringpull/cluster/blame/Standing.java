package ringpull.cluster.blame;

import ringpull.cluster.ring.MemberId;

/**
 * A penalty that this node has imposed on a member.
 *
 * @param untilMillis when the penalty ends, in milliseconds since 1970 UTC
 * @param offences how many times the member has been quarantined
 */
public record Standing(MemberId member, Kind kind, long untilMillis, int offences, String reason) {
    /** The kind of penalty. */
    public enum Kind {
        /** The member is deprioritized: other members are asked first. */
        LOWERED,
        /** The member is neither read from nor trusted. */
        QUARANTINED
    }
}
