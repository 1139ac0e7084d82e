package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.transport.TransferException;

/**
 * The path to one holder: one connection, on the best route that works. A search for that route runs in the background,
 * also while a worse route is in use. A failed route is skipped for an exponential backoff period. Thread-safe.
 */
final class RdmaPath<C extends RdmaPath.Connection> {
    private static final Logger log = LoggerFactory.getLogger(RdmaPath.class);

    private static final long FIRST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int DOUBLINGS_MAX = 5;

    /** This many failures in a row are a lasting fault. Fewer also occur when the holder restarts or pauses. */
    private static final int LASTING = 3;

    private final InetSocketAddress holder;
    private final Connector<C> connector;
    private final Duration grace;
    private final Executor background;
    private final LongSupplier nanoTime;
    private final Map<Route, Failure> failures = new HashMap<>();
    private @Nullable C current;
    private boolean searching;
    private long searchAtNanos;
    private Deadline graceEnd = Deadline.in(Duration.ZERO);
    private boolean closed;

    /** The searches since the last connection in which all attempts failed, and those that the holder refused. */
    private int failedSearches;

    private int refusedSearches;

    /** The connections that have failed since the last complete read. */
    private int failedConnections;

    private String cause = "no connection was established";
    private boolean holderIsFull;

    private record Failure(int count, long retryAtNanos, String cause) {}

    /** An established connection. */
    interface Connection {
        Route route();

        /** Whether it accepts further reads. */
        boolean isOpen();

        /** Returns why it ended, unless that was an ordinary end, such as after an idle period. */
        Optional<IOException> failure();

        /** Closes it once the reads in progress have finished. */
        void retire();
    }

    /** Both methods may block. A {@link TransferException} is the holder's refusal, which says nothing about the fabric. */
    interface Connector<C> {
        /** Returns the routes to the holder, best first. */
        List<Route> routes() throws TransferException, InterruptedException;

        C connect(Route route) throws IOException, TransferException, InterruptedException;
    }

    /**
     * @param grace how long reads wait for a new connection, if nothing has failed before
     * @param nanoTime a monotonic clock for the backoff, like {@link System#nanoTime}
     */
    RdmaPath(
            InetSocketAddress holder,
            Connector<C> connector,
            Duration grace,
            Executor background,
            LongSupplier nanoTime) {
        this.holder = holder;
        this.connector = connector;
        this.grace = grace;
        this.background = background;
        this.nanoTime = nanoTime;
        this.searchAtNanos = nanoTime.getAsLong();
    }

    /** Whether there is a connection. Starts a search if one is due, and waits at most for the grace period. */
    synchronized boolean isReady() throws InterruptedException {
        dropEnded();
        if (hasPassed(searchAtNanos)) {
            beginSearch(false);
        }
        awaitSearch(graceEnd);
        return current != null;
    }

    /** Returns the connection. If there is none, waits for a search, whatever the backoff. */
    synchronized C connection(Duration timeout) throws TransferException, InterruptedException {
        dropEnded();
        if (current == null) {
            beginSearch(true);
            awaitSearch(Deadline.in(timeout));
        }
        if (current != null) {
            return current;
        }
        throw holderIsFull
                ? new TransferException.Busy(cause)
                : new TransferException.Unreachable(holder + " cannot be reached over RDMA: " + cause);
    }

    /** Repeats failed attempts without a read, so that a fault is reported for as long as it lasts, and no longer. */
    synchronized void retry() {
        dropEnded();
        if ((failedSearches > 0 || (current != null && !failures.isEmpty())) && hasPassed(searchAtNanos)) {
            beginSearch(false);
        }
    }

    private void awaitSearch(Deadline deadline) throws InterruptedException {
        while (current == null && searching) {
            int millis = deadline.millis();
            if (millis == 0) {
                return;
            }
            wait(millis);
        }
    }

    private void dropEnded() {
        C old = current;
        if (old == null || old.isOpen()) {
            return;
        }
        current = null;
        searchAtNanos = nanoTime.getAsLong();
        old.retire();
        old.failure().ifPresent(why -> {
            failedConnections++;
            cause = failed(old.route(), why);
        });
    }

    private void beginSearch(boolean forced) {
        if (!searching && !closed) {
            searching = true;
            graceEnd = Deadline.in(failures.isEmpty() && !keepsRefusing() ? grace : Duration.ZERO);
            holderIsFull = false;
            background.execute(() -> search(forced));
        }
    }

