package ringpull.host.os;

import java.io.EOFException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts connections on a Unix socket, and serves each on its own thread. Thread-safe. */
public final class UnixServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(UnixServer.class);

    private final UnixSocket listener;
    private final String name;
    private final int connectionsMax;
    private final Predicate<UnixSocket> mayConnect;
    private final Service service;
    private final Duration stopWait;
    private final Map<UnixSocket, Thread> open = new HashMap<>();
    private final Thread accepting;
    private boolean closed;

    /** Handles one connection. */
    @FunctionalInterface
    public interface Service {
        /**
         * Serves requests until the client disconnects.
         *
         * @throws EOFException when the client has closed the connection
         * @throws IOException if the connection fails
         */
        void serve(UnixSocket connection) throws IOException;
    }

    /**
     * Starts accepting connections.
     *
     * @param listener the listening socket, which is closed when this server is closed
     * @param name the name used for the threads and in log messages
     * @param mayConnect decides whether an accepted connection is served
     * @param stopWait how long {@link #close} waits for running handlers
     */
    public UnixServer(
            UnixSocket listener,
            String name,
            int connectionsMax,
            Predicate<UnixSocket> mayConnect,
            Service service,
            Duration stopWait) {
        this.listener = listener;
        this.name = name;
        this.connectionsMax = connectionsMax;
        this.mayConnect = mayConnect;
        this.service = service;
        this.stopWait = stopWait;
        this.accepting = Thread.ofPlatform().daemon().name(name + "-accept").start(this::accept);
    }

    private void accept() {
        try {
            while (true) {
                UnixSocket connection = listener.accept();
                try {
                    admit(connection);
                } catch (RuntimeException e) {
                    log.error("{}: internal error while admitting a connection", name, e);
                    connection.close();
                }
            }
        } catch (IOException e) {
            synchronized (this) {
                if (!closed) {
                    log.error("{}: stopped accepting connections: {}", name, e.toString());
                }
            }
        }
    }

    private synchronized void admit(UnixSocket connection) {
        if (open.size() >= connectionsMax) {
            log.warn("{}: refused a connection: the limit of {} open connections is reached", name, open.size());
        } else if (!closed && mayConnect.test(connection)) {
            Thread thread = Thread.ofPlatform().daemon().name(name).unstarted(() -> serve(connection));
            open.put(connection, thread);
            thread.start();
            return;
        }
        connection.close();
    }

    private void serve(UnixSocket connection) {
        try {
            service.serve(connection);
        } catch (EOFException e) {
            log.debug("{}: a connection ended", name);
        } catch (IOException e) {
            log.info("{}: a connection failed: {}", name, e.toString());
        } finally {
            synchronized (this) {
                open.remove(connection);
                connection.close();
            }
        }
    }

    /** Blocks until the server stops accepting connections, either after {@link #close} or because accept failed. */
    public void await() throws InterruptedException {
        accepting.join();
    }

    /** Shuts down all connections, and waits up to {@code stopWait} for their handlers to finish. */
    @Override
    public void close() {
        List<Thread> running;
        synchronized (this) {
            closed = true;
            open.keySet().forEach(UnixSocket::shutdown);
            running = List.copyOf(open.values());
        }
        listener.shutdown();
        long end = System.nanoTime() + stopWait.toNanos();
        try {
            accepting.join();
            for (Thread thread : running) {
                boolean _ = thread.join(Duration.ofNanos(Math.max(0, end - System.nanoTime())));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        listener.close();
    }
}
