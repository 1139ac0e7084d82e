package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Tracks suspects and their deadlines to refute. As in Lifeguard, the timeout starts at a maximum and falls towards a
 * minimum as independent members confirm the suspicion. Only the ring thread writes; any thread may read accusers.
 */
final class Suspicions {
    /**
     * The minimum time from suspicion to death grows by this fraction of {@link Wait#SUSPICION_MIN} for each
     * tenfold ring size, because gossip takes longer to spread.
     */
    private static final double TIMEOUT_PER_DECADE = 0.75;

    /** Cap on that growth. A refutation crosses the largest ring in a fraction of this time. */
    private static final double LARGE_RING_FACTOR = 2.75;

    /** With a single accuser, the timeout is this many times the minimum. */
    static final int UNCONFIRMED_FACTOR = 6;

    /** Number of accusers, besides the first, that reduce the timeout to the minimum. */
    static final int CONFIRMATIONS = 3;

    /**
     * Threshold for a mass failure. With more suspects than this, and more than one in {@value #MANY_ONE_IN} members, a
     * power failure is more likely than that many false suspicions, and gossip about accusers is delayed. Helpers that
     * probed the suspect for this node without a response then count as accusers too.
     */
    static final int MANY_SUSPECTS = 32;

    static final int MANY_ONE_IN = 16;

    private static final long RECHECK_NANOS = 250 * Time.MILLIS;

    private static final char NOBODY = Character.MAX_VALUE;

    private final Timeouts timeouts;
    private volatile @Nullable Suspicion[] byOrdinal = {};
    private char[] suspects = {};
    private int count;
    private long wakeAtNanos = Time.NEVER;

    Suspicions(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    private static final class Suspicion {
        private final long startedAtNanos;
        /** Up to {@link RingLimits#ACCUSERS_PER_SUSPECT} member numbers, packed at 16 bits each. */
        private volatile long accusers = -1;

        private int trustedAccusers;
        private int unansweredHelpers;
        private int slot;

        private Suspicion(long started, int slot) {
            this.startedAtNanos = started;
            this.slot = slot;
        }

        private char accuser(int index) {
            return (char) (accusers >>> (index * Character.SIZE));
        }
    }

    void start(int subject, long nowNanos) {
        if (subject >= byOrdinal.length) {
            byOrdinal = Arrays.copyOf(byOrdinal, subject + subject / 8 + 16);
        }
        Suspicion before = byOrdinal[subject];
        int slot = before == null ? count : before.slot;
        if (before == null) {
            if (count == suspects.length) {
                suspects = Arrays.copyOf(suspects, count + count / 2 + 8);
            }
            suspects[count++] = (char) subject;
        }
        byOrdinal[subject] = new Suspicion(nowNanos, slot);
        wakeAtNanos = Math.min(wakeAtNanos, nowNanos + timeouts.nanos(Wait.SUSPICION_MIN));
    }

    /** Records an accuser. Returns true if it is new and the list was not full. */
    boolean accuse(int subject, int accuser, boolean trusted) {
        Suspicion suspicion = get(subject);
        if (suspicion == null || accuser == subject) {
            return false;
        }
        for (int i = 0; i < RingLimits.ACCUSERS_PER_SUSPECT; i++) {
            char known = suspicion.accuser(i);
            if (known == accuser) {
                return false;
            }
            if (known == NOBODY) {
                long mask = 0xffffL << (i * Character.SIZE);
                suspicion.accusers = (suspicion.accusers & ~mask) | ((long) accuser << (i * Character.SIZE));
                suspicion.trustedAccusers += trusted ? 1 : 0;
                wakeAtNanos = Math.min(wakeAtNanos, suspicion.startedAtNanos + timeouts.nanos(Wait.SUSPICION_MIN));
                return true;
            }
        }
        return false;
    }

    /** Records how many helpers probed the suspect for this node, its accuser, and got no response. */
    void calledInVain(int subject, int helpers) {
        Suspicion suspicion = get(subject);
        if (suspicion != null) {
            suspicion.unansweredHelpers = helpers;
        }
    }

    void end(int subject) {
        Suspicion ended = get(subject);
        if (ended == null) {
            return;
        }
        char last = suspects[--count];
        suspects[ended.slot] = last;
        Suspicion moved = get(last);
        if (moved != null) {
            moved.slot = ended.slot;
        }
        byOrdinal[subject] = null;
        if (count == 0) {
            byOrdinal = new Suspicion[0];
            suspects = new char[0];
            wakeAtNanos = Time.NEVER;
        }
    }

    /** Returns the member numbers of the suspect's accusers, earliest first. Thread-safe. */
    List<Integer> accusers(int subject) {
        Suspicion suspicion = get(subject);
        List<Integer> accusers = new ArrayList<>();
        for (int i = 0; suspicion != null && i < RingLimits.ACCUSERS_PER_SUSPECT; i++) {
            if (suspicion.accuser(i) != NOBODY) {
                accusers.add((int) suspicion.accuser(i));
            }
        }
        return accusers;
    }

    private @Nullable Suspicion get(int subject) {
        @Nullable Suspicion[] all = byOrdinal;
        return subject < all.length ? all[subject] : null;
    }

    /** Returns how long the member has been suspected, or zero if it is not a suspect. */
    long ageNanos(int subject, long nowNanos) {
        Suspicion suspicion = get(subject);
        return suspicion == null ? 0 : nowNanos - suspicion.startedAtNanos;
    }

    /** Returns the number of confirmations needed for the minimum timeout, given the number of other live members. */
    private static int confirmationsIn(int live) {
        return Math.clamp(live - 1L, 0, CONFIRMATIONS);
    }

    /** Returns the time that a suspect has to refute, given the number of accusers and of other live members. */
    long timeoutNanos(int accusers, int live) {
        double factor = Math.clamp(TIMEOUT_PER_DECADE * Math.log10(live + 1.0), 1, LARGE_RING_FACTOR);
        double minNanos = factor * timeouts.nanos(Wait.SUSPICION_MIN);
        int needed = confirmationsIn(live);
        int confirmations = Math.clamp(accusers - 1L, 0, needed);
        double fallen = needed == 0 ? 1 : Math.log(confirmations + 1.0) / Math.log(needed + 1.0);
        return (long) (minNanos * (UNCONFIRMED_FACTOR - (UNCONFIRMED_FACTOR - 1) * fallen));
    }

    long wakeAtNanos() {
        return wakeAtNanos;
    }

    /** Returns the suspects whose timeout has expired. The caller must {@link #end} their suspicions. */
    List<Integer> expired(long nowNanos, int live) {
        if (nowNanos < wakeAtNanos) {
            return List.of();
        }
        List<Integer> expired = new ArrayList<>();
        boolean many = count > Math.max(MANY_SUSPECTS, live / MANY_ONE_IN);
        wakeAtNanos = Time.NEVER;
        for (int i = 0; i < count; i++) {
            Suspicion suspicion = get(suspects[i]);
            if (suspicion != null) {
                long soonestNanos = suspicion.startedAtNanos
                        + timeoutNanos(suspicion.trustedAccusers + suspicion.unansweredHelpers, live);
                long untilNanos =
                        many ? soonestNanos : suspicion.startedAtNanos + timeoutNanos(suspicion.trustedAccusers, live);
                if (nowNanos >= untilNanos) {
                    expired.add((int) suspects[i]);
                } else {
                    wakeAtNanos = Math.min(
                            wakeAtNanos, Math.min(untilNanos, Math.max(soonestNanos, nowNanos + RECHECK_NANOS)));
                }
            }
        }
        return expired;
    }
}
