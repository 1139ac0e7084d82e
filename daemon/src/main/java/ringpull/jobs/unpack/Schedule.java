package ringpull.jobs.unpack;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import ringpull.host.unpack.Outcome;

/** Decides when the next attempt for one image is due. Times are in nanoseconds on a monotonic clock. Not thread-safe. */
final class Schedule {
    /** The pause while the unpacker is busy or restarting. */
    static final Duration SOON = Duration.ofSeconds(3);

    /** After so many, the unpacker is not restarting but refuses the image, as it does beyond its limit of leases. */
    private static final int RESTART_ATTEMPTS = 60;

    private static final Duration BACKOFF_MIN = Duration.ofMinutes(5);

    /** The unpacker adds two hours to every lease. */
    private static final Duration RENEWAL_MIN = Duration.ofHours(1);

    private static final Duration RENEWAL_MAX = Duration.ofDays(1);

    private Optional<Outcome> last = Optional.empty();
    private long endNanos;
    private long repeats;
    private long backoffNanos;
    private long triedFreePercent;

    /**
     * @param lifetime of the image's lease
     * @param isKept whether the image has its lease and all snapshots
     */
    boolean isDue(long now, Duration lifetime, boolean isKept, long freePercent) {
        if (last.isEmpty()) {
            return true;
        }
        long renewalNanos =
                Math.clamp(TimeUnit.NANOSECONDS.convert(lifetime) / 2, RENEWAL_MIN.toNanos(), RENEWAL_MAX.toNanos());
        long retryNanos = Math.min(backoffNanos, renewalNanos);
        long pauseNanos = switch (last.get()) {
            case UNPACKED -> isKept ? renewalNanos : SOON.toNanos();
            case BUSY -> SOON.toNanos();
            case UNAVAILABLE -> repeats < RESTART_ATTEMPTS ? SOON.toNanos() : BACKOFF_MIN.toNanos();
            case NO_SPACE -> freePercent > triedFreePercent ? 0 : retryNanos;
            default -> retryNanos;
        };
        return now - endNanos >= pauseNanos;
    }

    void began(long freePercent) {
        triedFreePercent = freePercent;
    }

    void ended(long now, Outcome outcome) {
        backoffNanos = Math.clamp(
                last.equals(Optional.of(outcome)) ? 2 * backoffNanos : 0, BACKOFF_MIN.toNanos(), RENEWAL_MAX.toNanos());
        repeats = last.equals(Optional.of(outcome)) ? repeats + 1 : 0;
        last = Optional.of(outcome);
        endNanos = now;
    }
}
