package ringpull.core.limits;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/**
 * Decides when an origin's silence is an outage: after nearly a client's own timeout. A name that cannot move is then given up almost at
 * once, until the origin answers again, so that a pull waits in full only for its tag or branch. Thread-safe.
 */
public final class SilentOrigins {
    private static final Duration REMEMBERED = Duration.ofMinutes(5);
    private static final Duration POLL = Duration.ofMillis(100);
    private static final int ORIGINS_MAX = 4_096;

    private final Timeouts timeouts;
    private final Set<String> silent;

    /**
     * What a lookup asks.
     *
     * @param part a repository or a path. If the server's front has responded, only this counts as silent
     */
    public record Place(String server, String part) {}

    public SilentOrigins(Timeouts timeouts) {
        this.timeouts = timeouts;
        this.silent = Caches.set(ORIGINS_MAX, REMEMBERED, timeouts.clock());
    }

    public void found(Place place, ResponseWatch lookup) {
        silent.add(lookup.lastResponse().isPresent() ? place.part : place.server);
    }

    public void answered(Place place) {
        silent.remove(place.server);
        silent.remove(place.part);
    }

    /** Whether an origin that has been silent before is silent again, so that the caller need not wait for it any longer. */
    public boolean isStillSilent(Place place, ResponseWatch lookup) {
        return !lookup.mayChange()
                && (silent.contains(place.server) || silent.contains(place.part))
                && lookup.silence().compareTo(timeouts.of(Wait.KNOWN_SILENCE)) >= 0;
    }

    /**
     * Makes a call for a caller that has an earlier answer, so no pause holds back its first request. Returns empty if the origin is silent. The
     * call then continues, to notice an answer.
     *
     * @param release receives a result that comes too late
     */
    public <T> Optional<T> unlessSilent(
            Place place, Wait limit, NameRequest request, boolean mayChange, Callable<T> call, Consumer<T> release)
            throws InterruptedException {
        ResponseWatch watch = new ResponseWatch(timeouts.clock(), request, mayChange, true);
        CompletableFuture<T> result = new CompletableFuture<>();
        Thread.ofVirtual()
                .name("lookup")
                .start(ClientShare.inherit(() -> watch.run(() -> {
                    try {
                        T value = call.call();
                        if (!watch.hasFailed() && watch.lastResponse().isPresent()) {
                            answered(place);
                        }
                        result.complete(value);
                    } catch (Throwable e) {
                        result.completeExceptionally(e);
                    }
                })));
        Optional<T> answer = Optional.empty();
        try {
            answer = await(place, limit, watch, result);
            return answer;
        } finally {
            if (answer.isEmpty()) {
                var _ = result.thenAccept(release);
            }
        }
    }

    /** Waits for the result of a lookup that has this watch. Returns empty if the origin is silent. */
    public <T> Optional<T> await(Place place, Wait limit, ResponseWatch watch, Future<T> result)
            throws InterruptedException {
        Optional<T> answer = Optional.empty();
        while (answer.isEmpty() && !isStillSilent(place, watch)) {
            if (watch.silence().compareTo(timeouts.of(limit)) >= 0) {
                found(place, watch);
                break;
            }
            answer = Tasks.within(POLL, result, e -> new IllegalStateException("asking " + place.server, e));
        }
        return answer;
    }
}
