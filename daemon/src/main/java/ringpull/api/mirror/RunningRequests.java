package ringpull.api.mirror;

import java.time.Duration;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import ringpull.api.mirror.hub.HubProtocol;
import ringpull.api.mirror.registry.RegistryProtocol;

/** The requests that the mirror's ports are answering, for which a daemon waits before it stops. Thread-safe. */
public final class RunningRequests {
    /** A load is a series of requests, so it counts as running for this long after each. */
    private static final Duration BETWEEN_REQUESTS = Duration.ofSeconds(2);

    private final Set<ClientRequest> running = Collections.newSetFromMap(new IdentityHashMap<>());
    private long loadEndsNanos = System.nanoTime();
    private long idleAtNanos = System.nanoTime();
    private volatile boolean isStopping;

    /** From now on, no pull begins that would fail when the daemon ends. */
    public void beginStop() {
        isStopping = true;
    }

    boolean isStopping() {
        return isStopping;
    }

    /** Answers the request on this thread. */
    void run(ClientRequest request) {
        synchronized (this) {
            running.add(request);
        }
        try {
            request.run();
        } finally {
            ended(request);
        }
    }

    private synchronized void ended(ClientRequest request) {
        running.remove(request);
        if (request.protocol() instanceof HubProtocol hub) {
            idleAtNanos = System.nanoTime() + BETWEEN_REQUESTS.toNanos();
            loadEndsNanos = hub.isForFile() ? idleAtNanos : loadEndsNanos;
        } else if (hasNoFallback(request)) {
            loadEndsNanos = System.nanoTime() + BETWEEN_REQUESTS.toNanos();
        }
    }

    private static boolean hasNoFallback(ClientRequest request) {
        return request.protocol() instanceof HubProtocol
                || (request.protocol() instanceof RegistryProtocol registry && registry.hasNoFallback());
    }

    /** Whether any request is running, or a loader has just read metadata and may request a file next. */
    public synchronized boolean isBusy() {
        return !running.isEmpty() || idleAtNanos - System.nanoTime() > 0;
    }

    /** Whether a client without a fallback is being served. A response that has not advanced for this long does not count. */
    public synchronized boolean hasLoad(Duration stall) {
        return loadEndsNanos - System.nanoTime() > 0
                || running.stream()
                        .anyMatch(request -> hasNoFallback(request)
                                && request.exchange().reply().stallNanos() < stall.toNanos());
    }

    public synchronized int count() {
        return running.size();
    }
}
