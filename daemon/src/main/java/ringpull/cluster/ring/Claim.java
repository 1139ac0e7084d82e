package ringpull.cluster.ring;

import java.util.List;

/**
 * A compact state update for a member that the receiver already knows. Corresponds to SWIM's alive, suspect and confirm
 * messages.
 *
 * @param accusers for a suspect, the first few members that independently failed to reach it
 */
public record Claim(
        MemberId id,
        long epoch,
        long incarnation,
        Membership.Status status,
        boolean eligible,
        List<MemberId> accusers) {
    private static final int FIXED_BYTES = 38;
    private static final int ACCUSER_BYTES = 18;

    public Claim {
        accusers = List.copyOf(accusers);
        RingLimits.within(epoch, RingLimits.COUNTER_MAX, "epochs");
        RingLimits.within(incarnation, RingLimits.INCARNATION_MAX, "incarnations");
        RingLimits.within(accusers.size(), RingLimits.ACCUSERS_PER_SUSPECT, "accusers");
    }

    /** Returns an upper bound of the encoded size in bytes. */
    int encodedBytesMax() {
        return FIXED_BYTES + ACCUSER_BYTES * accusers.size();
    }
}
