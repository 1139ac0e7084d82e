package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteBatch;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.FoldedLog;
import ringpull.store.Index;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords.TagRecord;

/** The index in RocksDB: which records each change writes and removes. */
final class RocksIndex implements Index {
    private static final FoldedLog log = FoldedLog.of(RocksIndex.class);

    /** Pages that are written together: some 512 KiB. */
    private static final int BATCH_PAGES_MAX = 32;

    private final OpenDatabase database;
    private final TagBackup backup;
    private @Nullable Contents contents;

    private RocksIndex(OpenDatabase database, TagBackup backup, Contents contents) {
        this.backup = backup;
        this.database = database;
        this.contents = contents;
    }

    /** Opens the database and reads all of it but the ladders, so that damage is found now and not later. */
    static RocksIndex open(Database database) throws IOException, Database.Damaged {
        RocksDB db = database.open();
        boolean opened = false;
        try {
            Contents contents = new IndexLoader().load(db);
            TagBackup backup = new TagBackup(database.directory().resolveSibling("pin-records"));
            for (Map.Entry<ImageName, TagRecord> copy : backup.read().entrySet()) {
                if (contents.tags().putIfAbsent(copy.getKey(), copy.getValue()) == null) {
                    db.put(Records.key(copy.getKey()), Records.tag(copy.getKey(), copy.getValue()));
                }
            }
            RocksIndex index = new RocksIndex(new OpenDatabase(database, db), backup, contents);
            opened = true;
            return index;
        } catch (RocksDBException e) {
            throw database.failure("read", e);
        } finally {
            if (!opened) {
                db.close();
            }
        }
    }

    @Override
    public Contents load() {
        Contents loaded = contents;
        contents = null;
        if (loaded == null) {
            throw new IllegalStateException("an index is loaded once");
        }
        return loaded;
    }

