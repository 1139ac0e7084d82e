package ringpull.cluster.ring.wire;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import ringpull.cluster.ring.Address;

/** Remembers control ports that recently timed out, so that later requests do not each wait too. Thread-safe. */
public final class TimedOutPorts {
    /** How long a timeout is remembered. Requests to the port fail immediately during this time. */
    static final long REMEMBERED_NANOS = 5_000_000_000L;

    /** Maximum number of ports remembered. */
    static final int PORTS_MAX = 1_024;

    private final Map<Address, Long> silentSinceNanos = new ConcurrentHashMap<>();
    private final LongSupplier nanoTime;

    public TimedOutPorts(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Records that a request to the port timed out. */
    public void add(Address port) {
        if (silentSinceNanos.size() >= PORTS_MAX) {
            silentSinceNanos.clear();
        }
        silentSinceNanos.put(port, nanoTime.getAsLong());
    }

    /** Whether a request to the port timed out recently. */
    public boolean contains(Address port) {
        Long sinceNanos = silentSinceNanos.get(port);
        if (sinceNanos == null) {
            return false;
        }
        if (nanoTime.getAsLong() - sinceNanos < REMEMBERED_NANOS) {
            return true;
        }
        silentSinceNanos.remove(port, sinceNanos);
        return false;
    }
}
