package ringpull;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.platform.commons.support.AnnotationSupport;
import org.opentest4j.TestAbortedException;

/**
 * Turns a failed assumption into a failure in CI, unless the test has {@link MaySkip}. It applies to all tests: see
 * {@code META-INF/services}.
 */
public final class SkipsFailInCi implements TestExecutionExceptionHandler, LifecycleMethodExecutionExceptionHandler {
    /** The JUnit configuration parameter that overrides the environment variable {@code CI}. */
    static final String PARAMETER = "ringpull.ci";

    /** Whether tests that cannot run are failures. */
    public static boolean applies(ExtensionContext context) {
        return "true".equals(context.getConfigurationParameter(PARAMETER).orElse(System.getenv("CI")));
    }

    @Override
    public void handleTestExecutionException(ExtensionContext context, Throwable thrown) throws Throwable {
        throw outcome(context, thrown);
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable thrown) throws Throwable {
        throw outcome(context, thrown);
    }

    @Override
    public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable thrown) throws Throwable {
        throw outcome(context, thrown);
    }

    private static Throwable outcome(ExtensionContext context, Throwable thrown) {
        boolean maySkip = AnnotationSupport.isAnnotated(context.getElement(), MaySkip.class)
                || AnnotationSupport.isAnnotated(context.getTestClass(), MaySkip.class);
        return thrown instanceof TestAbortedException && applies(context) && !maySkip
                ? new AssertionError("a test that cannot run is a failure in CI: " + thrown.getMessage(), thrown)
                : thrown;
    }
}
