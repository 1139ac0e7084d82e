package ringpull.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NeighbourTablesTest {
    @TempDir
    Path proc;

    @ParameterizedTest
    @CsvSource({
        "00000010, 00000000, OK, 16 of 1024",
        "00000300, 00000000, NOTE, 768 of 1024",
        "00000010, 0000000a, NOTE, overflowed 20 times"
    })
    void aTableThatIsOrWasNearlyFullIsReported(String entries, String overflows, Diagnosis.Level level, String text)
            throws IOException {
        Files.writeString(
                Files.createDirectories(proc.resolve("sys/net/ipv4/neigh/default"))
                        .resolve("gc_thresh3"),
                "1024\n");
        Files.writeString(
                Files.createDirectories(proc.resolve("net/stat")).resolve("arp_cache"),
                "entries  allocs   table_fulls\n" + (entries + " 00000ec1   " + overflows + "\n").repeat(2));

        assertThat(NeighbourTables.examine(proc)).singleElement().satisfies(found -> {
            assertThat(found.level()).isEqualTo(level);
            assertThat(found.text()).contains(text);
        });
    }
}
