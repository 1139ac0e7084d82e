package ringpull.volume.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.files.PartFiles;
import ringpull.host.os.Processes;
import ringpull.transport.Await;
import ringpull.volume.list.Bookkeeping;
import ringpull.volume.list.RelativePath;

/** Commands that take turns in one folder. */
@Timeout(60)
class FolderLockTest {
    private static final Duration NEVER = Duration.ofHours(1);
    private static final String OF_OTHER_NODE = "0123456789abcdef-1-1-1";

    @TempDir
    Path folder;

    private Path directory() {
        return folder.resolve(Bookkeeping.lock("key"));
    }

    private FolderLock acquire(Duration timeout) throws IOException, InterruptedException {
        return FolderLock.acquire(directory(), timeout, () -> {});
    }

    @Test
    void oneCommandHasTheLockAtATime() throws Exception {
        Callable<Void> rank = () -> {
            for (int i = 0; i < 20; i++) {
                try (FolderLock lock = acquire(NEVER)) {
                    Path inside = Files.createFile(folder.resolve("inside"));
                    lock.check();
                    Files.delete(inside);
                }
            }
            return null;
        };
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Void> result : threads.invokeAll(Collections.nCopies(8, rank))) {
                result.get();
            }
        }
        assertThat(folder).isEmptyDirectory();
    }

    @Test
    void theLockOfAKilledCommandIsTakenWithoutATimeout() throws Exception {
        String process = Bookkeeping.hash(Processes.scope()) + "-" + Processes.self() + "-";
        Path ticket = Files.createDirectories(directory()
                .resolve(process + Processes.startTime(Processes.self()).orElseThrow() + "-1"));
        assertThat(FolderLock.isActive(directory())).isTrue();

        Files.move(ticket, directory().resolve(process + "0-1")); // an earlier process with the same id

        acquire(NEVER).close();
        assertThat(folder).isEmptyDirectory();
    }

    @Test
    void theLockOfASilentNodeIsTakenAfterTheTimeout() throws Exception {
        Files.createDirectories(directory().resolve(OF_OTHER_NODE));
        Duration timeout = Duration.ofMillis(500);
        long began = System.nanoTime();

        acquire(timeout).close();

        assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThan(timeout);
        assertThat(folder).isEmptyDirectory();
    }

    @Test
    void theHolderRenewsItsTicketAndStopsWhenItIsRemoved() throws Exception {
        try (FolderLock lock = acquire(NEVER)) {
            Path first = directory().resolve(TargetFolder.names(directory()).getFirst());
            Await.until("a renewal", () -> !Files.exists(first));
            lock.check();

            synchronized (lock) { // keeps the next renewal from replacing the listed ticket
                Files.delete(directory().resolve(TargetFolder.names(directory()).getFirst()));
            }

            assertThatThrownBy(lock::check).isInstanceOf(IOException.class);
        }
    }

    @Test
    void thePartFileOfAnotherNodeStaysWhileThatNodeHasALock() throws Exception {
        Path part = Files.createFile(folder.resolve(PartFiles.newName()));
        Path ticket = Files.createDirectories(directory().resolve(OF_OTHER_NODE));
        enter();
        assertThat(part).exists();

        Files.delete(ticket);
        enter();
        assertThat(folder).isEmptyDirectory();
    }

    private void enter() throws IOException {
        try (TargetFolder target = TargetFolder.open(folder)) {
            target.enter(RelativePath.TOP).close();
        }
    }
}
