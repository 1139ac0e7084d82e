package ringpull.cluster.gateway;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.gateway.GatewaySearch.Found;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.origin.Origin;

/** Knows for each origin whether this node reaches it, and otherwise through which gateways. Thread-safe. */
final class Routes {
    private static final Logger log = LoggerFactory.getLogger(Routes.class);
    private static final int HOSTS_MAX = 256;

    /** A firewall may drop packets without a word. An origin that is silent this long has no route, until it answers. */
    static final Duration SILENCE_MAX = Duration.ofSeconds(2);

    /** Gateways that are in use are checked after this time, and so is this node's own route. */
    private static final Duration RECHECK = Duration.ofSeconds(30);

    private static final Found NONE = new Found(List.of(), "");

    private final Origin direct;
    private final GatewaySearch search;
    private final LongSupplier nanoTime;
    private final Map<String, Route> routes = Caches.map(HOSTS_MAX);

    Routes(Origin direct, GatewaySearch search, LongSupplier nanoTime) {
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

        /** Whether the last request of this node's own was answered. */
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

        synchronized void drop(Member gateway) {
            gateways = gateways.stream().filter(other -> !other.equals(gateway)).toList();
        }

        /** Checks this node's route in the background, and searches for gateways if it has none. Callers share one check. */
        synchronized CompletableFuture<Found> check(Source source) {
            if (check.isDone()) {
                checkedAtNanos = nanoTime.getAsLong();
                check = CompletableFuture.supplyAsync(
                        () -> find(source), Thread.ofVirtual().name("route")::start);
            }
            return check;
        }

        private Found find(Source source) {
            try {
                boolean reaches = reaches(direct, source, () -> open(true));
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
     * Whether an origin answers within {@link #SILENCE_MAX}.
     *
     * @param onAnswer runs when it answers, also later
     */
    static boolean reaches(Origin origin, Source source, Runnable onAnswer) throws InterruptedException {
        CompletableFuture<Boolean> reached = new CompletableFuture<>();
        Thread.ofVirtual().name("route-probe").start(() -> {
            try {
                if (origin.isReachable(source)) {
                    onAnswer.run();
                    reached.complete(true);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                reached.complete(false);
            }
        });
        try {
            return reached.get(SILENCE_MAX.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return false;
        }
    }
}
