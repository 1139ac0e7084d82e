package ringpull.volume.record;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.record.FolderRecord.Written;

class FolderRecordTest {
    private static final String NAME = "ring://policy";
    private static final Digest ROOT = Digest.of(new byte[1]);
    private static final Written OLD = new Written("old", Digest.of(new byte[2]));
    private static final Written NEW = new Written("long/".repeat(100) + "ü", Digest.of(new byte[3]));

    @TempDir
    private Path temp;

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void anUpdateListsBothVersionsUntilItIsComplete(boolean wasPacked, boolean isPacked) throws IOException {
        try (TargetFolder folder = TargetFolder.open(temp)) {
            FolderRecord record = new FolderRecord(folder, NAME);
            record.complete(List.of(OLD), OLD.digest(), wasPacked);

            record.begin(List.of(OLD, NEW), isPacked);
            assertThat(FolderRecord.version(temp, NAME)).contains("");
            assertThat(record.files()).containsOnly(OLD, NEW);

            record.complete(List.of(NEW), ROOT, isPacked);
            assertThat(FolderRecord.version(temp, NAME)).contains(ROOT.toString());
            assertThat(record.files()).containsExactly(NEW);
        }
    }
}
