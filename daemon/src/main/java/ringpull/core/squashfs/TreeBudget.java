package ringpull.core.squashfs;

import java.util.concurrent.atomic.AtomicLong;
import ringpull.core.layer.Declined;

/** Limits the heap that the trees of one image and their tables take together. Thread-safe. */
public final class TreeBudget {
    /** Half of a command's heap. It is enough for about 800,000 entries with names of usual length. */
    private static final long BYTES_MAX = 128 << 20;

    private static final int ENTRY_BYTES = 120;
    private static final int FOLDER_BYTES = 48;

    private final AtomicLong usedBytes = new AtomicLong();

    void add(byte[] name, Node node) throws Declined {
        long ownBytes = switch (node) {
            case Node.Folder _ -> FOLDER_BYTES;
            case Node.Link link -> link.target.length;
            case Node.File _, Node.Pipe _, Node.Whiteout _ -> 0;
        };
        // The directory table has a second copy of the name.
        if (usedBytes.addAndGet(ENTRY_BYTES + 2L * name.length + ownBytes) > BYTES_MAX) {
            throw new Declined(
                    Declined.Kind.LIMIT,
                    "the layers have too many entries (about 800,000 fit, or fewer with long names)");
        }
    }
}
