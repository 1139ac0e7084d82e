package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.rocksdb.FlushOptions;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import ringpull.core.blob.Digest;

/** The index of a closed store, as a test changes it and looks at it. */
record IndexFiles(Path state) {
    interface Change {
        void to(RocksDB db) throws RocksDBException;
    }

    Path directory() {
        return state.resolve("index");
    }

    void tamper(Change change) throws RocksDBException {
        try (Options options = new Options();
                RocksDB db = RocksDB.open(options, directory().toString())) {
            change.to(db);
        }
    }

    /** Brings records from the log into a file of their own. */
    void flush() throws RocksDBException {
        try (FlushOptions flush = new FlushOptions()) {
            tamper(db -> db.flush(flush));
        }
    }

    /** The last of those whose names have this part. */
    Path file(String part) throws IOException {
        try (Stream<Path> files = Files.list(directory())) {
            return files.filter(file -> file.getFileName().toString().contains(part))
                    .max(Path::compareTo)
                    .orElseThrow();
        }
    }

    /** Every file below the state directory, with its content. */
    Map<String, Digest> everything() throws IOException {
        Map<String, Digest> files = new TreeMap<>();
        try (Stream<Path> tree = Files.walk(state)) {
            for (Path file : tree.filter(Files::isRegularFile).toList()) {
                files.put(state.relativize(file).toString(), Digest.of(Files.readAllBytes(file)));
            }
        }
        return files;
    }

    /** Leaves a closed store as a release without a list of migrations does. */
    static void forgetMigrations(Path state) throws IOException {
        try (RocksIndex index = RocksIndex.open(new Database(state.resolve("index")))) {
            index.migrated(0);
        } catch (Database.Damaged e) {
            throw new IOException(e);
        }
    }
}