    private void search(boolean forced) {
        try {
            List<Route> routes = connector.routes();
            List<Route> candidates = candidates(routes, forced);
            for (Route route : candidates) {
                try {
                    connected(connector.connect(route));
                    return;
                } catch (IOException e) {
                    var _ = failed(route, e);
                }
            }
            if (!candidates.isEmpty()) {
                foundNone(routes.getFirst());
            }
        } catch (TransferException e) {
            refused(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            endSearch();
        }
    }

    /** Returns the routes that are better than the current one, and not in their backoff. */
    private synchronized List<Route> candidates(List<Route> routes, boolean forced) {
        Route used = current == null ? null : current.route();
        List<Route> better =
                routes.stream().takeWhile(route -> !route.equals(used)).toList();
        failures.keySet().removeIf(route -> !better.contains(route) && !route.equals(used));
        List<Route> due = better.stream().filter(this::isDue).toList();
        return forced && due.isEmpty() ? better : due;
    }

    private boolean isDue(Route route) {
        Failure failure = failures.get(route);
        return failure == null || hasPassed(failure.retryAtNanos);
    }

    private synchronized void connected(C made) {
        dropEnded();
        if (closed) {
            made.retire();
            return;
        }
        if (current != null) {
            current.retire();
        }
        current = made;
        failedSearches = 0;
        refusedSearches = 0;
    }

    /** Begins or doubles a route's backoff, and returns a description of the failure. */
    private synchronized String failed(Route route, IOException why) {
        Failure last = failures.get(route);
        int count = last == null ? 1 : last.count + 1;
        Failure failure = new Failure(count, afterPause(count), route + ": " + why.getMessage());
        failures.put(route, failure);
        log.debug("RDMA failed {}", failure.cause);
        return failure.cause;
    }

    /** Only the best route's failure is reported, because other routes may never have worked. */
    private synchronized void foundNone(Route best) {
        Failure failure = failures.get(best);
        if (current == null && failure != null) {
            failedSearches++;
            cause = failure.cause;
        }
    }

    private synchronized void refused(TransferException why) {
        refusedSearches++;
        failedSearches = 0;
        failedConnections = 0;
        holderIsFull = why instanceof TransferException.Busy;
        cause = String.valueOf(why.getMessage());
    }

    private synchronized void endSearch() {
        searching = false;
        boolean atOnce = refusedSearches > 0 && !keepsRefusing();
        searchAtNanos = atOnce ? nanoTime.getAsLong() : afterPause(refusedSearches);
        notifyAll();
    }

    /** A busy holder may miss a request for a session. TCP needs that session too, so a pause would not relieve it. */
    private boolean keepsRefusing() {
        return holderIsFull || refusedSearches >= LASTING;
    }

    private long afterPause(int count) {
        return nanoTime.getAsLong() + (FIRST_PAUSE_NANOS << Math.clamp(count - 1L, 0, DOUBLINGS_MAX));
    }

    private boolean hasPassed(long nanos) {
        return nanoTime.getAsLong() - nanos >= 0;
    }

    /** Records a complete read. A connection alone does not end the backoff, because a route may drop only large packets. */
    synchronized void succeeded(C over) {
        if (over.isOpen()) {
            failures.remove(over.route());
            failedConnections = 0;
        }
    }

    /** Returns the cause if no route to the holder works. */
    synchronized Optional<String> fault() {
        return failedSearches >= LASTING || failedConnections >= LASTING ? Optional.of(cause) : Optional.empty();
    }

    synchronized boolean uses(InetAddress rail) {
        return current != null && current.route().rail().equals(rail);
    }

    /** Returns the cause if this rail keeps failing, while there is a connection to the holder. */
    synchronized Optional<String> fault(InetAddress rail) {
        return failures.entrySet().stream()
                .filter(each ->
                        current != null && each.getKey().rail().equals(rail) && each.getValue().count >= LASTING)
                .map(each -> each.getValue().cause)
                .findFirst();
    }

    /** Retires the connection, and prevents new ones. */
    synchronized void close() {
        closed = true;
        cause = "the transport was closed";
        if (current != null) {
            current.retire();
            current = null;
        }
    }
}
