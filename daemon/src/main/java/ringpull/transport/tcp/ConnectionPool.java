package ringpull.transport.tcp;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.transport.TransferException;

/**
 * A pool of connections to holders, with a limit per holder and a total limit. A caller that would exceed a limit
 * blocks. Thread-safe.
 */
final class ConnectionPool {
    /** Enough connections to one holder for the requests of two or three concurrent downloads. */
    static final int PER_HOLDER_MAX = 8;

    static final int TOTAL_MAX = 256;

    private final Connector connector;
    private final int perHolderMax;
    private final int totalMax;
    private final Map<InetSocketAddress, Integer> openTo = new HashMap<>();
    private final Map<TcpConnection, Long> idleSince = new LinkedHashMap<>();
    private final Set<TcpConnection> busy = new HashSet<>();
    private int total;
    private boolean closed;

    /** Opens a new connection that is ready for a request. */
    @FunctionalInterface
    interface Connector {
        TcpConnection connect(InetSocketAddress holder) throws TransferException, InterruptedException;
    }

    /**
     * @param connection a new connection, or a reused one that the holder may have closed in the meantime
     */
    record Lease(TcpConnection connection, boolean fresh) {}

    ConnectionPool(Connector connector, int perHolderMax, int totalMax) {
        this.connector = connector;
        this.perHolderMax = perHolderMax;
        this.totalMax = totalMax;
    }

    /** Returns a connection for one request, preferring the most recently used idle one. */
    Lease take(InetSocketAddress holder) throws TransferException, InterruptedException {
        TcpConnection idle = idleOrRoom(holder);
        return idle != null ? new Lease(idle, false) : new Lease(connect(holder), true);
    }

    /** Closes the holder's idle connections and then takes a connection. Used after one turned out to be dead. */
    Lease takeFresh(InetSocketAddress holder) throws TransferException, InterruptedException {
        closeIdle(holder);
        return take(holder);
    }

    private synchronized @Nullable TcpConnection idleOrRoom(InetSocketAddress holder)
            throws TransferException, InterruptedException {
        while (true) {
            if (closed) {
                throw new TransferException.Unreachable("the transport was closed");
            }
            TcpConnection idle = takeIdle(holder);
            if (idle != null) {
                return idle;
            }
            if (openTo.getOrDefault(holder, 0) < perHolderMax && (total < totalMax || evictOldest())) {
                total++;
                openTo.merge(holder, 1, Integer::sum);
                return null;
            }
            wait();
        }
    }

    private @Nullable TcpConnection takeIdle(InetSocketAddress holder) {
        TcpConnection newest = null;
        for (TcpConnection idle : List.copyOf(idleSince.keySet())) {
            if (!idle.isReusable()) {
                idleSince.remove(idle);
                drop(idle);
            } else if (idle.holder().equals(holder)) {
                newest = idle;
            }
        }
        if (newest != null) {
            idleSince.remove(newest);
            busy.add(newest);
        }
        return newest;
    }

    private boolean evictOldest() {
        if (idleSince.isEmpty()) {
            return false;
        }
        TcpConnection oldest = idleSince.keySet().iterator().next();
        idleSince.remove(oldest);
        drop(oldest);
        return true;
    }

    private TcpConnection connect(InetSocketAddress holder) throws TransferException, InterruptedException {
        TcpConnection connection = null;
        try {
            connection = connector.connect(holder);
        } finally {
            synchronized (this) {
                if (connection == null) {
                    leave(holder);
                } else if (closed) {
                    drop(connection);
                } else {
                    busy.add(connection);
                }
            }
        }
        return connection;
    }

    /** Returns a connection to the pool after a request, or closes it if it cannot be reused. */
    synchronized void giveBack(TcpConnection connection, long nowNanos) {
        busy.remove(connection);
        if (connection.isReusable() && !closed) {
            idleSince.put(connection, nowNanos);
            notifyAll();
        } else {
            drop(connection);
        }
    }

    /** Closes connections that have been idle since this time or earlier, and idle ones that cannot be reused. */
    synchronized void closeIdleSince(long sinceNanos) {
        idleSince.entrySet().removeIf(entry -> {
            boolean old = entry.getValue() - sinceNanos <= 0 || !entry.getKey().isReusable();
            if (old) {
                drop(entry.getKey());
            }
            return old;
        });
    }

    private synchronized void closeIdle(InetSocketAddress holder) {
        idleSince.keySet().removeIf(idle -> {
            boolean its = idle.holder().equals(holder);
            if (its) {
                drop(idle);
            }
            return its;
        });
    }

    private synchronized void drop(TcpConnection connection) {
        connection.close();
        leave(connection.holder());
    }

    private synchronized void leave(InetSocketAddress holder) {
        total--;
        openTo.computeIfPresent(holder, (h, open) -> open == 1 ? null : open - 1);
        notifyAll();
    }

    synchronized int open() {
        return total;
    }

    synchronized int idle() {
        return idleSince.size();
    }

    /** Closes every connection. Requests in progress fail. */
    void close() {
        List<TcpConnection> all;
        synchronized (this) {
            closed = true;
            all = new ArrayList<>(idleSince.keySet());
            idleSince.clear();
            all.forEach(this::drop);
            all = new ArrayList<>(busy);
            notifyAll();
        }
        all.forEach(TcpConnection::close);
    }
}
