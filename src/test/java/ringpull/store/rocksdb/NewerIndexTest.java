package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.rocksdb.RocksDBException;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;

/** Going back one release: what that finds is read, or left alone. */
class NewerIndexTest {
    /** Files end in their format's version and a number that says whose they are. */
    private static final int FORMAT_FROM_END = 12;

    @TempDir
    Path state;

    private final TestBlob blob = TestBlob.of(1, 3_000_000);
    private IndexFiles index;

    @BeforeEach
    void store() throws IOException, StoreFull {
        index = new IndexFiles(state);
        try (RocksBlobStore store = open()) {
            blob.store(store);
        }
    }

    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(state, Config.Store.UNLIMITED, () -> Instant.parse("2026-01-01T00:00:00Z"));
    }

    private void assertHeld() throws IOException {
        try (RocksBlobStore store = open()) {
            assertThat(store.find(blob.digest())).isPresent();
        }
    }

    private void assertRefusedAndLeftAlone(String why) throws IOException {
        Map<String, Digest> before = index.everything();
        assertThatExceptionOfType(IOException.class)
                .isThrownBy(this::open)
                .withMessageContaining("a newer ringpull wrote the index in " + index.directory())
                .withMessageContaining(why)
                .withMessageContaining("Start the newer ringpull again");
        assertThat(index.everything()).isEqualTo(before);
    }

    /** Of every version of RocksDB that this was built with: the former release reads no other. */
    @Test
    void filesHaveTheFormatThatTheFormerReleaseReads() throws IOException {
        open().close(); // writes what was in the log into a file
        assertThat(format(Files.readAllBytes(index.file(".sst"))).getInt()).isEqualTo(7);
    }

    private static ByteBuffer format(byte[] file) {
        return ByteBuffer.wrap(file, file.length - FORMAT_FROM_END, FORMAT_FROM_END)
                .order(ByteOrder.LITTLE_ENDIAN);
    }

    @Test
    void recordsOfANewerVersionAreLeftAlone() throws IOException, RocksDBException {
        index.tamper(db -> db.put(Records.VERSION_KEY, Records.version(Database.VERSION + 1)));
        assertRefusedAndLeftAlone("it has version 2, and this ringpull knows only version 1");
        index.tamper(db -> db.put(Records.VERSION_KEY, Records.version(Database.VERSION)));
        assertHeld();
    }

    @Test
    void filesOfANewerFormatAreLeftAlone() throws IOException, RocksDBException {
        index.flush();
        Path records = index.file(".sst");
        byte[] readable = Files.readAllBytes(records);
        byte[] newer = readable.clone();
        format(newer).putInt(99);
        Files.write(records, newer);
        writtenBy("99.1.0");
        assertRefusedAndLeftAlone("RocksDB 99.1.0 wrote it");
        Files.write(records, readable);
        assertHeld();
    }

    /** A newer RocksDB usually writes what an older one reads. */
    @Test
    void whatANewerOneWroteInAKnownFormatIsRead() throws IOException, RocksDBException {
        index.flush();
        writtenBy("99.1.0");
        assertHeld();
        assertHeld();
    }

    private void writtenBy(String version) throws IOException {
        Path options = index.file("OPTIONS-");
        String text = Files.readString(options, StandardCharsets.ISO_8859_1);
        Files.writeString(options, text.replaceFirst("rocksdb_version=[0-9.]+", "rocksdb_version=" + version));
    }

    @ParameterizedTest
    @CsvSource({
        "11.9.0,11.8.1,true",
        "11.10.1,11.9.9,true",
        "12,11.8.1,true",
        "11.8.1,11.8.1,false",
        "11.8,11.8.1,false",
        "9.11.2,11.8.1,false",
        "some,11.8.1,false",
        "'',11.8.1,false"
    })
    void versionsAreComparedByNumbers(String version, String than, boolean newer) {
        assertThat(WrittenByNewer.isNewer(version, than)).isEqualTo(newer);
    }
}
