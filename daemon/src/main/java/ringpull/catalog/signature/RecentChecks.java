package ringpull.catalog.signature;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import ringpull.core.limits.Caches;

/**
 * Runs each check once for all callers, on a thread of its own so that it outlasts an impatient one, and keeps the result for a
 * short time. Thread-safe.
 */
final class RecentChecks<K, V> {
    private static final int RUNNING_MAX = 64;

    private final Map<K, Check> checks;
    private final ToIntFunction<V> size;
    private final Function<V, Duration> lifetime;
    private final Semaphore slots = new Semaphore(RUNNING_MAX);

    private final class Check {
        final CompletableFuture<V> result = new CompletableFuture<>();
        volatile long expiresNanos;
        volatile int size = 1;

        boolean isUsable(Duration grace) {
            return !result.isDone()
                    || (!result.isCompletedExceptionally() && expiresNanos + grace.toNanos() - System.nanoTime() > 0);
        }
    }

    RecentChecks(int resultsMax, Function<V, Duration> lifetime) {
        this(resultsMax, _ -> 1, lifetime);
    }

    /** @param sizeMax the limit for the sum of the results' sizes */
    RecentChecks(int sizeMax, ToIntFunction<V> size, Function<V, Duration> lifetime) {
        this.size = size;
        this.checks = Caches.mapOfBytes(sizeMax, check -> check.size);
        this.lifetime = lifetime;
    }

    /** Joins a running check, takes a recent result, or starts the check. Fails with {@link Busy} if too many are running. */
    synchronized CompletableFuture<V> get(K key, Callable<V> call) {
        return find(key, Duration.ZERO).orElseGet(() -> start(key, call));
    }

    /** @param grace how long ago the result may have expired */
    Optional<CompletableFuture<V>> find(K key, Duration grace) {
        return Optional.ofNullable(checks.get(key))
                .filter(check -> check.isUsable(grace))
                .map(check -> check.result);
    }

    /** Starts the check, whatever is known. */
    synchronized CompletableFuture<V> start(K key, Callable<V> call) {
        if (!slots.tryAcquire()) {
            return CompletableFuture.failedFuture(new Busy());
        }
        Check check = new Check();
        checks.put(key, check);
        Thread.ofVirtual().name("signature").start(() -> {
            try {
                V value = call.call();
                check.expiresNanos = System.nanoTime() + lifetime.apply(value).toNanos();
                check.size = size.applyAsInt(value);
                checks.replace(key, check, check); // weighs it again
                check.result.complete(value);
            } catch (Throwable e) {
                checks.remove(key, check);
                check.result.completeExceptionally(e);
            } finally {
                slots.release();
            }
        });
        return check.result;
    }

    /** The limit of running checks was reached. */
    static final class Busy extends Exception {
        Busy() {
            super(RUNNING_MAX + " signature checks are already running: try again");
        }
    }
}
