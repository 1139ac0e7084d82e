package ringpull.cluster.ring;

/**
 * Lifeguard's local health multiplier (Dadgar, Phillips, Currey 2018). A node whose probes fail although other members
 * respond, or that has to refute suspicions, is probably slow itself. It therefore lengthens its timeouts.
 */
final class LocalHealth {
    static final int WORST = RingLimits.HEALTH_WORST;

    private int score;

    /** Returns the score, from 0 (healthy) to {@link #WORST}. */
    int score() {
        return score;
    }

    void worse(int by) {
        score = Math.min(WORST, score + by);
    }

    void better() {
        score = Math.max(0, score - 1);
    }

    /** Scales a duration that suits a healthy node by this node's health multiplier. */
    long stretch(long nanos) {
        return nanos * (score + 1);
    }
}
