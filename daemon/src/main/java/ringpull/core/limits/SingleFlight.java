package ringpull.core.limits;

import com.google.common.base.Throwables;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Runs one call per key at a time, on the first caller's thread, and gives its result or failure to all who wait. Unlike the
 * loader of a Guava cache, waiting is interruptible, and a waiting thread takes over from an interrupted caller. Thread-safe.
 */
public final class SingleFlight<K, V, E extends Exception> {
    private final Class<E> failure;
    private final Map<K, FutureTask<V>> running = new ConcurrentHashMap<>();

    public interface Call<V, E extends Exception> {
        V run() throws E, InterruptedException;
    }

    public SingleFlight(Class<E> failure) {
        this.failure = failure;
    }

    public V run(K key, Call<V, E> call) throws E, InterruptedException {
        FutureTask<V> own = new FutureTask<>(() -> {
            try {
                return call.run();
            } finally {
                running.remove(key);
            }
        });
        while (true) {
            FutureTask<V> other = running.putIfAbsent(key, own);
            if (other == null) {
                own.run();
            }
            try {
                return Objects.requireNonNullElse(other, own).get();
            } catch (ExecutionException e) {
                Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
                Throwables.throwIfInstanceOf(cause, failure);
                if (other == null) {
                    Throwables.throwIfInstanceOf(cause, InterruptedException.class);
                    Throwables.throwIfUnchecked(cause);
                    throw new IllegalStateException(cause);
                }
            }
        }
    }
}
