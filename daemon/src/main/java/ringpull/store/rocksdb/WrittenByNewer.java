package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.Logger;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;

/**
 * Detects, without writing, an index from a newer release that this one cannot read. RocksDB reports files of a newer format as
 * damaged, but it records in each database which version wrote it last.
 */
final class WrittenByNewer {
    private static final String OPTIONS_FILE = "OPTIONS-";
    private static final String VERSION_LINE = "rocksdb_version=";

    private final Path directory;

    WrittenByNewer(Path directory) {
        this.directory = directory;
    }

    /** @throws IOException if this program must not modify the index; the message includes the remedy */
    void refuse() throws IOException {
        if (!Files.exists(directory.resolve("CURRENT"))) {
            return;
        }
        String own = RocksDB.rocksdbVersion().toString();
        Optional<String> newer = writer().filter(writer -> isNewer(writer, own));
        try (Logger silent = new Silent();
                Options options = new Options().setLogger(silent);
                RocksDB db = RocksDB.openReadOnly(options, directory.toString())) {
            byte[] version = db.get(Records.VERSION_KEY);
            if (version != null && Records.readVersion(version) > Database.VERSION) {
                throw refusal("it has version " + Records.readVersion(version)
                        + ", and this ringpull knows only version " + Database.VERSION);
            }
            if (newer.isPresent()) {
                readAll(db);
            }
        } catch (RocksDBException | Records.Unreadable e) {
            if (newer.isPresent()) {
                throw refusal("RocksDB " + newer.get() + " wrote it, and this ringpull has RocksDB " + own
                        + ", which reports: " + String.valueOf(e.getMessage()).replaceFirst("\\.+$", ""));
            }
            // Other errors are detected later, when the index is opened exclusively for writing.
        }
    }

    private IOException refusal(String why) {
        return new IOException("a newer ringpull wrote the index in " + directory + ": " + why
                + ". Nothing was changed. Start the newer ringpull again; or move " + directory
                + " away, and this version verifies and keeps the stored blobs, but loses tags and partial downloads");
    }

    private static void readAll(RocksDB db) throws RocksDBException {
        try (RocksIterator records = db.newIterator()) {
            records.seekToFirst();
            while (records.isValid()) {
                records.next();
            }
            records.status();
        }
    }

    /** The RocksDB version that opened the index last; empty if unknown, as can happen after a power loss. */
    private Optional<String> writer() throws IOException {
        List<Path> latestFirst;
        try (Stream<Path> files = Files.list(directory)) {
            latestFirst = files.filter(file -> file.getFileName().toString().matches(OPTIONS_FILE + "\\d{1,18}"))
                    .sorted(Comparator.comparingLong(WrittenByNewer::number).reversed())
                    .toList();
        }
        return latestFirst.stream().flatMap(WrittenByNewer::version).findFirst();
    }

    private static Stream<String> version(Path optionsFile) {
        try {
            return Files.readString(optionsFile, StandardCharsets.ISO_8859_1)
                    .lines()
                    .map(String::strip)
                    .filter(line -> line.startsWith(VERSION_LINE))
                    .map(line -> line.substring(VERSION_LINE.length()));
        } catch (IOException e) {
            return Stream.empty();
        }
    }

    private static long number(Path optionsFile) {
        return Long.parseLong(optionsFile.getFileName().toString().substring(OPTIONS_FILE.length()));
    }

    /** Compares versions such as 11.8.1. An unparsable version is not newer. */
    static boolean isNewer(String version, String than) {
        String numbers = "\\d{1,9}(\\.\\d{1,9})*";
        return version.matches(numbers) && than.matches(numbers) && Arrays.compare(numbers(version), numbers(than)) > 0;
    }

    private static int[] numbers(String version) {
        return Arrays.stream(version.split("\\.", -1))
                .mapToInt(Integer::parseInt)
                .toArray();
    }

    /** RocksDB would write a log into the directory. */
    private static final class Silent extends Logger {
        Silent() {
            super(InfoLogLevel.HEADER_LEVEL);
        }

        @Override
        protected void log(InfoLogLevel level, String message) {}
    }
}