    @Override
    public Optional<StoredBlob> blob(Digest digest) throws IOException {
        byte[] key = Records.key(Records.BLOB, digest);
        try {
            byte[] value = database.get(key);
            return value == null ? Optional.empty() : Optional.of(Records.readBlob(key, value));
        } catch (Records.Unreadable | Database.Damaged e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public void complete(Map<StoredBlob, List<byte[]>> blobs) throws IOException {
        for (Map.Entry<StoredBlob, List<byte[]>> blob : blobs.entrySet()) {
            writePages(Records.LADDER, blob.getKey().digest(), blob.getValue());
        }
        database.write(true, batch -> {
            for (StoredBlob blob : blobs.keySet()) {
                batch.put(Records.key(Records.BLOB, blob.digest()), Records.blob(blob));
                batch.delete(Records.key(Records.PARTIAL, blob.digest()));
                deletePages(batch, Records.CLAIM, blob.digest());
            }
        });
    }

    @Override
    public void ladder(Digest digest, List<byte[]> pages) throws IOException {
        writePages(Records.LADDER, digest, pages);
    }

    @Override
    public void claim(Digest digest, List<byte[]> pages) throws IOException {
        writePages(Records.CLAIM, digest, pages);
    }

    @Override
    public void demote(Digest digest, PartialRecord record, List<byte[]> claim) throws IOException {
        writePages(Records.CLAIM, digest, claim);
        database.write(true, batch -> {
            batch.delete(Records.key(Records.BLOB, digest));
            batch.put(Records.key(Records.PARTIAL, digest), Records.partial(digest, record));
        });
    }

    private void writePages(byte kind, Digest digest, List<byte[]> pages) throws IOException {
        for (int from = 0; from < pages.size(); from += BATCH_PAGES_MAX) {
            int first = from;
            int end = Math.min(pages.size(), from + BATCH_PAGES_MAX);
            database.write(false, batch -> putPages(batch, kind, digest, first, pages.subList(first, end)));
        }
    }

    private static void putPages(WriteBatch batch, byte kind, Digest digest, int firstPage, List<byte[]> pages)
            throws RocksDBException {
        for (int i = 0; i < pages.size(); i++) {
            byte[] key = Records.key(kind, digest, firstPage + i);
            batch.put(key, Records.ladderPage(key, pages.get(i)));
        }
    }

    /** Most blobs have at most one page. Deleting a range for each of them would slow down all reads until the next compaction. */
    private void deletePages(WriteBatch batch, byte kind, Digest digest) throws RocksDBException {
        if (mayHave(Records.key(kind, digest, 1))) {
            batch.deleteRange(Records.key(kind, digest, 0), Records.key(kind, digest, Integer.MAX_VALUE));
        } else {
            batch.delete(Records.key(kind, digest, 0));
        }
    }

    private boolean mayHave(byte[] key) {
        try {
            return database.get(key) != null;
        } catch (IOException | Database.Damaged e) {
            return true;
        }
    }

    @Override
    public Optional<byte[]> ladderPage(Digest digest, int page) throws IOException {
        return page(Records.LADDER, digest, page);
    }

    @Override
    public Optional<byte[]> claimPage(Digest digest, int page) throws IOException {
        return page(Records.CLAIM, digest, page);
    }

    private Optional<byte[]> page(byte kind, Digest digest, int page) throws IOException {
        byte[] key = Records.key(kind, digest, page);
        try {
            byte[] value = database.get(key);
            return value == null ? Optional.empty() : Optional.of(Records.readLadderPage(key, value));
        } catch (Records.Unreadable | Database.Damaged e) {
            log.warn("page {} of the ladder of {} is damaged: {}", page, digest, e.getMessage());
            return Optional.empty();
        }
    }

    @Override
    public void update(Collection<StoredBlob> blobs) throws IOException {
        database.write(false, batch -> {
            for (StoredBlob blob : blobs) {
                batch.put(Records.key(Records.BLOB, blob.digest()), Records.blob(blob));
            }
        });
    }

    @Override
    public void remove(Digest digest) throws IOException {
        database.write(false, batch -> {
            deleteRecords(batch, digest);
            deletePages(batch, Records.LADDER, digest);
            deletePages(batch, Records.CLAIM, digest);
        });
    }

    @Override
    public void purge(Collection<Digest> digests) throws IOException {
        database.write(true, batch -> {
            for (Digest digest : digests) {
                deleteRecords(batch, digest);
            }
        });
    }

    private static void deleteRecords(WriteBatch batch, Digest digest) throws RocksDBException {
        batch.delete(Records.key(Records.BLOB, digest));
        batch.delete(Records.key(Records.PARTIAL, digest));
    }

    @Override
    public void partial(Digest digest, PartialRecord record, boolean durable, int firstPage, List<byte[]> pages)
            throws IOException {
        database.write(durable, batch -> {
            batch.put(Records.key(Records.PARTIAL, digest), Records.partial(digest, record));
            putPages(batch, Records.LADDER, digest, firstPage, pages);
        });
    }

    @Override
    public void tag(ImageName tag, TagRecord record) throws IOException {
        database.write(record.verdict().isWithdrawal(), batch -> batch.put(Records.key(tag), Records.tag(tag, record)));
    }

    @Override
    public int migrations() throws IOException {
        try {
            byte[] value = database.get(Records.MIGRATIONS_KEY);
            return value == null ? 0 : Records.readMigrations(value);
        } catch (Records.Unreadable | Database.Damaged e) {
            return 0; // the steps are safe to repeat
        }
    }

    @Override
    public void migrated(int steps) throws IOException {
        database.write(true, batch -> batch.put(Records.MIGRATIONS_KEY, Records.migrations(steps)));
    }

    @Override
    public void sync() throws IOException {
        database.write(true, _ -> {});
    }

    @Override
    public void removeTag(ImageName tag) throws IOException {
        database.write(false, batch -> batch.delete(Records.key(tag)));
    }

    @Override
    public void backUp(Map<ImageName, TagRecord> tags) throws IOException {
        database.disk.require();
        backup.write(tags);
    }

    @Override
    public Optional<Path> missingFile() {
        return database.missingFile();
    }

    @Override
    public void reopen() throws IOException {
        database.reopen();
    }

    @Override
    public void close() {
        database.close();
    }
}
