package ringpull.transport.session;

import com.google.common.util.concurrent.Striped;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.function.LongSupplier;
import ringpull.core.limits.Caches;
import ringpull.transport.TransferException;

/**
 * Caches this node's sessions with holders. Each session is requested once, however many connections need it.
 * Thread-safe.
 */
public final class HolderSessions {
    /** Maximum number of cached sessions. The least recently used one is evicted. */
    private static final int HOLDERS_MAX = 4096;

    private static final int LOCK_COUNT = 64;

    private final Admission admission;
    private final LongSupplier nanoTime;
    private final Map<InetSocketAddress, Held> held = Caches.map(HOLDERS_MAX);
    private final Striped<Lock> asking = Striped.lock(LOCK_COUNT);

    /** A cached session, and whether the holder has accepted or rejected it. */
    public static final class Held {
        private final Session session;
        private final long untilNanos;
        private final LongSupplier nanoTime;
        private volatile boolean worked;
        private volatile boolean refused;

        /**
         * @param untilNanos when this node stops using the session, shortly before it expires at the holder
         */
        private Held(Session session, long untilNanos, LongSupplier nanoTime) {
            this.session = session;
            this.untilNanos = untilNanos;
            this.nanoTime = nanoTime;
        }

        public Session session() {
            return session;
        }

        /** Whether the session has expired or was rejected. No connection or request should use it then. */
        public boolean isOver() {
            return refused || nanoTime.getAsLong() - untilNanos >= 0;
        }

        /** Records that the holder has rejected the session. */
        public void refuse() {
            refused = true;
        }

        public boolean isRefused() {
            return refused;
        }

        /** Records that the holder has accepted the session. */
        public void work() {
            worked = true;
        }

        /** Whether the holder ever accepted the session. If not, an immediate retry with a new one is pointless. */
        public boolean hasWorked() {
            return worked;
        }
    }

    /**
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     */
    public HolderSessions(Admission admission, LongSupplier nanoTime) {
        this.admission = admission;
        this.nanoTime = nanoTime;
    }

    /** Whether this holder's data port is plain text, and so requires a session. */
    public boolean isPlain(InetSocketAddress holder) {
        return admission.isPlain(holder);
    }

    /** Whether this holder announces RDMA. */
    public boolean offersRdma(InetSocketAddress holder) {
        return admission.offersRdma(holder);
    }

    /** Returns the cached session with this holder, or requests a new one. */
    public Held get(InetSocketAddress holder) throws TransferException, InterruptedException {
        Lock one = asking.get(holder);
        one.lockInterruptibly();
        try {
            Held known = held.get(holder);
            return known != null && !known.isOver() ? known : ask(holder);
        } finally {
            one.unlock();
        }
    }

    private Held ask(InetSocketAddress holder) throws TransferException, InterruptedException {
        long askedNanos = nanoTime.getAsLong();
        Session session;
        try {
            session = admission.ask(holder);
        } catch (IOException e) {
            throw new TransferException.Unreachable(holder + " did not grant a session: " + e.getMessage(), e);
        }
        long lifetimeNanos = session.lifetime().toNanos();
        Held fresh = new Held(session, askedNanos + lifetimeNanos - lifetimeNanos / 8, nanoTime);
        held.put(holder, fresh);
        return fresh;
    }
}
