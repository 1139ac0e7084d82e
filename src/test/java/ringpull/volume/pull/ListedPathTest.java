package ringpull.volume.pull;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import ringpull.host.os.Consistency;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Readers;

class ListedPathTest {
    @Test
    void theCopyOfANewFileIsComparedOnceMoreWhenThatHasSettled() {
        Path path = Path.of("/share/weights");
        FileStatus status = new FileStatus(1, 2, 0, 3, Instant.EPOCH, Instant.EPOCH, false);
        ListedPath file =
                new ListedPath(path, path, "weights", status, Consistency.COHERENT, "0:41", new Readers.All());
        IntFunction<Optional<String>> afterMinutes =
                minutes -> file.original(Instant.ofEpochSecond(60L * minutes)).version();

        assertThat(afterMinutes.apply(0)).isEqualTo(afterMinutes.apply(4));
        assertThat(afterMinutes.apply(6)).isEqualTo(afterMinutes.apply(600)).isNotEqualTo(afterMinutes.apply(4));
    }
}
