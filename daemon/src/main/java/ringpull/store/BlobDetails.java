package ringpull.store;

import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;

/** The media types and sources of complete blobs: a write-back cache of their records in the {@link Index}. Thread-safe. */
final class BlobDetails {
    private static final FoldedLog log = FoldedLog.of(BlobDetails.class);

    /** Further sources are not remembered. */
    static final int SOURCES_MAX = 64;

    private final Index index;
    private final BlobSummaries summaries;

    /** Both change only under the monitor. */
    private final Map<Digest, Details> cached = Caches.map(BlobStore.CACHED_RECORDS);

    private final Map<Digest, Details> unsaved = new ConcurrentHashMap<>();

    private record Details(String mediaType, Set<String> sources) {
        Details(StoredBlob blob) {
            this(blob.mediaType(), blob.sources());
        }
    }

    BlobDetails(Index index, BlobSummaries summaries) {
        this.index = index;
        this.summaries = summaries;
    }

    /** Also empty if the record cannot be read, because the sources decide who may have the blob. */
    Optional<StoredBlob> find(Digest digest) {
        return summaries.find(digest).flatMap(this::of);
    }

    /** Empty if the record cannot be read. */
    Optional<StoredBlob> of(BlobSummaries.Row row) {
        return inMemory(row.digest())
                .or(() -> load(row.digest()))
                .map(details -> new StoredBlob(
                        row.digest(), row.sizeBytes(), details.mediaType, details.sources, row.lastUse()));
    }

    /** The blobs whose records are known without the index. */
    synchronized List<Digest> inMemory() {
        return Stream.concat(cached.keySet().stream(), unsaved.keySet().stream())
                .toList();
    }

    private Optional<Details> inMemory(Digest digest) {
        Details details = unsaved.get(digest);
        return Optional.ofNullable(details == null ? cached.get(digest) : details);
    }

    private synchronized Optional<Details> load(Digest digest) {
        Optional<Details> details = inMemory(digest);
        try {
            if (details.isEmpty()) {
                details = index.blob(digest).map(Details::new);
                details.ifPresent(found -> cached.put(digest, found));
            }
        } catch (IOException e) {
            log.warn("cannot read the record of {}: {}", digest, e.toString());
        }
        return details;
    }

    /** Adds a blob with these {@link BlobSummaries} flags. It stays in memory until it is {@link #saved}. */
    synchronized void add(StoredBlob blob, int flags) {
        unsaved.put(blob.digest(), new Details(blob));
        summaries.put(blob, flags);
    }

    /** Returns whether the blob's record has changed. */
    synchronized boolean addSource(Digest digest, String source) {
        StoredBlob blob = find(digest).orElse(null);
        if (blob == null || blob.sources().size() >= SOURCES_MAX) {
            return false;
        }
        Set<String> sources = new HashSet<>(blob.sources());
        sources.add(source);
        blob = new StoredBlob(blob.digest(), blob.sizeBytes(), blob.mediaType(), sources, blob.lastUse());
        unsaved.put(digest, new Details(blob));
        summaries.set(digest, BlobSummaries.HAS_ORIGIN, BlobOrigins.hasOrigin(blob));
        return true;
    }

    /** The index now has this record. */
    synchronized void saved(StoredBlob blob) {
        Details details = new Details(blob);
        cached.put(blob.digest(), details);
        unsaved.remove(blob.digest(), details);
    }

    /** True if the blob was stored. */
    synchronized boolean remove(Digest digest) {
        cached.remove(digest);
        unsaved.remove(digest);
        return summaries.remove(digest);
    }
}
