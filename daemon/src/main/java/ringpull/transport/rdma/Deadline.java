package ringpull.transport.rdma;

import java.time.Duration;

/** A deadline that several steps share. */
record Deadline(Duration limit, long endNanos) {
    private static final long NANOS_A_MILLI = 1_000_000;

    static Deadline in(Duration limit) {
        return new Deadline(limit, System.nanoTime() + limit.toNanos());
    }

    /** Returns the remaining milliseconds, rounded up, or 0 if the deadline has passed. */
    int millis() {
        long leftNanos = endNanos - System.nanoTime();
        return leftNanos <= 0 ? 0 : (int) Math.min(Integer.MAX_VALUE, Math.ceilDiv(leftNanos, NANOS_A_MILLI));
    }
}
