package ringpull.store;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;

/**
 * A hash table from digests to rows of a few numbers. A row takes about 80 bytes and is no object, so millions of them do not lengthen
 * a garbage collection. Rows keep their numbers, and those of removed rows are reused. Not thread-safe.
 */
final class BlobRows {
    static final int NONE = -1;

    private static final int DIGEST_WORDS = Digest.SIZE_BYTES / Long.BYTES;
    private static final int PAGE_ROWS = 256;

    private final int rowWords;
    private final List<Page> pages = new ArrayList<>();
    private int[] buckets = {NONE};
    private int end;
    private int firstFree = NONE;

    private static final class Page {
        final long[] words;

        /** The next row of the same bucket, or the next free row. */
        final int[] next = new int[PAGE_ROWS];

        /** Only for private blobs, whose 32 bytes do not include the digest of their content. */
        final @Nullable Digest[] names = new Digest[PAGE_ROWS];

        Page(int rowWords) {
            words = new long[PAGE_ROWS * rowWords];
        }
    }

    BlobRows(int columns) {
        rowWords = DIGEST_WORDS + columns;
    }

    /** All rows have lower numbers. The columns of a free row are 0. */
    int end() {
        return end;
    }

    int find(Digest digest) {
        int row = buckets[bucket(digest.word(0))];
        while (row != NONE && !matches(row, digest)) {
            row = next(row);
        }
        return row;
    }

    private boolean matches(int row, Digest digest) {
        for (int i = 0; i < DIGEST_WORDS; i++) {
            if (word(row, i) != digest.word(i)) {
                return false;
            }
        }
        return true;
    }

    /** Returns the digest's row, and creates it if necessary. */
    int put(Digest digest) {
        int row = find(digest);
        if (row == NONE) {
            row = allocate();
            for (int i = 0; i < DIGEST_WORDS; i++) {
                page(row).words[offset(row) + i] = digest.word(i);
            }
            link(row);
        }
        if (digest.isPrivate() && digest.hasContent()) {
            page(row).names[row % PAGE_ROWS] = digest;
        }
        return row;
    }

    private int allocate() {
        if (firstFree != NONE) {
            int row = firstFree;
            firstFree = next(row);
            return row;
        }
        if (2 * end >= buckets.length) {
            buckets = new int[2 * buckets.length];
            Arrays.fill(buckets, NONE);
            for (int row = 0; row < end; row++) {
                link(row);
            }
        }
        if (end % PAGE_ROWS == 0) {
            pages.add(new Page(rowWords));
        }
        return end++;
    }

    private void link(int row) {
        int bucket = bucket(word(row, 0));
        setNext(row, buckets[bucket]);
        buckets[bucket] = row;
    }

    void remove(int row) {
        int bucket = bucket(word(row, 0));
        int previous = buckets[bucket];
        if (previous == row) {
            buckets[bucket] = next(row);
        } else {
            while (next(previous) != row) {
                previous = next(previous);
            }
            setNext(previous, next(row));
        }
        Arrays.fill(page(row).words, offset(row), offset(row) + rowWords, 0);
        page(row).names[row % PAGE_ROWS] = null;
        setNext(row, firstFree);
        firstFree = row;
    }

    Digest digest(int row) {
        Digest digest = Digest.ofWords(page(row).words, offset(row));
        Digest name = digest.isPrivate() ? page(row).names[row % PAGE_ROWS] : null;
        return name == null ? digest : name;
    }

    long get(int row, int column) {
        return word(row, DIGEST_WORDS + column);
    }

    void set(int row, int column, long value) {
        page(row).words[offset(row) + DIGEST_WORDS + column] = value;
    }

    private long word(int row, int index) {
        return page(row).words[offset(row) + index];
    }

    private int next(int row) {
        return page(row).next[row % PAGE_ROWS];
    }

    private void setNext(int row, int next) {
        page(row).next[row % PAGE_ROWS] = next;
    }

    private int bucket(long word) {
        return Long.hashCode(word) & (buckets.length - 1);
    }

    private Page page(int row) {
        return pages.get(row / PAGE_ROWS);
    }

    private int offset(int row) {
        return row % PAGE_ROWS * rowWords;
    }
}
