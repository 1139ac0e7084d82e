package ringpull.transport.rdma;

import java.time.Duration;

/**
 * Timeouts and intervals for RDMA connections.
 *
 * @param connect timeout for all steps of establishing a connection together
 * @param operation timeout for one SEND or RDMA READ
 * @param stall timeout for any message from a holder that has requests, and for a reader's first request
 * @param lease how long a reader may read an offered piece; the holder keeps it for two more operation timeouts
 * @param idle how long a reader keeps an unused connection open; the holder allows twice as long
 * @param spin maximum time that a thread busy-polls for completions before it sleeps
 */
record RdmaTimes(Duration connect, Duration operation, Duration stall, Duration lease, Duration idle, Duration spin) {
    private static final Duration IDLE = Duration.ofMinutes(5);

    /** Derives the timeouts from {@code maxWait}, the timeout for connecting and for one operation. */
    static RdmaTimes of(Duration maxWait, Duration spin) {
        return new RdmaTimes(
                maxWait, maxWait, maxWait.multipliedBy(3).dividedBy(2), maxWait.multipliedBy(10), IDLE, spin);
    }

    /**
     * Returns how long a holder's first reads wait for the connection, before they use TCP. A read stays on its
     * transport, and a download starts many at once, so without this wait a short one would never use RDMA.
     */
    Duration grace() {
        return connect.dividedBy(4);
    }
}
