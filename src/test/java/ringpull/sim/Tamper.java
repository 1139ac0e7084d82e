package ringpull.sim;

import java.util.List;
import ringpull.cluster.ring.RingEffect;
import ringpull.cluster.ring.RingEvent;

/** Stands between the rings and all else, and may falsify what passes: so a ring behaves as one that is broken would. */
interface Tamper {
    Tamper NONE = new Tamper() {};

    /** What the node's ring is told in place of what happened. */
    default List<RingEvent> eventsFor(SimNode node, RingEvent event) {
        return List.of(event);
    }

    /** What is done in place of what the node's ring wants. */
    default List<RingEffect> effectsFor(SimNode node, List<RingEffect> effects) {
        return effects;
    }
}
