package ringpull.transport.nvmeof;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks which holders recently reported CPU pressure. NVMe-oF suits these best, because their kernel serves the reads.
 * Each holder is queried in the background, at a limited rate. A holder that has not responded yet counts as not busy.
 * Thread-safe.
 *
 * <p>Holders do not announce CPU pressure in the ring, because that would send every change to every member, and most
 * members never read from a given holder.
 */
public final class BusyHolders {
    private static final Logger log = LoggerFactory.getLogger(BusyHolders.class);

    /** The minimum interval between queries to a holder. It equals the period over which CPU pressure is averaged. */
    static final Duration ASKED_AGAIN = Duration.ofSeconds(10);

    /** Responses older than this are ignored. */
    static final Duration KEPT = Duration.ofSeconds(30);

    /** Maximum number of tracked holders. Further holders are not queried. */
    static final int HOLDERS_MAX = 4096;

    private final Asking asking;
    private final LongSupplier nanoTime;
    private final Map<InetSocketAddress, Answer> answers = new HashMap<>();

    /**
     * @param askedNanos when the last query started; until it returns, {@code isShort} is the previous result
     */
    private record Answer(boolean isShort, long askedNanos) {}

    /** Queries whether a holder is under CPU pressure. Blocks. */
    @FunctionalInterface
    public interface Asking {
        boolean isShortOfCpu(InetSocketAddress holder) throws IOException, InterruptedException;
    }

    /**
     * @param nanoTime a monotonic clock
     */
    public BusyHolders(Asking asking, LongSupplier nanoTime) {
        this.asking = asking;
        this.nanoTime = nanoTime;
    }

    /** Returns the cached result without blocking, and starts a new query if one is due. */
    public boolean contains(InetSocketAddress holder) {
        long nowNanos = nanoTime.getAsLong();
        boolean isShort;
        synchronized (this) {
            Answer last = answers.get(holder);
            isShort = last != null && last.isShort && nowNanos - last.askedNanos < KEPT.toNanos();
            if (last != null && nowNanos - last.askedNanos < ASKED_AGAIN.toNanos()) {
                return isShort;
            }
            if (answers.size() >= HOLDERS_MAX) {
                answers.values().removeIf(answer -> nowNanos - answer.askedNanos >= KEPT.toNanos());
            }
            if (last == null && answers.size() >= HOLDERS_MAX) {
                return false;
            }
            answers.put(holder, new Answer(isShort, nowNanos));
        }
        Thread.startVirtualThread(() -> ask(holder, nowNanos));
        return isShort;
    }

    private void ask(InetSocketAddress holder, long nowNanos) {
        boolean isShort = false;
        try {
            isShort = asking.isShortOfCpu(holder);
        } catch (IOException e) {
            log.debug("cannot get the CPU load of {}: {}", holder, e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        synchronized (this) {
            answers.replace(holder, new Answer(isShort, nowNanos));
        }
    }
}
