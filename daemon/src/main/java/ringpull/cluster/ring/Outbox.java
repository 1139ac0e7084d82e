package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.List;

/** Collects the effects produced while handling the current event. */
final class Outbox {
    private List<RingEffect> effects = new ArrayList<>();

    void add(RingEffect effect) {
        effects.add(effect);
    }

    List<RingEffect> drain() {
        List<RingEffect> drained = effects;
        effects = new ArrayList<>();
        return drained;
    }
}
