package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.ChecksumType;
import org.rocksdb.CompressionType;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Status;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.files.WholeFile;

/** The directory of the RocksDB database: opening it, its version, and what is done when it is damaged. */
record Database(Path directory) {
    /** The format version that this program writes, and the only one that it reads. */
    static final int VERSION = 1;

    /**
     * RocksDB's file format, fixed so that the previous release can read the files. Raise it only when every release that users
     * may roll back to can read the next format.
     */
    static final int FILE_FORMAT = 7;

    private static final Logger log = LoggerFactory.getLogger(Database.class);

    /** A key that sorts after all ladder pages, and before the next kind of record. */
    private static final byte[] AFTER_LADDERS = {Records.LADDER + 1};

    private static final byte[] AFTER_CLAIMS = {Records.CLAIM + 1};

    private static final ChecksumType FILE_CHECKSUMS = ChecksumType.kXXH3;

    /** A few MiB are plenty: records are small, and the store caches them. */
    private static final long MEMTABLE_BYTES = 2L << 20;

    private static final long CACHE_BYTES = 1L << 20;

    /** The database exists, but is corrupt. */
    static final class Damaged extends Exception {
        Damaged(String message) {
            super(message);
        }

        Damaged(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** @throws IOException if it is in use, of a newer version, or the disk fails: nothing was changed then */
    RocksDB open() throws IOException, Damaged {
        new NativeLibrary(directory.resolveSibling("native")).load();
        if (!Files.isDirectory(directory)) {
            WholeFile.createDirectories(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        }
        new WrittenByNewer(directory).refuse();
        RocksDB db;
        try (LRUCache cache = new LRUCache(CACHE_BYTES);
                Options options = options(cache)) {
            db = RocksDB.open(options, directory.toString());
        } catch (RocksDBException e) {
            throw failure("open", e);
        }
        boolean fits = false;
        try {
            checkVersion(db);
            fits = true;
            return db;
        } finally {
            if (!fits) {
                db.close();
            }
        }
    }

    /** For a disk that is too full for {@link #open}. Null if this fails too. */
    @Nullable
    RocksDB openReadOnly() {
        try (LRUCache cache = new LRUCache(CACHE_BYTES);
                Options options = options(cache)) {
            return RocksDB.openReadOnly(options, directory.toString());
        } catch (RocksDBException e) {
            log.warn("cannot read the index in {}: {}", directory, e.getMessage());
            return null;
        }
    }

    private static Options options(LRUCache cache) {
        return new Options()
                .setCreateIfMissing(true)
                .setWriteBufferSize(MEMTABLE_BYTES)
                .setMaxWriteBufferNumber(2)
                .setMaxTotalWalSize(2 * MEMTABLE_BYTES)
                .setMaxOpenFiles(32)
                .setMaxFileOpeningThreads(1)
                .setMaxBackgroundJobs(2)
                .setManifestPreallocationSize(64 << 10)
                .setSkipStatsUpdateOnDbOpen(true)
                .setStatsDumpPeriodSec(0)
                .setStatsPersistPeriodSec(0)
                .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
                .setKeepLogFileNum(2)
                .setMaxLogFileSize(1 << 20)
                .setCompressionType(CompressionType.NO_COMPRESSION)
                .setTableFormatConfig(new BlockBasedTableConfig()
                        .setFormatVersion(FILE_FORMAT)
                        .setChecksumType(FILE_CHECKSUMS)
                        .setBlockCache(cache));
    }

    private void checkVersion(RocksDB db) throws IOException, Damaged {
        try {
            byte[] value = db.get(Records.VERSION_KEY);
            if (value == null) {
                requireEmpty(db);
                db.put(Records.VERSION_KEY, Records.version(VERSION));
                return;
            }
            int version = Records.readVersion(value);
            if (version != VERSION) { // a newer one was refused before
                throw new Damaged(
                        "the index in " + directory + " has version " + version + ", which no release has written");
            }
        } catch (Records.Unreadable e) {
            throw new Damaged("the version of the index in " + directory + " is unreadable: " + e.getMessage(), e);
        } catch (RocksDBException e) {
            throw failure("read", e);
        }
    }

    private void requireEmpty(RocksDB db) throws RocksDBException, Damaged {
        try (RocksIterator records = db.newIterator()) {
            records.seekToFirst();
            if (records.isValid()) {
                throw new Damaged("the index in " + directory + " has records but no version");
            }
            records.status();
        }
    }

    /** Takes a record. */
    interface Visitor {
        void visit(byte[] key, byte[] value) throws RocksDBException;
    }

    /** Reads every record but pages of ladders, which are most of the bytes here, and are read when they are asked for. */
    static void eachButLadders(RocksDB db, Visitor visitor) throws RocksDBException {
        try (RocksIterator records = db.newIterator()) {
            for (records.seekToFirst(); records.isValid(); records.next()) {
                byte[] key = records.key();
                if (key.length > 0 && (key[0] == Records.LADDER || key[0] == Records.CLAIM)) {
                    records.seekForPrev(key[0] == Records.LADDER ? AFTER_LADDERS : AFTER_CLAIMS);
                } else {
                    visitor.visit(key, records.value());
                }
            }
            records.status();
        }
    }

    /**
     * Reopens the database after damage was found during use. RocksDB refuses all writes to a damaged database, so the records
     * are copied to a new one. Ladders are left out and computed again.
     */
    RocksDB openWithoutLadders() throws IOException, Damaged {
        try (WriteBatch others = new WriteBatch();
                WriteOptions synced = new WriteOptions().setSync(true)) {
            try (RocksDB damaged = open()) {
                eachButLadders(damaged, others::put);
            }
            log.error(
                    "the index is damaged and was moved to {}; all records except ladders are copied to a new index",
                    setAside());
            RocksDB db = open();
            try {
                db.write(synced, others);
            } catch (RocksDBException e) {
                db.close();
                throw e;
            }
            return db;
        } catch (RocksDBException e) {
            throw failure("repair", e);
        }
    }

    static boolean isDamage(RocksDBException e) {
        Status status = e.getStatus();
        return status != null
                && (status.getCode() == Status.Code.Corruption
                        || status.getCode() == Status.Code.NotFound
                        || String.valueOf(e.getMessage()).contains("No such file"));
    }

    /** Converts a RocksDB exception: throws {@link Damaged} for damage, and returns any other failure. */
    IOException failure(String verb, RocksDBException e) throws Damaged {
        String message = String.valueOf(e.getMessage());
        if (isDamage(e)) {
            throw new Damaged("the index in " + directory + " is damaged: " + message, e);
        }
        if (message.contains(directory.resolve("LOCK").toString())) {
            return new IOException(
                    "the store in " + directory.getParent() + " is in use by another ringpull daemon: stop it, or give"
                            + " this one another [node] state directory (" + message + ")",
                    e);
        }
        String fix = message.contains("No space left") ? ": free 32 MiB on that disk" : "";
        return new IOException("cannot " + verb + " the index in " + directory + ": " + message + fix, e);
    }

    /** Moves a damaged database aside, replacing any that was moved there before. Returns its new path. */
    Path setAside() throws IOException {
        Path aside = directory.resolveSibling(directory.getFileName() + ".damaged");
        if (Files.exists(aside)) {
            try (Stream<Path> tree = Files.walk(aside)) {
                List<Path> leavesFirst = tree.sorted(Comparator.reverseOrder()).toList();
                for (Path path : leavesFirst) {
                    Files.delete(path);
                }
            }
        }
        return Files.move(directory, aside);
    }
}
