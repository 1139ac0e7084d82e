package ringpull.cluster.ring.wire;

import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.api.AfterEach;

/** Closes what a test has opened, the last first. */
abstract class ClosingFixture {
    final Deque<AutoCloseable> toClose = new ArrayDeque<>();

    final <T extends AutoCloseable> T closing(T closeable) {
        toClose.push(closeable);
        return closeable;
    }

    @AfterEach
    final void close() throws Exception {
        for (AutoCloseable closeable : toClose) {
            closeable.close();
        }
    }
}
