package ringpull.cluster.ring;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.StampedLock;
import org.jspecify.annotations.Nullable;

/**
 * One segment of the {@link HolderIndex}. Maps blob fingerprints to their size and holders.
 * Writers take a lock. Readers read optimistically, and take the lock only if writes keep interfering.
 */
final class HolderSegment {
    private static final long SIZE_BYTES_MAX = (1L << 48) - 1;
    private static final int OPTIMISTIC_READS_MAX = 4;

    /** Maximum number of blobs per segment whose holders disagree on the size. Further such holders are not stored. */
    private static final int DISPUTED_BLOBS_MAX = 256;

    private static final Blob UNKNOWN = new Blob(0, new char[0], Map.of());

    private final StampedLock lock = new StampedLock();
    private final HolderLists holders = new HolderLists();
    private BlobTable table = new BlobTable(4);

    /**
     * Sizes that differ from the one announced by the blob's first holder, by blob and holder. One of them is wrong.
     */
    private @Nullable Map<Long, Map<Character, Long>> disputedSizes;

    /** A snapshot of one blob's size and holders. */
    static final class Blob {
        private final long sizeBytes;
        private final char[] holders;
        private final Map<Character, Long> disputedSizes;

        private Blob(long sizeBytes, char[] holders, Map<Character, Long> disputedSizes) {
            this.sizeBytes = sizeBytes;
            this.holders = holders;
            this.disputedSizes = disputedSizes;
        }

        /** Returns the size announced by the holder at this index. */
        long sizeBytes(int index) {
            return disputedSizes.isEmpty() ? sizeBytes : disputedSizes.getOrDefault(holders[index], sizeBytes);
        }

        int count() {
            return holders.length;
        }

        char holder(int index) {
            return holders[index];
        }
    }

    /** Thread-safe. */
    Blob get(long fingerprint) {
        for (int i = 0; i < OPTIMISTIC_READS_MAX; i++) {
            long stamp = lock.tryOptimisticRead();
            if (stamp != 0) {
                Blob found = tryRead(fingerprint);
                if (lock.validate(stamp) && found != null) {
                    return found;
                }
            }
        }
        long stamp = lock.readLock();
        try {
            return read(fingerprint);
        } finally {
            lock.unlockRead(stamp);
        }
    }

    /** Reads without the lock. Returns null if a concurrent write made the read fail. */
    private @Nullable Blob tryRead(long fingerprint) {
        try {
            return read(fingerprint);
        } catch (IndexOutOfBoundsException | NegativeArraySizeException e) {
            return null; // torn read
        }
    }

    private Blob read(long fingerprint) {
        BlobTable now = table;
        int at = now.find(fingerprint);
        int place = now.place(at);
        return place == 0 ? UNKNOWN : new Blob(now.sizeBytes(at), holders.all(place), disputedSizes(fingerprint));
    }

    private Map<Character, Long> disputedSizes(long fingerprint) {
        Map<Long, Map<Character, Long>> all = disputedSizes;
        return all == null ? Map.of() : all.getOrDefault(fingerprint, Map.of());
    }

    private long sizeBytes(int at, char holder) {
        return disputedSizes(table.fingerprint(at)).getOrDefault(holder, table.sizeBytes(at));
    }

    /** Adds a holder. Returns true if it is new and was stored. */
    boolean add(long fingerprint, long announcedBytes, char holder) {
        long sizeBytes = Math.min(announcedBytes, SIZE_BYTES_MAX);
        long stamp = lock.writeLock();
        try {
            table = table.withRoom();
            int at = table.find(fingerprint);
            if (table.place(at) == 0) {
                table.put(at, fingerprint, sizeBytes);
                holders.begin(table, at, holder);
                return true;
            }
            return rememberSize(at, holder, sizeBytes) && holders.add(table, at, holder);
        } finally {
            lock.unlockWrite(stamp);
        }
    }

    /** Records the holder's size if it differs from the first holder's. Returns false if the limit is reached. */
    private boolean rememberSize(int at, char holder, long sizeBytes) {
        if (sizeBytes(at, holder) == sizeBytes) {
            return true;
        }
        long fingerprint = table.fingerprint(at);
        Map<Character, Long> disputed = new HashMap<>(disputedSizes(fingerprint));
        if (table.sizeBytes(at) == sizeBytes) {
            disputed.remove(holder);
        } else if (disputedSizes == null || disputedSizes.size() < DISPUTED_BLOBS_MAX || !disputed.isEmpty()) {
            disputed.put(holder, sizeBytes);
        } else {
            return false;
        }
        setDisputedSizes(fingerprint, disputed);
        return true;
    }

    /** Copies the map on write, because other threads may be reading the old one. */
    private void setDisputedSizes(long fingerprint, Map<Character, Long> disputed) {
        Map<Long, Map<Character, Long>> all = disputedSizes == null ? new HashMap<>() : new HashMap<>(disputedSizes);
        if (disputed.isEmpty()) {
            all.remove(fingerprint);
        } else {
            all.put(fingerprint, disputed);
        }
        disputedSizes = all.isEmpty() ? null : all;
    }

    /** Removes a holder and returns whether it was present. */
    boolean remove(long fingerprint, char holder) {
        long stamp = lock.writeLock();
        try {
            int at = table.find(fingerprint);
            int place = table.place(at);
            if (place == 0 || !holders.contains(place, holder)) {
                return false;
            }
            Map<Character, Long> disputed = disputedSizes(fingerprint);
            if (disputed.containsKey(holder)) {
                Map<Character, Long> others = new HashMap<>(disputed);
                others.remove(holder);
                setDisputedSizes(fingerprint, others);
            }
            holders.remove(table, at, holder);
            return true;
        } finally {
            lock.unlockWrite(stamp);
        }
    }

    /** Returns the blob's size as announced by this holder, or -1 if it does not hold the blob. Ring thread only. */
    long sizeAt(long fingerprint, char holder) {
        int at = table.find(fingerprint);
        int place = table.place(at);
        return place != 0 && holders.contains(place, holder) ? sizeBytes(at, holder) : -1;
    }

    /** Ring thread only. */
    int blobs() {
        return table.blobs();
    }

    /** Receives each (blob, holder) pair. */
    interface Visitor {
        void blob(long fingerprint, long sizeBytes, char holder);
    }

    /** Must be called on the ring thread. */
    void visit(Visitor visitor) {
        for (int at = 0; at < table.capacity(); at++) {
            int place = table.place(at);
            for (int i = 0; place != 0 && i < holders.count(place); i++) {
                char holder = holders.holder(place, i);
                visitor.blob(table.fingerprint(at), sizeBytes(at, holder), holder);
            }
        }
    }
}
