package ringpull;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/** Logs the ten slowest test classes after a run of more than ten. */
public final class SlowestClasses implements TestExecutionListener {
    private static final int PRINTED = 10;

    private final Map<TestIdentifier, Long> started = new ConcurrentHashMap<>();
    private final Map<String, Duration> times = new ConcurrentHashMap<>();

    @Override
    public void executionStarted(TestIdentifier test) {
        started.put(test, System.nanoTime());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Long start = started.remove(test);
        if (start != null && test.getSource().orElse(null) instanceof ClassSource source) {
            times.put(source.getClassName(), Duration.ofNanos(System.nanoTime() - start));
        }
    }

    @Override
    public void testPlanExecutionFinished(TestPlan plan) {
        if (times.size() > PRINTED) {
            System.out.println("Slowest test classes:");
            times.entrySet().stream()
                    .sorted(Map.Entry.<String, Duration>comparingByValue().reversed())
                    .limit(PRINTED)
                    .forEach(time ->
                            System.out.printf("%7.1f s  %s%n", time.getValue().toMillis() / 1000.0, time.getKey()));
        }
    }
}
