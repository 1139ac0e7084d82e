package ringpull.cli.pull;

import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import ringpull.cli.common.Text;

/** The recent download rate of a blob. Used by one thread. */
final class TransferRate {
    /** The rate is averaged over one to two windows. */
    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A window without progress lasts this long, because a slow link completes a chunk only now and then. */
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(20);

    /** No rate is shown before this time, because it would be unreliable. */
    private static final long LEAST_NANOS = TimeUnit.SECONDS.toNanos(1);

    private Sample from;
    private Sample next;
    private Sample last;

    private record Sample(long nanos, long bytes) {}

    /** @param nanos on a monotonic clock */
    TransferRate(long nanos, long bytes) {
        from = new Sample(nanos, bytes);
        next = from;
        last = from;
    }

    /** Records the total number of bytes received. */
    void add(long nanos, long bytes) {
        last = new Sample(nanos, bytes);
        if (nanos - next.nanos >= (bytes == next.bytes ? STALL_NANOS : WINDOW_NANOS)) {
            from = next;
            next = last;
        }
    }

    /** Empty in the first second. */
    OptionalLong bytesPerSecond() {
        long nanos = last.nanos - from.nanos;
        long bytes = Math.max(0, last.bytes - from.bytes); // the total drops when corrupt bytes are discarded
        return nanos < LEAST_NANOS
                ? OptionalLong.empty()
                : OptionalLong.of((long) ((double) bytes * TimeUnit.SECONDS.toNanos(1) / nanos));
    }

    /** {@code 12.3 MiB/s  8 s left}; empty while the rate is unknown. */
    String text(long sizeBytes) {
        OptionalLong rate = bytesPerSecond();
        if (rate.isEmpty()) {
            return "";
        }
        if (rate.getAsLong() == 0) {
            return "stalled";
        }
        Duration left = Duration.ofSeconds(Math.ceilDiv(Math.max(0, sizeBytes - last.bytes), rate.getAsLong()));
        return Text.bytes(rate.getAsLong()) + "/s  " + Text.age(left) + " left";
    }
}
