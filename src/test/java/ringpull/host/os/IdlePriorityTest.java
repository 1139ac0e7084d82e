package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

public class IdlePriorityTest {
    /** The nice value of the calling platform thread. */
    public static int nice() {
        try {
            String stat = Files.readString(Path.of("/proc/thread-self/stat"));
            return Integer.parseInt(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[16]);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void onlyTheWorkRunsAtIdlePriority() throws IOException {
        int before = nice();

        int during = IdlePriority.call(IdlePriorityTest::nice);

        assertThat(during).isEqualTo(19);
        assertThat(nice()).isEqualTo(before);
    }

    @Test
    void anInterruptReachesTheWorkAndItsExceptionReachesTheCaller() {
        Thread.currentThread().interrupt();

        assertThatThrownBy(() -> IdlePriority.call(() -> {
                    new CountDownLatch(1).await();
                    return true;
                }))
                .isInstanceOf(InterruptedException.class);

        assertThat(Thread.interrupted()).isTrue();
    }
}
