package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.store.StoredBlob;

/** Fills a closed store quickly, with hard links to files of zeros. Their bytes do not match their digests. */
public final class FilledStore {
    private static final int LINKS_PER_FILE = 5_000;

    private FilledStore() {}

    /** Blobs with lower numbers were used earlier. */
    public static Digest digest(int number) {
        return Digest.of(("filler " + number).getBytes(StandardCharsets.UTF_8));
    }

    public static String source(int number) {
        return "registry.test/datasets/team/data/resolve/" + "a".repeat(40) + "/train/part-" + number + ".parquet";
    }

    /** @param firstUse the last use of the first blob. Each further one is a millisecond later */
    public static void fill(Path state, int blobs, int sizeBytes, Instant firstUse) throws IOException {
        Path folder = Files.createDirectories(state.resolve("blobs/sha256"));
        try (RocksIndex index = RocksIndex.open(new Database(state.resolve("index")))) {
            for (int first = 0; first < blobs; first += LINKS_PER_FILE) {
                Path file = Files.write(folder.resolve(digest(first).hex()), new byte[sizeBytes]);
                Files.setLastModifiedTime(file, FileTime.fromMillis(0));
                List<StoredBlob> records = new ArrayList<>();
                for (int i = first; i < Math.min(blobs, first + LINKS_PER_FILE); i++) {
                    if (i > first) {
                        Files.createLink(folder.resolve(digest(i).hex()), file);
                    }
                    records.add(new StoredBlob(
                            digest(i),
                            sizeBytes,
                            "application/octet-stream",
                            Set.of(source(i)),
                            firstUse.plusMillis(i)));
                }
                index.update(records);
            }
            index.sync();
        } catch (Database.Damaged e) {
            throw new IOException(e);
        }
    }
}
