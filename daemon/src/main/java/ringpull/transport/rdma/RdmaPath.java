package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.transport.TransferException;
import ringpull.transport.session.Session;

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

    /** Only a read can show that transfers work again, so their failures are not reported for longer than this. */
    private static final long REMEMBERED_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** A search tries the best routes, one for each rail, and this many of the others in rotation. */
    private static final int UNLIKELY_ROUTES = 4;

    private final InetSocketAddress holder;
    private final Connector<C> connector;
    private final Duration grace;
    private final Executor background;
    private final LongSupplier nanoTime;
    private final Map<Route, Failure> failures = new HashMap<>();
    private @Nullable C current;
    private @Nullable Route lastUsed;
    private boolean searching;
    private long searchAtNanos;
    private Deadline graceEnd = Deadline.in(Duration.ZERO);
    private volatile boolean closed;

    /** The searches since the last connection in which all attempts failed, and those that the holder refused. */
    private int failedSearches;

    private int refusedSearches;

    /** The connections that have failed since the last complete read. */
    private int failedConnections;

    private long forgetAtNanos;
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
     * @param grace how long reads wait for a new connection, unless it is likely to fail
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
        throw new TransferException.Unreachable(holder + " cannot be reached over RDMA: " + cause);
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
            forgetAtNanos = nanoTime.getAsLong() + REMEMBERED_NANOS;
            cause = failed(old.route(), why);
        });
    }

    private void beginSearch(boolean forced) {
        if (!searching && !closed) {
            searching = true;
            graceEnd =
                    Deadline.in((failures.isEmpty() || lastUsedWorked()) && !keepsRefusing() ? grace : Duration.ZERO);
            holderIsFull = false;
            background.execute(() -> search(forced));
        }
    }

    private void search(boolean forced) {
        try {
            List<Route> routes = connector.routes();
            List<Route> candidates = candidates(routes, forced);
            for (Route route : candidates) {
                if (closed) {
                    return;
                }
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
        Stream<Route> proven = better.stream().filter(route -> route.equals(lastUsed) && lastUsedWorked());
        Stream<Route> unlikely = better.stream()
                .skip(Session.RDMA_MAX)
                .sorted(Comparator.comparingInt(this::failureCount))
                .limit(UNLIKELY_ROUTES);
        List<Route> chosen = Stream.concat(Stream.concat(proven, better.stream().limit(Session.RDMA_MAX)), unlikely)
                .distinct()
                .toList();
        List<Route> due = chosen.stream().filter(this::isDue).toList();
        return forced && due.isEmpty() ? chosen : due;
    }

    /** If so, the next connection tries that route first, so that reads do not wait for a better one that is dead. */
    private boolean lastUsedWorked() {
        return lastUsed != null && !failures.containsKey(lastUsed);
    }

    private int failureCount(Route route) {
        Failure failure = failures.get(route);
        return failure == null ? 0 : failure.count;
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
        lastUsed = made.route();
        failedSearches = 0;
        refusedSearches = 0;
    }

    /** Begins or doubles a route's backoff, and returns a description of the failure. */
    private synchronized String failed(Route route, IOException why) {
        int count = failureCount(route) + 1;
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
        searchAtNanos = atOnce ? nanoTime.getAsLong() : afterPause(Math.max(refusedSearches, failedSearches));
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
        if (hasPassed(forgetAtNanos)) {
            failedConnections = 0;
        }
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
