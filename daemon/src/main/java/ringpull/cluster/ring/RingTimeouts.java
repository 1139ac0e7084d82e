package ringpull.cluster.ring;

/**
 * The intervals and timeouts that determine how fast a ring forms, spreads news and detects a failure.
 *
 * @param probeIntervalNanos time between a member's regular probes
 * @param probeTimeoutNanos timeout for a whole probe, direct and indirect
 * @param suspicionMinNanos minimum time from suspicion to death in a small ring
 * @param pushIntervalNanos minimum time between two pushes of gossip
 * @param syncIntervalNanos time between anti-entropy rounds after joining
 * @param eligibleAfterNanos minimum time after startup before a member can be a home
 */
public record RingTimeouts(
        long probeIntervalNanos,
        long probeTimeoutNanos,
        long suspicionMinNanos,
        long pushIntervalNanos,
        long syncIntervalNanos,
        long eligibleAfterNanos) {

    public static final RingTimeouts STANDARD = new RingTimeouts(
            Time.SECONDS, 2 * Time.SECONDS, 4 * Time.SECONDS, 250 * Time.MILLIS, Time.SECONDS, 5 * Time.SECONDS);

    /**
     * For tests with a few members on one host. A stopped member refuses connections there, so its probes fail at once.
     * The probe timeout is therefore longer than the standard one, which keeps a slow member on a busy host alive.
     */
    public static final RingTimeouts SHORT = new RingTimeouts(
            250 * Time.MILLIS, 5 * Time.SECONDS, Time.SECONDS, 25 * Time.MILLIS, 250 * Time.MILLIS, 50 * Time.MILLIS);

    /** With {@code -Dringpull.timeouts=short}, a daemon uses {@link #SHORT}. */
    public static final String PROPERTY = "ringpull.timeouts";

    /** Returns the timeouts that {@link #PROPERTY} selects. */
    public static RingTimeouts ofProcess() {
        return "short".equals(System.getProperty(PROPERTY)) ? SHORT : STANDARD;
    }

    /** Time between anti-entropy rounds while a member is joining. */
    long joiningIntervalNanos() {
        return syncIntervalNanos / 4;
    }

    /** How long gossip waits for more before it is pushed. */
    long pushDelayNanos() {
        return pushIntervalNanos / 5;
    }

    /** Minimum time between two ticks, so that timers that are due together cost one wake-up. */
    public long tickNanos() {
        return pushIntervalNanos * 2 / 5;
    }
}
