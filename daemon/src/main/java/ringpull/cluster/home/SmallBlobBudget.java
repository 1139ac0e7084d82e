package ringpull.cluster.home;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import ringpull.cluster.ring.MemberId;

/**
 * Rate limiter for the small blobs that this node serves to members, per member and in total. Each limit is both the
 * burst size and the rate per second. A member that exceeds a limit retries, and then uses the blob's swarm.
 * Thread-safe.
 */
final class SmallBlobBudget {
    /** Burst size and bytes per second for one member. */
    static final int MEMBER_BYTES = 4 << 20;

    /** Burst size and bytes per second for all members together. */
    static final int TOTAL_BYTES = 16 << 20;

    /** Minimum number of bytes charged for a response. */
    static final int ANSWER_BYTES_MIN = 1 << 10;

    private static final long SPAN_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The time at which each member's budget is fully replenished. */
    private final Map<MemberId, Long> paidUntilNanos = new HashMap<>();

    private long totalPaidUntilNanos = Long.MIN_VALUE / 2;
    private long sweptAtNanos = Long.MIN_VALUE / 2;

    /** Returns whether the budget allows another response to this member. */
    synchronized boolean isLeft(MemberId member, long nowNanos) {
        sweep(nowNanos);
        return owedNanos(totalPaidUntilNanos, nowNanos) < SPAN_NANOS
                && owedNanos(paidUntilNanos.getOrDefault(member, nowNanos), nowNanos) < SPAN_NANOS;
    }

    /** Charges a response to the budget. Returns false if the budget is exhausted. */
    synchronized boolean take(MemberId member, int bytes, long nowNanos) {
        if (!isLeft(member, nowNanos)) {
            return false;
        }
        long cost = Math.max(ANSWER_BYTES_MIN, bytes);
        totalPaidUntilNanos =
                nowNanos + owedNanos(totalPaidUntilNanos, nowNanos) + Math.ceilDiv(cost * SPAN_NANOS, TOTAL_BYTES);
        long ownNanos = owedNanos(paidUntilNanos.getOrDefault(member, nowNanos), nowNanos);
        paidUntilNanos.put(member, nowNanos + ownNanos + Math.ceilDiv(cost * SPAN_NANOS, MEMBER_BYTES));
        return true;
    }

    private static long owedNanos(long paidUntilNanos, long nowNanos) {
        return Math.max(0, paidUntilNanos - nowNanos);
    }

    private void sweep(long nowNanos) {
        if (nowNanos - sweptAtNanos > SPAN_NANOS) {
            sweptAtNanos = nowNanos;
            paidUntilNanos.values().removeIf(until -> until - nowNanos <= 0);
        }
    }
}
