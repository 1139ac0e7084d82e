package ringpull.cluster.ring;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Tracks how far each member's accusations can be trusted. A member that accuses many others, especially if they refute
 * it, has probably lost its own network connection. Its accusations then no longer shorten suspicion timeouts.
 */
final class AccuserWeights {
    /** Demerit count at which a member's accusations stop counting. */
    static final int DEMERITS_MAX = 24;

    private static final int DEMERITS_PER_REFUTATION = 4;
    private static final long HALF_LIFE_NANOS = 10 * Time.SECONDS;

    private byte @Nullable [] demerits;
    private long halvedAtNanos = Time.NEVER;

    /** Records that the accuser has accused another member. */
    void countAccusation(int accuser, long nowNanos) {
        add(accuser, 1, nowNanos);
    }

    /** Records that a member has refuted an accusation by this accuser. */
    void countRefutation(int accuser, long nowNanos) {
        add(accuser, DEMERITS_PER_REFUTATION, nowNanos);
    }

    boolean trusts(int accuser) {
        return demerits == null || accuser >= demerits.length || demerits[accuser] < DEMERITS_MAX;
    }

    private void add(int accuser, int more, long nowNanos) {
        byte[] all = demerits == null ? new byte[accuser + 16] : demerits;
        if (accuser >= all.length) {
            all = Arrays.copyOf(all, accuser + accuser / 8 + 16);
        }
        all[accuser] = (byte) Math.min(Byte.MAX_VALUE, all[accuser] + more);
        demerits = all;
        halvedAtNanos = Math.min(halvedAtNanos, nowNanos + HALF_LIFE_NANOS);
    }

    long wakeAtNanos() {
        return halvedAtNanos;
    }

    void tick(long nowNanos) {
        byte[] all = demerits;
        if (nowNanos < halvedAtNanos || all == null) {
            return;
        }
        boolean any = false;
        for (int i = 0; i < all.length; i++) {
            all[i] = (byte) (all[i] / 2);
            any |= all[i] != 0;
        }
        halvedAtNanos = any ? nowNanos + HALF_LIFE_NANOS : Time.NEVER;
        demerits = any ? all : null;
    }
}
