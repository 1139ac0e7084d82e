package ringpull.cluster.gateway;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.gateway.GatewaySearch.Found;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;

/** Knows for each origin whether this node reaches it, and otherwise through which gateways. Thread-safe. */
final class Routes {
    private static final Logger log = LoggerFactory.getLogger(Routes.class);
    private static final int HOSTS_MAX = 256;

    /** Gateways that are in use are checked after this time, and so is this node's own route. */
    private static final Duration RECHECK = Duration.ofSeconds(30);

    private static final Found NONE = new Found(List.of(), "");

    private final Origin direct;
    private final Timeouts timeouts;
    private final GatewaySearch search;
    private final LongSupplier nanoTime;
    private final Map<String, Route> routes = Caches.map(HOSTS_MAX);

    Routes(Origin direct, GatewaySearch search, LongSupplier nanoTime, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.direct = direct;
        this.search = search;
        this.nanoTime = nanoTime;
    }

    Route to(Source source) {
        Route fresh = new Route();
        return Objects.requireNonNullElse(routes.putIfAbsent(source.wireHost(), fresh), fresh);
    }

    /** The state of one origin. */
    final class Route {
        private boolean open;
        private List<Member> gateways = List.of();
        private CompletableFuture<Found> check = CompletableFuture.completedFuture(NONE);
        private long checkedAtNanos;

        /** Whether the origin has answered this node since the last failure or the start of the last check. */
        synchronized boolean isOpen() {
            return open;
        }

        synchronized void open(boolean answered) {
            open = answered;
            gateways = answered ? List.of() : gateways;
        }

        /** The gateways to use; empty if this node should try by itself. */
        synchronized List<Member> gateways(Source source) {
            if (!gateways.isEmpty() && nanoTime.getAsLong() - checkedAtNanos > RECHECK.toNanos()) {
                var _ = check(source);
            }
            return gateways;
        }

        /** Whether this node uses gateways itself. Otherwise checks its route, so that its own requests need not find out. */
        synchronized boolean isLost(Source source) {
            if (gateways(source).isEmpty()) {
                var _ = check(source);
            }
            return !gateways.isEmpty();
        }

        synchronized void drop(Member gateway) {
            gateways = gateways.stream().filter(other -> !other.equals(gateway)).toList();
        }

        /** Moves a silent gateway behind the others. */
        synchronized void demote(Member gateway) {
            if (gateways.contains(gateway)) {
                drop(gateway);
                gateways = Stream.concat(gateways.stream(), Stream.of(gateway)).toList();
            }
        }

        /** Checks this node's route in the background, and searches for gateways if it has none. Callers share one check. */
        synchronized CompletableFuture<Found> check(Source source) {
            if (check.isDone()) {
                checkedAtNanos = nanoTime.getAsLong();
                open = false;
                check = CompletableFuture.supplyAsync(
                        () -> find(source), Thread.ofVirtual().name("route")::start);
            }
            return check;
        }

        private Found find(Source source) {
            try {
                // A request has already waited for the other half of the silence.
                Duration timeout = timeouts.of(Wait.SILENCE).dividedBy(2);
                boolean reaches = reaches(direct, source, timeouts, timeout, () -> open(true));
                return reaches ? NONE : found(source, search.find(source));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return NONE;
            }
        }

        private synchronized Found found(Source source, Found found) {
            if (open) {
                return NONE;
            }
            if (gateways.isEmpty() && !found.gateways().isEmpty()) {
                log.info(
                        "this node cannot reach {}, and downloads through {}",
                        source instanceof Repository ? source.wireHost() : "the model hub",
                        found.gateways().getFirst().name());
            }
            gateways = found.gateways();
            return found;
        }
    }

    /**
     * Whether an origin answers within the timeout. A firewall may drop packets, so a silent origin counts as unreachable.
     *
     * @param onAnswer runs when it answers, also later
     */
    static boolean reaches(Origin origin, Source source, Timeouts timeouts, Duration timeout, Runnable onAnswer)
            throws InterruptedException {
        // The hedge is not closed, so that a late answer is still noticed.
        Hedge<Source, RuntimeException> probe = new Hedge<>(RuntimeException.class, _ -> {}, timeouts);
        probe.add(() -> {
            if (!origin.isReachable(source)) {
                return Optional.empty();
            }
            onAnswer.run();
            return Optional.of(source);
        });
        return probe.await(timeout) && probe.hasAnswer();
    }
}
