package ringpull.cluster.ring;

import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;

/** An action that the ring state machine asks its driver to perform. */
public sealed interface RingEffect {
    /**
     * Sends a request to a member, trying its addresses in order. The driver must report exactly one
     * {@link RingEvent.Answered} or {@link RingEvent.Failed}.
     *
     * @param timeoutNanos the total timeout for all addresses
     */
    record Call(long call, List<Address> to, GossipMessage message, long timeoutNanos) implements RingEffect {}

    /** Sends the response to a {@link RingEvent.Asked}. */
    record Answer(long exchange, GossipMessage message) implements RingEffect {}

    /** Rejects a {@link RingEvent.Asked} with a reason. */
    record Refuse(long exchange, String reason) implements RingEffect {}

    /** Resolves a seed. The driver reports the result as {@link RingEvent.Resolved}. */
    record Resolve(String seed) implements RingEffect {}

    /**
     * Dials both ports of the member at each of its addresses, and sends this message to the control port. The driver
     * reports the result as {@link RingEvent.Dialled}.
     */
    record DialBack(long dial, Member member, GossipMessage message) implements RingEffect {}

    /**
     * The result of {@link RingEvent.CheckPorts}.
     *
     * @param problem an empty string if all ports answered; nothing if no member made the check
     */
    record PortsChecked(Optional<String> problem) implements RingEffect {}

    /** Ends a {@link RingEvent.Search}. {@link Ring#holders} has its result. */
    record Searched(Digest digest) implements RingEffect {}

    /** Reports that a member's status or boot epoch changed, for the log and for death listeners. */
    record Changed(Member member, Membership.Status status) implements RingEffect {}

    /** Reports that all notifications started by {@link RingEvent.Leave} have been delivered or have failed. */
    record Left() implements RingEffect {}
}
