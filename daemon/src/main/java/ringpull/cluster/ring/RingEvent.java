package ringpull.cluster.ring;

import java.util.List;
import ringpull.core.blob.Digest;

/** An input to the ring state machine. */
public sealed interface RingEvent {
    /** Time has passed. Should be sent when {@link Ring#wakeAtNanos} is reached; ten per second are enough. */
    record Tick() implements RingEvent {}

    /** A request from a member. {@code exchange} identifies it until it is answered or refused. */
    record Asked(long exchange, GossipMessage message) implements RingEvent {}

    /** The response to a {@link RingEffect.Call}. */
    record Answered(long call, GossipMessage message) implements RingEvent {}

    /**
     * A call timed out or failed.
     *
     * @param reason a phrase to follow the member's name, such as "does not answer: connection refused"
     */
    record Failed(long call, String reason) implements RingEvent {}

    /**
     * The resolved addresses of a seed.
     *
     * @param problem the reason if there are no addresses
     */
    record Resolved(String seed, List<Address> addresses, String problem) implements RingEvent {
        public Resolved {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * The outcome of {@link RingEffect.DialBack}.
     *
     * @param problem empty if all ports answered
     */
    record Dialled(long dial, String problem, boolean isDataPortClosed) implements RingEvent {
        /** An outcome that finds no fault with the data port. */
        public Dialled(long dial, String problem) {
            this(dial, problem, false);
        }
    }

    /** Another member should dial this node's ports now. The result is a {@link RingEffect.PortsChecked}. */
    record CheckPorts() implements RingEvent {}

    /** This node now has the complete, verified blob. */
    record Held(Digest digest, long sizeBytes) implements RingEvent {}

    /** Other members should be asked who has the blob. A {@link RingEffect.Searched} follows. */
    record Search(Digest digest) implements RingEvent {}

    /** Members that this node knew before its restart. They are contacted like a seed. */
    record Remembered(List<Address> members) implements RingEvent {}

    /** This node no longer has the blob. */
    record Dropped(Digest digest) implements RingEvent {}

    /** Whether this node is drained. While it is, it is not eligible, so that no member chooses it as a home. */
    record Drained(boolean isDrained) implements RingEvent {}

    /** The configured seeds are now these. */
    record SeedsChanged(List<String> seeds) implements RingEvent {}

    /** This node is shutting down and should notify some members. */
    record Leave() implements RingEvent {}
}
