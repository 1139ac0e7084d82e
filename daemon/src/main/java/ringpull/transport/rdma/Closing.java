package ringpull.transport.rdma;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Destroys native objects in the reverse order of their creation. A failure is logged, and the remaining objects are
 * still destroyed.
 */
final class Closing implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Closing.class);

    private final Deque<Part> parts = new ArrayDeque<>();

    /** Destroys an object. Returns 0, or a negative errno. */
    @FunctionalInterface
    interface Destruction {
        int run() throws IOException;
    }

    /** A cleanup action that returns no status. */
    @FunctionalInterface
    interface Step {
        void run() throws IOException;
    }

    private record Part(String name, Destruction destruction) {}

    /** Adds an object, which is destroyed before all that were added earlier. */
    void add(String name, Destruction destruction) {
        parts.addFirst(new Part(name, destruction));
    }

    /** Like {@link #add}, for an action that returns no status. */
    void step(String name, Step step) {
        add(name, () -> {
            step.run();
            return 0;
        });
    }

    @Override
    public void close() {
        while (!parts.isEmpty()) {
            Part part = parts.removeFirst();
            try {
                int status = part.destruction.run();
                if (status < 0) {
                    log.warn("a {} cannot be destroyed: error {}", part.name, -status);
                }
            } catch (IOException e) {
                log.warn("a {} cannot be destroyed: {}", part.name, e.getMessage());
            }
        }
    }
}
