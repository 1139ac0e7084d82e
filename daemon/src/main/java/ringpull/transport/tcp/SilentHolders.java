package ringpull.transport.tcp;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Tracks the holders that send nothing although reads are waiting for them. Any response counts, also a refusal or data for
 * another read, so a busy holder is not silent. Thread-safe.
 */
final class SilentHolders {

    /** A holder stays silent this long after its last read, so that the next download does not wait for it again. */
    private static final long REMEMBERED_NANOS = Duration.ofSeconds(5).toNanos();

    private final LongSupplier runningTime;
    private final Timeouts timeouts;
    private final Map<InetSocketAddress, Reads> byHolder = new HashMap<>();

    SilentHolders(LongSupplier runningTime, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.runningTime = runningTime;
    }

    /** The reads from one holder. */
    final class Reads {
        private volatile long quietSinceNanos = runningTime.getAsLong();
        private long endedAtNanos;
        private int count;

        /** Records that the holder has sent something. */
        void received() {
            quietSinceNanos = runningTime.getAsLong();
        }

        private boolean isSilent(long nowNanos) {
            // Slightly shorter, because downloads poll for it twice a second.
            long silenceNanos = timeouts.of(Wait.SILENCE).minusMillis(250).toNanos();
            return count > 0
                    ? nowNanos - quietSinceNanos >= silenceNanos
                    : endedAtNanos - quietSinceNanos >= silenceNanos && nowNanos - endedAtNanos < REMEMBERED_NANOS;
        }
    }

    /** Records the start of a read. The caller must call {@link #end}. */
    synchronized Reads begin(InetSocketAddress holder) {
        long nowNanos = runningTime.getAsLong();
        byHolder.values().removeIf(reads -> reads.count == 0 && !reads.isSilent(nowNanos));
        Reads reads = byHolder.computeIfAbsent(holder, _ -> new Reads());
        reads.count++;
        return reads;
    }

    synchronized void end(Reads reads) {
        reads.count--;
        reads.endedAtNanos = runningTime.getAsLong();
    }

    synchronized boolean contains(InetSocketAddress holder) {
        Reads reads = byHolder.get(holder);
        return reads != null && reads.isSilent(runningTime.getAsLong());
    }
}
