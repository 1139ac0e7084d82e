package ringpull.volume.record;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RecordFileTest {
    @TempDir
    private Path temp;

    private RecordFile open() {
        RecordFile record = new RecordFile(temp.resolve("record"), 3);
        record.load();
        return record;
    }

    @Test
    void commandsSeeEachOthersLinesDespiteDamage() throws IOException {
        RecordFile one = open();
        RecordFile other = open();
        one.put(1, "first");
        one.flush();
        other.load();
        Files.write(temp.resolve("record"), new byte[] {'\n', 0, -1}, StandardOpenOption.APPEND);
        one.put(-2, "second");
        one.remove(1);
        one.flush();

        assertThat(other.get(1)).contains("first");
        other.load();
        assertThat(other.get(1)).isEmpty();
        assertThat(other.get(-2)).contains("second");
    }

    @Test
    void onlyTheNewestEntriesStay() {
        RecordFile writer = open();
        for (int inode = 1; inode <= 0x500; inode++) {
            writer.put(inode, "x");
        }
        writer.flush();

        RecordFile reader = open();
        assertThat(temp.resolve("record")).hasContent("\n4fe x\n4ff x\n500 x");
        writer.put(1, "later");
        writer.flush();
        reader.load();
        assertThat(reader.get(1)).contains("later");
        assertThat(reader.get(0x4fe)).isEmpty();
    }
}
