package ringpull.volume.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SyncRuleTest {
    @TempDir
    private Path temp;

    @ParameterizedTest
    @CsvSource({
        "data=ordered, 0, JOURNAL",
        "data=writeback, 0, JOURNAL",
        "data=ordered, 10, EACH_FILE",
        "delalloc, 0, NO_JOURNAL"
    })
    void ext4SharesASyncOnlyWithFullCommits(String option, int fastCommits, SyncRule rule) throws IOException {
        Files.writeString(temp.resolve("options"), "rw\n" + option + "\ndata_err=ignore\n");
        Files.writeString(temp.resolve("fc_info"), "fc stats:\n" + fastCommits + " commits\n0 ineligible\n");

        assertThat(SyncRule.ofExt4(temp)).isEqualTo(rule);
    }
}
