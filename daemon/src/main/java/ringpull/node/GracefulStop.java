package ringpull.node;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.mirror.MirrorServer;
import ringpull.api.mirror.RunningRequests;
import ringpull.core.limits.Wait;

/**
 * Ends a daemon's service to clients and members. Most model loaders fail at a refused connection or a broken response, so the daemon
 * answers as usual until no load is running, and closes its ports last.
 */
final class GracefulStop {
    private static final Logger log = LoggerFactory.getLogger(GracefulStop.class);

    /** The chart sets this if a Service leads to the hub port. */
    private static final String BEHIND_SERVICE = "RINGPULL_BEHIND_SERVICE";

    /** Nodes keep sending a Service's connections to a Pod for a moment after its deletion. */
    private static final Duration SERVICE_UPDATE = Duration.ofSeconds(5);

    /** For a request that arrives just before its port closes. */
    private static final Duration LAST_REQUESTS = Duration.ofMillis(500);

    private static final Duration POLL = Duration.ofMillis(20);

    private final NodeContext node;
    private final MemberSide members;
    private final List<MirrorServer> ports;
    private final RunningRequests requests;
    private final Duration limit;
    private final Duration brief;
    private final long beganNanos = System.nanoTime();

    /** @param grace the limit for all clients, in place of the defaults */
    GracefulStop(NodeContext node, MemberSide members, List<MirrorServer> ports, Optional<Duration> grace) {
        this.node = node;
        this.members = members;
        this.ports = ports;
        this.requests = ports.getFirst().running();
        this.limit = grace.orElse(node.timeouts().of(Wait.STOP));
        this.brief = grace.orElse(node.timeouts().of(Wait.STOP_BRIEF));
    }

    Duration limit() {
        return limit;
    }

    void run(Runnable beforeLeaving) throws InterruptedException {
        requests.beginStop();
        log.info("stopping: {} requests are running", requests.count());
        awaitClients();
        beforeLeaving.run();
        together(List.of(() -> members.stopServing(left(brief)), members.ring::leave));
        awaitClients();
        if (requests.count() > 0) {
            log.warn("stopping with {} unfinished responses: see [node] stop_grace", requests.count());
        }
        together(
                ports.stream().<Step>map(port -> () -> port.stop(LAST_REQUESTS)).toList());
    }

    private void awaitClients() throws InterruptedException {
        Duration least = node.live().environment().containsKey(BEHIND_SERVICE) ? SERVICE_UPDATE : Duration.ZERO;
        while (left(limit).isPositive()) {
            if (requests.hasLoad(node.timeouts().of(Wait.STOP_STALL))) {
                handOver();
            } else if (left(requests.isBusy() ? brief : least).isZero()) {
                return;
            }
            Thread.sleep(POLL);
        }
    }

    /** Precedes a long wait, during which a timeout of the unit or the Pod may kill the process. */
    private void handOver() {
        if (!members.ring.hasSteppedDown()) {
            log.info("stopping when the running loads have finished, within {} s of the signal", limit.toSeconds());
            members.ring.stepDown();
            attempt(this::sync);
        }
    }

    private void sync() throws IOException {
        var _ = node.store().recordAll();
        node.store().syncTags();
    }

    private Duration left(Duration ofTotal) {
        return Duration.ofNanos(Math.max(0, beganNanos + ofTotal.toNanos() - System.nanoTime()));
    }

    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    private static void together(List<Step> steps) {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            steps.forEach(step -> threads.execute(() -> attempt(step)));
        }
    }

    private static void attempt(Step step) {
        try {
            step.run();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException | RuntimeException e) {
            log.error("error during shutdown", e);
        }
    }
}
