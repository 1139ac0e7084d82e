package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShortagesTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource({
        "cpu, 79.00, 9, false",
        "cpu, 79.00, 79, false",
        "cpu, 79.00, 81, true",
        "cpu, 49.00, 100, false",
        "io, 95.00, 20, false",
        "io, 95.00, 81, true",
        "io, 49.00, 100, false",
        "memory, 12.00, 89, false",
        "memory, 12.00, 91, true",
        "memory, 9.00, 99, false"
    })
    void aResourceIsShortIfTasksWaitAndItIsUsedUp(String resource, String waiting, int used, boolean isShort)
            throws IOException {
        RecordedProc proc = new RecordedProc(directory);
        proc.pass(resource, "0.00", 0);
        Shortages shortages = new Shortages(directory);

        for (int sample = 0; sample < 2; sample++) {
            proc.pass(resource, waiting, used);

            assertThat(shortages.sample()).isEqualTo(isShort ? List.of(resource) : List.of());
            assertThat(shortages.isShortOfCpu()).isEqualTo(isShort && resource.equals("cpu"));
        }
    }

    @ParameterizedTest
    @CsvSource({"cpu, stat", "io, diskstats", "io, uptime", "memory, meminfo"})
    void pressureAloneIsNoShortage(String resource, String missing) throws IOException {
        RecordedProc proc = new RecordedProc(directory);
        proc.pass(resource, "99.00", 100);
        Shortages shortages = new Shortages(directory);

        proc.pass(resource, "99.00", 100);
        Files.delete(directory.resolve(missing));

        assertThat(shortages.sample()).isEmpty();
    }

    @Test
    void aKernelWithoutTheFilesHasNoShortage() {
        assertThat(new Shortages(directory).sample()).isEmpty();
    }
}
