package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.SignatureTags;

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
    public record Place(String server, String part) {
        public static Place of(ImageName name) {
            return new Place(name.source().wireHost(), name.source().wireName());
        }
    }

    public SilentOrigins(Timeouts timeouts) {
        this.timeouts = timeouts;
        this.silent = Caches.set(ORIGINS_MAX, REMEMBERED, timeouts.clock());
    }

    /** Begins a lookup of a name. See {@link ResponseWatch} for the pause. */
    public ResponseWatch watch(ImageName name, NameRequest request, boolean ignoresPause) {
        boolean mayChange = request != NameRequest.QUICK_HEAD
                && Verdicts.isTag(name)
                && !SignatureTags.isAttachment(name.reference());
        return new ResponseWatch(timeouts.clock(), request, mayChange, ignoresPause);
    }

    void found(Place place, ResponseWatch lookup) {
        silent.add(lookup.lastResponse().isPresent() ? place.part : place.server);
    }

    void answered(Place place) {
        silent.remove(place.server);
        silent.remove(place.part);
    }

    /** Whether an origin that has been silent before is silent again, so that the caller need not wait for it any longer. */
    boolean isStillSilent(Place place, ResponseWatch lookup) {
        return !lookup.mayChange()
                && (silent.contains(place.server) || silent.contains(place.part))
                && lookup.silence().compareTo(timeouts.of(Wait.KNOWN_SILENCE)) >= 0;
    }

    /** Starts a call on its own thread. It outlasts its caller's wait, to notice the end of a silence. */
    public <T> CompletableFuture<T> start(Place place, ResponseWatch watch, Callable<T> call) {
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
        return result;
    }

    /** Waits for the end of a lookup that has this watch. Returns false if the origin is silent. */
    public boolean await(Place place, Wait limit, ResponseWatch watch, Future<?> lookup) throws InterruptedException {
        while (!lookup.isDone() && !isStillSilent(place, watch)) {
            if (watch.silence().compareTo(timeouts.of(limit)) >= 0) {
                found(place, watch);
                return false;
            }
            var _ = Tasks.tryWithin(POLL, lookup);
        }
        return lookup.isDone();
    }

    /**
     * Makes a call for a caller that has an earlier answer. Returns empty if the origin is silent.
     *
     * @param release receives a result that comes too late
     */
    public <T> Optional<T> unlessSilent(
            Place place, Wait limit, ResponseWatch watch, Callable<T> call, Consumer<T> release)
            throws InterruptedException {
        CompletableFuture<T> result = start(place, watch, call);
        Optional<T> answer = Optional.empty();
        try {
            if (await(place, limit, watch, result)) {
                answer = Optional.of(Tasks.result(result, e -> new IllegalStateException("asking " + place.server, e)));
            }
            return answer;
        } finally {
            if (answer.isEmpty()) {
                var _ = result.thenAccept(release);
            }
        }
    }
}
