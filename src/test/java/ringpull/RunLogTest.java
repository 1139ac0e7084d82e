package ringpull;

import static com.google.common.collect.MoreCollectors.onlyElement;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@link RunLog} and {@link UncaughtExceptions} in another JVM, because both change global state. */
class RunLogTest {
    @EnabledIfSystemProperty(named = "ringpull.examples", matches = "true")
    static class Examples {
        @Test
        void declared() throws InterruptedException {
            System.out.println("from a passing test");
            endThreadWith(new IllegalStateException(UncaughtExceptions.expected(new IOException("planned"))));
        }

        @Test
        void undeclared() throws InterruptedException {
            for (int i = 0; i < 500; i++) {
                System.err.println("line " + i);
            }
            endThreadWith(new IllegalStateException("a defect"));
        }

        private static void endThreadWith(RuntimeException exception) throws InterruptedException {
            Runnable failing = () -> {
                throw exception;
            };
            Thread.startVirtualThread(failing).join();
        }
    }

    @Test
    void anUndeclaredExceptionFailsTheRunAndOnlyItsLogIsPrinted(@TempDir Path directory, @TempDir Path logs)
            throws IOException, InterruptedException {
        Launched ran = Launched.run(
                directory,
                Map.of("CLASSPATH", System.getProperty("java.class.path")),
                Path.of(System.getProperty("java.home"), "bin", "java"),
                "-XX:TieredStopAtLevel=1",
                "-Dringpull.examples=true",
                "-Dringpull.test.logs=" + logs,
                "ringpull.guest.GuestTests",
                Examples.class.getName());

        assertThat(ran.exit()).isEqualTo(1);
        assertThat(ran.output() + ran.errors())
                .contains("class 1 of 1", "FAILED " + Examples.class.getName() + "#undeclared", "a defect", "line 499")
                .doesNotContain("line 0", "from a passing test", "planned");
        try (Stream<Path> files = Files.list(logs)) {
            assertThat(Files.readString(files.collect(onlyElement())))
                    .containsPattern("(?m)^\\d\\d:\\d\\d:\\d\\d\\.\\d{3} from a passing test$")
                    .contains("line 0", "SUCCESSFUL " + Examples.class.getName() + "#declared");
        }
    }
}
