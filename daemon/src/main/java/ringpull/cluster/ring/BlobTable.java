package ringpull.cluster.ring;

/**
 * An open-addressing hash table keyed by blob fingerprint, at about 20 bytes per entry. Stores each blob's size and its
 * "place": the offset of its holder list in {@link HolderLists}.
 */
final class BlobTable {
    private static final int LOAD_PERCENT = 85;
    private static final char[] NONE = {};

    private final long[] fingerprints;

    /** Blob sizes in bytes, split into the lower 32 and upper 16 bits. The upper array is allocated on demand. */
    private final int[] lowerSizes;

    private char[] upperSizes;

    /** Offsets of the holder lists. Zero marks an empty entry. */
    private final int[] places;

    private int blobs;

    BlobTable(int capacity) {
        this(capacity, false);
    }

    private BlobTable(int capacity, boolean hasUpperSizes) {
        fingerprints = new long[capacity];
        lowerSizes = new int[capacity];
        upperSizes = hasUpperSizes ? new char[capacity] : NONE;
        places = new int[capacity];
    }

    private boolean hasUpperSizes() {
        return upperSizes.length > 0;
    }

    int blobs() {
        return blobs;
    }

    /** Exclusive upper bound of entry indexes. */
    int capacity() {
        return places.length;
    }

    /** Returns the index of the blob's entry, or of the empty entry where it would be inserted. */
    int find(long fingerprint) {
        int at = (int) Long.remainderUnsigned(fingerprint, fingerprints.length);
        while (places[at] != 0 && fingerprints[at] != fingerprint) {
            at = at + 1 == fingerprints.length ? 0 : at + 1;
        }
        return at;
    }

    long fingerprint(int at) {
        return fingerprints[at];
    }

    long sizeBytes(int at) {
        long upper = hasUpperSizes() ? upperSizes[at] : 0;
        return upper << Integer.SIZE | Integer.toUnsignedLong(lowerSizes[at]);
    }

    /** Returns the offset of the entry's holder list, or zero if the entry is empty. */
    int place(int at) {
        return places[at];
    }

    /** Sets the offset of the entry's holder list. */
    void move(int at, int place) {
        places[at] = place;
    }

    /**
     * Stores a blob at the index returned by {@link #find}. The entry counts as empty until {@link #move} is called.
     */
    void put(int at, long fingerprint, long sizeBytes) {
        blobs++;
        fingerprints[at] = fingerprint;
        lowerSizes[at] = (int) sizeBytes;
        char upper = (char) (sizeBytes >>> Integer.SIZE);
        if (upper != 0 && !hasUpperSizes()) {
            upperSizes = new char[fingerprints.length];
        }
        if (hasUpperSizes()) {
            upperSizes[at] = upper;
        }
    }

    /** Returns this table if it has space for one more blob, otherwise a larger copy. */
    BlobTable withRoom() {
        if ((blobs + 1) * 100 <= capacity() * LOAD_PERCENT) {
            return this;
        }
        BlobTable larger = new BlobTable(Math.max(8, capacity() + capacity() / 8 + 1), hasUpperSizes());
        for (int i = 0; i < places.length; i++) {
            if (places[i] != 0) {
                larger.copy(this, i, larger.find(fingerprints[i]));
            }
        }
        larger.blobs = blobs;
        return larger;
    }

    private void copy(BlobTable from, int index, int to) {
        fingerprints[to] = from.fingerprints[index];
        lowerSizes[to] = from.lowerSizes[index];
        if (from.hasUpperSizes()) {
            upperSizes[to] = from.upperSizes[index];
        }
        places[to] = from.places[index];
    }

    /** Removes an entry and shifts later entries back to close the gap. */
    void remove(int at) {
        blobs--;
        int length = places.length;
        int gap = at;
        places[gap] = 0;
        for (int i = (gap + 1) % length; places[i] != 0; i = (i + 1) % length) {
            int wanted = (int) Long.remainderUnsigned(fingerprints[i], length);
            boolean isBeforeGap = gap <= i ? wanted <= gap || wanted > i : wanted <= gap && wanted > i;
            if (isBeforeGap) {
                copy(this, i, gap);
                places[i] = 0;
                gap = i;
            }
        }
    }
}
