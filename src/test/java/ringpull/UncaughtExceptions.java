package ringpull;

import com.google.common.base.Throwables;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * After an uncaught exception in any thread, fails the next test that ends. That test may not be the cause, because concurrent classes
 * share thread pools. It applies to all tests: see {@code META-INF/services}.
 */
public final class UncaughtExceptions implements BeforeAllCallback, AfterEachCallback, AfterAllCallback {
    private static final Set<Throwable> EXPECTED = ConcurrentHashMap.newKeySet();

    /** The first failure since a test has ended. Further ones are only logged. */
    private static final AtomicReference<@Nullable AssertionError> PENDING = new AtomicReference<>();

    /** Allows this instance to end a thread, also as the cause of another exception, and returns it. */
    public static <T extends Throwable> T expected(T exception) {
        EXPECTED.add(exception);
        return exception;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        Thread.setDefaultUncaughtExceptionHandler(UncaughtExceptions::record);
    }

    /** Background work of a closed daemon ends like this, when it uses a stopped pool. A real daemon's process exits instead. */
    private static boolean isShutdown(Throwable cause) {
        return cause instanceof RejectedExecutionException || cause instanceof InterruptedException;
    }

    private static void record(Thread thread, Throwable thrown) {
        if (Throwables.getCausalChain(thrown).stream()
                .noneMatch(cause -> EXPECTED.contains(cause) || isShutdown(cause))) {
            String message = "uncaught, in this test or another: " + thrown + " in " + thread;
            System.err.print("uncaught in " + thread + ": " + Throwables.getStackTraceAsString(thrown));
            PENDING.compareAndSet(null, new AssertionError(message, thrown));
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        AssertionError failure = PENDING.getAndSet(null);
        if (failure != null) {
            throw failure;
        }
    }

    @Override
    public void afterAll(ExtensionContext context) {
        afterEach(context);
    }
}
