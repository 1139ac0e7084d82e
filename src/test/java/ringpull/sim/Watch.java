package ringpull.sim;

import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.RingEffect;

/** Hears what happens in a simulation, as it happens. */
public interface Watch {
    /** A question or an answer leaves. */
    default void sent(SimNode from, GossipMessage message, int bytes) {}

    /** A node sees a member in a new state. */
    default void changed(SimNode viewer, SimNode subject, RingEffect.Changed changed) {}

    default void started(SimNode node) {}

    /** Crashed, or is through with leaving. */
    default void stopped(SimNode node) {}
}
