package ringpull.core.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.transport.Await;

class FileCheckTest {
    @TempDir
    Path directory;

    @Test
    void runsAgainOnlyAfterAChangeAndDoesNotWaitForACheckThatHangs() throws Exception {
        Path file = Files.setLastModifiedTime(Files.createFile(directory.resolve("file")), FileTime.fromMillis(1000));
        AtomicInteger runs = new AtomicInteger();
        Semaphore mayRun = new Semaphore(1);
        FileCheck check = new FileCheck(input -> {
            input.accept(file);
            mayRun.acquireUninterruptibly();
            return List.of(new Problem(ProblemType.OTHER, "run", "run " + runs.incrementAndGet()));
        });
        Await.until("the first run", () -> !check.problems().isEmpty());
        mayRun.release();
        assertThat(check.problems()).containsExactly(new Problem(ProblemType.OTHER, "run", "run 1"));

        mayRun.drainPermits();
        Files.setLastModifiedTime(file, FileTime.fromMillis(2000));
        assertThat(check.problems()).containsExactly(new Problem(ProblemType.OTHER, "run", "run 1"));

        mayRun.release();
        Await.until(
                "the second run",
                () -> check.problems().equals(List.of(new Problem(ProblemType.OTHER, "run", "run 2"))));
    }
}
