package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.store.StateDisk;

/**
 * An open {@link Database}, which is reopened when RocksDB refuses a write. A non-durable write has reached the kernel when it
 * returns, so it survives a crash of the daemon. A durable one is synced, with all earlier writes. Thread-safe.
 */
final class OpenDatabase implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(OpenDatabase.class);

    final StateDisk disk;

    private final Database database;

    /** Every call holds the read lock, so the database is not closed or reopened during a call. */
    private final ReadWriteLock inUse = new ReentrantReadWriteLock();

    private @Nullable RocksDB db;
    private boolean closed;

    /** @param db the database as it was opened; is closed with this */
    OpenDatabase(Database database, RocksDB db) throws IOException {
        this.database = database;
        this.disk = new StateDisk(database.directory().resolveSibling(""));
        this.db = db;
    }

    /** Puts changes into a batch. */
    interface Edit {
        void fill(WriteBatch batch) throws RocksDBException;
    }

    /** The value of a key; null if there is none. */
    byte @Nullable [] get(byte[] key) throws IOException, Database.Damaged {
        inUse.readLock().lock();
        try {
            if (closed) {
                throw new IOException("the store is closed");
            }
            RocksDB open = db;
            if (open == null) {
                throw new IOException("the index in " + database.directory() + " is not open");
            }
            return open.get(key);
        } catch (RocksDBException e) {
            throw database.failure("read", e);
        } finally {
            inUse.readLock().unlock();
        }
    }

    /** After a full disk RocksDB refuses all writes until it is reopened. Each write tries that once. */
    void write(boolean durable, Edit edit) throws IOException {
        try (WriteBatch batch = new WriteBatch();
                WriteOptions options = new WriteOptions().setSync(durable)) {
            edit.fill(batch);
            try {
                write(options, batch);
                return;
            } catch (Refused e) {
                log.warn("{}; reopening it", e.getMessage());
                reopen(e.db, e.damaged);
            }
            write(options, batch);
        } catch (Refused | RocksDBException | Database.Damaged e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void write(WriteOptions options, WriteBatch batch) throws IOException, Refused {
        inUse.readLock().lock();
        try {
            if (closed) {
                throw new IOException("the store is closed");
            }
            RocksDB open = db;
            if (open == null) {
                throw new Refused("the index in " + database.directory() + " is not open", null, false);
            }
            try {
                open.write(options, batch);
            } catch (RocksDBException e) {
                throw new Refused(
                        "the index in " + database.directory() + " refused a write: " + e.getMessage(),
                        open,
                        Database.isDamage(e));
            }
        } finally {
            inUse.readLock().unlock();
        }
    }

    private static final class Refused extends Exception {
        private final transient @Nullable RocksDB db;
        private final boolean damaged;

        Refused(String message, @Nullable RocksDB db, boolean damaged) {
            super(message);
            this.db = db;
            this.damaged = damaged;
        }
    }

    private void reopen(@Nullable RocksDB refusing, boolean damaged) throws IOException, Database.Damaged {
        inUse.writeLock().lock();
        try {
            boolean reopenedByAnother = db != null && (refusing == null || !refusing.isOwningHandle());
            if (!closed && !reopenedByAnother) {
                disk.require();
                closeDb();
                try {
                    db = damaged ? database.openWithoutLadders() : database.open();
                } catch (IOException e) {
                    db = database.openReadOnly(); // blobs are served only with their records
                    throw e;
                }
            }
        } finally {
            inUse.writeLock().unlock();
        }
    }

    Optional<Path> missingFile() {
        inUse.readLock().lock(); // a repair moves the folder
        try {
            return Optional.of(database.directory().resolve("CURRENT")).filter(Files::notExists);
        } finally {
            inUse.readLock().unlock();
        }
    }

    /** See {@link ringpull.store.Index#reopen}. */
    void reopen() throws IOException {
        inUse.writeLock().lock();
        try {
            try {
                reopen(db, false);
            } catch (Database.Damaged e) {
                log.error("{}; it was moved to {}", e.getMessage(), database.setAside());
                reopen(db, false);
            }
        } catch (Database.Damaged e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            inUse.writeLock().unlock();
        }
    }

    private void closeDb() {
        RocksDB open = db;
        db = null;
        if (open != null) {
            open.close();
        }
    }

    @Override
    public void close() {
        inUse.writeLock().lock();
        try {
            closed = true;
            closeDb();
        } finally {
            inUse.writeLock().unlock();
        }
    }
}
