package ringpull;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import com.google.common.base.Throwables;
import com.google.common.collect.EvictingQueue;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Redirects standard output and error to a file in the folder {@code ringpull.test.logs}, if that property is set. The console gets the
 * progress, and the last lines of each failed test. Concurrent classes share thread pools, so a line counts for all running tests.
 */
public final class RunLog implements TestExecutionListener {
    private static final int LINES_MAX = 100;
    private static final int COLUMNS_MAX = 500;
    private static final Duration PROGRESS_PERIOD = Duration.ofSeconds(10);

    /** Each gets every line of all running tests. */
    public static final Set<Consumer<String>> READERS = ConcurrentHashMap.newKeySet();

    /** The last lines of each running test and class. Like all fields, it is guarded by this object's monitor. */
    private final Map<TestIdentifier, Queue<String>> running = new HashMap<>();

    private PrintStream console = new PrintStream(OutputStream.nullOutputStream());
    private PrintStream file = console;
    private long classes;
    private int startedClasses;
    private long progressDue = System.nanoTime();

    @Override
    public synchronized void testPlanExecutionStarted(TestPlan plan) {
        String folder = System.getProperty("ringpull.test.logs");
        if (folder == null) {
            return;
        }
        Path path = Path.of(folder, "%1$tF-%1$tH%1$tM%1$tS.log".formatted(now()));
        try {
            Files.createDirectories(Path.of(folder));
            // Unlike a channel, this stream stays open when an interrupted thread logs.
            file = new PrintStream(path.toFile(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        classes = plan.countTestIdentifiers(RunLog::isClass);
        console = System.out;
        console.println("Log: " + path);
        // They are not restored, because threads may outlive the last test.
        System.setOut(new PrintStream(new Lines(), true, UTF_8));
        System.setErr(new PrintStream(new Lines(), true, UTF_8));
    }

    @Override
    public synchronized void executionStarted(TestIdentifier test) {
        running.put(test, EvictingQueue.create(LINES_MAX));
        file.println(stamped("STARTED " + name(test)));
        if (isClass(test)) {
            startedClasses++;
            if (System.nanoTime() - progressDue >= 0) {
                progressDue = System.nanoTime() + PROGRESS_PERIOD.toNanos();
                console.println(stamped("class " + startedClasses + " of " + classes + ": " + name(test)));
            }
        }
    }

    @Override
    public synchronized void executionSkipped(TestIdentifier test, String reason) {
        file.println(stamped("SKIPPED " + name(test) + ": " + reason));
    }

    @Override
    public synchronized void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Queue<String> lines = running.remove(test);
        String report = result.getStatus() + " " + name(test)
                + result.getThrowable()
                        .map(thrown -> ": " + Throwables.getStackTraceAsString(thrown))
                        .orElse("");
        file.println(stamped(report));
        if (result.getStatus() == TestExecutionResult.Status.FAILED) {
            console.println(report);
            if (lines != null && !lines.isEmpty()) {
                console.println("The last lines that this test and concurrent ones logged:");
                lines.forEach(console::println);
            }
        }
    }

    private synchronized void log(String text) {
        READERS.forEach(reader -> reader.accept(text));
        String line = stamped(text);
        file.println(line);
        running.values().forEach(lines -> lines.add(Ascii.truncate(line, COLUMNS_MAX, "...")));
    }

    private static boolean isClass(TestIdentifier test) {
        return test.getSource().orElse(null) instanceof ClassSource;
    }

    private static String name(TestIdentifier test) {
        return test.getSource().orElse(null) instanceof MethodSource method
                ? method.getClassName() + "#" + test.getLegacyReportingName()
                : test.getLegacyReportingName();
    }

    private static String stamped(String text) {
        return "%1$tT.%1$tL %2$s".formatted(now(), text);
    }

    private static ZonedDateTime now() {
        return ZonedDateTime.now(ZoneId.systemDefault());
    }

    /** Logs each complete line. Its {@link PrintStream} serializes the calls. */
    private final class Lines extends OutputStream {
        private final ByteArrayOutputStream line = new ByteArrayOutputStream();

        @Override
        public void write(int next) {
            if (next == '\n') {
                log(line.toString(UTF_8));
                line.reset();
            } else {
                line.write(next);
            }
        }
    }
}
