package ringpull.volume.disk;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;

/** Runs short, blocking calls for many files. Each thread takes the next file itself, because a handover would cost more than a call. */
public final class Parallel {
    public interface Call<I, T> {
        T run(I item) throws IOException;
    }

    private Parallel() {}

    /** Returns the results in the order of the items. */
    public static <I, T> List<T> map(List<I> items, int threadsMax, Call<I, T> call) throws IOException {
        if (items.isEmpty()) {
            return List.of();
        }
        AtomicReferenceArray<T> results = new AtomicReferenceArray<>(items.size());
        AtomicInteger next = new AtomicInteger();
        Callable<Boolean> work = () -> {
            for (int index = next.getAndIncrement(); index < items.size(); index = next.getAndIncrement()) {
                results.set(index, call.run(items.get(index)));
            }
            return true;
        };
        int threads = Math.min(items.size(), threadsMax);
        try (ExecutorService pool = Pools.platform("files", threads)) {
            var _ = Tasks.results(pool.invokeAll(Collections.nCopies(threads, work)), Tasks.only(IOException.class));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
        return IntStream.range(0, items.size()).mapToObj(results::get).toList();
    }
}
