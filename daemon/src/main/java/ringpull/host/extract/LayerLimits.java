package ringpull.host.extract;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import ringpull.core.layer.Declined;
import ringpull.host.os.Libc;

/** Limits the entries, memory and disk space of one layer, and reports its progress. */
final class LayerLimits implements AutoCloseable {
    /** The free space is checked after this many bytes. An entry counts as one block. */
    static final int STEP_BYTES = 4 << 20;

    private static final int BLOCK_BYTES = 4096;
    private static final int ENTRIES_MAX = 1_000_000;

    /** With the path of containerd's snapshot before it, a name must be shorter than PATH_MAX. */
    private static final int NAME_BYTES_MAX = 3072;

    /** For the names of all layers that are being extracted. This is enough for about half a million. */
    private static final long MEMORY_BYTES_MAX = 96 << 20;

    private static final AtomicLong MEMORY_BYTES = new AtomicLong();

    /** kubelet evicts Pods when 5 % of the inodes are left. */
    private static final int FREE_INODES_PERCENT_MIN = 10;

    private final long freeBytesMin;
    private final Runnable onProgress;
    private final BooleanSupplier isCancelled;
    private int entries;
    private long memoryBytes;
    private long uncheckedBytes = STEP_BYTES;

    LayerLimits(long freeBytesMin, Runnable onProgress, BooleanSupplier isCancelled) {
        this.isCancelled = isCancelled;
        this.freeBytesMin = freeBytesMin;
        this.onProgress = onProgress;
    }

    static void checkName(String name) throws Declined {
        if (name.length() > NAME_BYTES_MAX) {
            throw new Declined(Declined.Kind.LIMIT, "a name has more than " + NAME_BYTES_MAX + " bytes");
        }
    }

    /** Counts an entry, or a parent that has none. */
    void addEntry() throws Declined {
        if (++entries > ENTRIES_MAX) {
            throw new Declined(Declined.Kind.LIMIT, "the layer has more than " + ENTRIES_MAX + " entries");
        }
        addBytes(BLOCK_BYTES, 0);
    }

    /** Counts memory that is used until the layer ends. */
    void addMemory(int bytes) throws Declined {
        memoryBytes += bytes;
        if (MEMORY_BYTES.addAndGet(bytes) > MEMORY_BYTES_MAX) {
            // A limit is remembered for the layer, which may be the innocent base of other images.
            Declined.Kind kind = memoryBytes > MEMORY_BYTES_MAX / 2 ? Declined.Kind.LIMIT : Declined.Kind.FAILED;
            throw new Declined(kind, "the image has too many files for the extractor's memory");
        }
    }

    /** Counts bytes that are about to be written, of a file that has more to follow. */
    void addBytes(long bytes, long followingBytes) throws Declined {
        uncheckedBytes += bytes;
        if (uncheckedBytes < STEP_BYTES) {
            return;
        }
        uncheckedBytes = 0;
        if (isCancelled.getAsBoolean()) {
            throw new Declined(Declined.Kind.FAILED, "the extraction was cancelled");
        }
        long[] status = new long[16];
        Kernel.check(Libc.LIBC.statfs(Kernel.c("."), status), "read the free space of", "the staging folder");
        if (status[Libc.F_BAVAIL] * status[Libc.F_BSIZE] - bytes - followingBytes < freeBytesMin) {
            throw new Declined(Declined.Kind.NO_SPACE, "less than " + freeBytesMin + " bytes would stay free");
        }
        if (status[Libc.F_FFREE] < status[Libc.F_FILES] / 100 * FREE_INODES_PERCENT_MIN) {
            throw new Declined(
                    Declined.Kind.NO_SPACE, "less than " + FREE_INODES_PERCENT_MIN + " % of the inodes are free");
        }
        onProgress.run();
    }

    @Override
    public void close() {
        MEMORY_BYTES.addAndGet(-memoryBytes);
    }
}
