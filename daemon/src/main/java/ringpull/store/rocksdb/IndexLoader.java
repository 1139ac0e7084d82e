package ringpull.store.rocksdb;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.FoldedLog;
import ringpull.store.BlobSummaries;
import ringpull.store.Index;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords.TagRecord;

/** Reads all records but the ladders when the store opens, and removes the unreadable ones. A second thread helps to parse a large index. */
final class IndexLoader {
    private static final FoldedLog log = FoldedLog.of(IndexLoader.class);

    /** Larger batches would outlive the small young generation, and enlarge the heap. */
    private static final int RECORDS_PER_BATCH = 256;

    private static final int BATCHES_WAITING = 2;

    private final BlobSummaries summaries = new BlobSummaries();
    private final Map<Digest, Index.PartialRecord> partials = new ConcurrentHashMap<>();
    private final Map<ImageName, TagRecord> tags = new ConcurrentHashMap<>();
    private final Queue<byte[]> unreadable = new ConcurrentLinkedQueue<>();

    Index.Contents load(RocksDB db) throws RocksDBException {
        List<Map.Entry<byte[], byte[]>> batch = new ArrayList<>();
        List<CompletableFuture<?>> parsed = new ArrayList<>();
        try (ExecutorService parser = new ThreadPoolExecutor(
                1,
                1,
                0,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(BATCHES_WAITING),
                Thread.ofPlatform().daemon().name("index-load").factory(),
                new ThreadPoolExecutor.CallerRunsPolicy())) {
            Database.eachButLadders(db, (key, value) -> {
                batch.add(Map.entry(key, value));
                if (batch.size() == RECORDS_PER_BATCH) {
                    List<Map.Entry<byte[], byte[]>> full = List.copyOf(batch);
                    parsed.add(CompletableFuture.runAsync(() -> parse(full), parser));
                    batch.clear();
                }
            });
            parse(batch);
            parsed.forEach(CompletableFuture::join);
        }
        for (byte[] key : unreadable) {
            db.delete(key);
        }
        return new Index.Contents(summaries, partials, tags);
    }

    private void parse(List<Map.Entry<byte[], byte[]>> records) {
        List<StoredBlob> blobs = new ArrayList<>(records.size());
        for (Map.Entry<byte[], byte[]> record : records) {
            byte[] key = record.getKey();
            byte[] value = record.getValue();
            try {
                switch (key.length == 0 ? 0 : key[0]) {
                    case Records.BLOB -> blobs.add(Records.readBlob(key, value));
                    case Records.PARTIAL -> partials.put(Records.digest(key), Records.readPartial(key, value));
                    case Records.TAG -> tags.put(Records.tag(key), Records.readTag(key, value));
                    case 'v', 's' -> {} // read separately
                    default -> throw new Records.Unreadable("its key has an unknown type");
                }
            } catch (Records.Unreadable e) {
                log.warn("removed an unreadable record from the index: {}", e.getMessage());
                unreadable.add(key);
            }
        }
        summaries.load(blobs);
    }
}
