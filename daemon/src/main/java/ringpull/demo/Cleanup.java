package ringpull.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs cleanup steps once, in reverse order of registration. This happens either at the end of the demo or in a
 * shutdown hook, possibly while the demo is still starting processes. Thread-safe.
 */
final class Cleanup implements AutoCloseable {
    private final Deque<Runnable> steps = new ArrayDeque<>();
    private final Lock closing = new ReentrantLock();
    private boolean closed;

    /**
     * Registers a step, which must not throw.
     *
     * @throws IllegalStateException if cleanup has already started; the step is run before this is thrown
     */
    void add(Runnable undo) {
        synchronized (steps) {
            if (!closed) {
                steps.push(undo);
                return;
            }
        }
        undo.run();
        throw new IllegalStateException("the demonstration is being stopped");
    }

    /** Runs the steps. Returns only when all have finished, even if another thread runs them. */
    @Override
    public void close() {
        closing.lock();
        try {
            for (Runnable step = next(); step != null; step = next()) {
                step.run();
            }
        } finally {
            closing.unlock();
        }
    }

    /** Deletes a directory with its contents. */
    static void delete(Path directory) throws IOException {
        try (Stream<Path> tree = Files.walk(directory)) {
            for (Path path : tree.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }

    private @Nullable Runnable next() {
        synchronized (steps) {
            closed = true;
            return steps.poll();
        }
    }
}
