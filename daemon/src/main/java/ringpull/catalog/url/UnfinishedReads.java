package ringpull.catalog.url;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.FoldedLog;
import ringpull.store.FileBlobStore;

/**
 * Remembers the attempts whose partial files a later pull can continue. The store evicts these like other partial files. Thread-safe.
 *
 * <p>Only a pull with a descriptor of the same version continues such a file, and its final check of the version covers
 * the earlier bytes too. No statement covers them, so other members do not join a resumed attempt, and download the
 * finished blob instead. These files count against no user's share.
 */
final class UnfinishedReads {
    private static final FoldedLog log = FoldedLog.of(UnfinishedReads.class);
    private static final int READS_MAX = 256;

    private final FileBlobStore store;

    /** By version, oldest first. */
    private final SequencedMap<ImageName, Read> reads = new LinkedHashMap<>();

    /** An attempt, with the provisional name and the full size of its file. */
    record Read(long attempt, Digest name, long sizeBytes) {}

    UnfinishedReads(FileBlobStore store) {
        this.store = store;
    }

    /** Adds a read. These files count against no user's share, so older ones are deleted until all fit into the limit. */
    synchronized void add(ImageName version, Read read, long limitBytes) {
        discard(version);
        while (!reads.isEmpty()
                && (reads.size() >= READS_MAX
                        || reads.values().stream().mapToLong(Read::sizeBytes).sum() > limitBytes - read.sizeBytes)) {
            discard(reads.firstEntry().getKey());
        }
        reads.put(version, read);
    }

    synchronized Optional<Long> attempt(ImageName version) {
        return Optional.ofNullable(reads.get(version)).map(Read::attempt);
    }

    /** Hands the version's file to the download of this attempt, or deletes it if it is another attempt's. */
    synchronized void begin(ImageName version, long attempt) {
        if (attempt(version).equals(Optional.of(attempt))) {
            reads.remove(version);
        }
        discard(version);
    }

    synchronized void discard(ImageName version) {
        Read read = reads.remove(version);
        try {
            if (read != null) {
                var _ = store.discard(read.name);
            }
        } catch (IOException e) {
            log.warn("cannot delete the partial file of an unfinished pull: {}", e.toString());
        }
    }
}
