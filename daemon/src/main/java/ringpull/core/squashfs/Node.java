package ringpull.core.squashfs;

import java.util.Arrays;
import java.util.SortedMap;
import java.util.TreeMap;

/** An inode. The names of a hard link share one. There may be a million, so they are small. */
abstract sealed class Node {
    int mode;

    /** Unsigned seconds since 1970. */
    int modified;

    // Set when the tables are written.
    int links;
    int number;
    long reference;

    static final class Folder extends Node {
        /** In the order that squashfs needs. */
        final SortedMap<byte[], Node> children = new TreeMap<>(Arrays::compareUnsigned);

        /** Whether it hides the children that lower layers have. */
        boolean isOpaque;
    }

    static final class File extends Node {
        final long start;
        final long sizeBytes;

        File(long start, long sizeBytes) {
            this.start = start;
            this.sizeBytes = sizeBytes;
        }
    }

    static final class Link extends Node {
        final byte[] target;

        Link(byte[] target) {
            this.target = target;
        }
    }

    static final class Pipe extends Node {}

    /** Hides a name of lower layers. */
    static final class Whiteout extends Node {}
}
