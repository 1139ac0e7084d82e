package ringpull.host.os;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.function.BooleanSupplier;

/**
 * Reads files into the page cache. The bytes are sent to {@code /dev/null}, which copies nothing. Unlike {@code posix_fadvise}, that
 * waits for the disk, and so leaves no long queue in front of other readers.
 */
public final class ReadAhead {
    /** One reader cannot keep a fast disk or an array busy. */
    public static final int FILES_AT_ONCE = 4;

    private static final long STEP_BYTES = 16 << 20;

    private ReadAhead() {}

    /**
     * Blocks in native calls, so do not use it on a virtual thread. Cached ranges are skipped, because kubelet counts pages that were
     * read twice as used memory.
     *
     * @param isWanted is asked before each step
     */
    public static void read(Path path, BooleanSupplier isWanted) throws IOException {
        try (FileChannel file = FileChannel.open(path);
                FileChannel nowhere = FileChannel.open(Path.of("/dev/null"), StandardOpenOption.WRITE)) {
            long sizeBytes = file.size();
            long offset = 0;
            while (offset < sizeBytes && isWanted.getAsBoolean()) {
                long length = Math.min(STEP_BYTES, sizeBytes - offset);
                long read = isCached(file, offset, length) ? length : file.transferTo(offset, length, nowhere);
                offset = read > 0 ? offset + read : sizeBytes;
            }
        }
    }

    /** Whether a part of the file is cached, judged by one page of each step. Reads nothing. */
    public static boolean seemsCached(Path path) throws IOException {
        try (FileChannel file = FileChannel.open(path)) {
            for (long offset = file.size() - 1; offset >= 0; offset -= STEP_BYTES) {
                if (isCached(file, offset, 1)) {
                    return true;
                }
            }
            return false;
        }
    }

    private static boolean isCached(FileChannel file, long offset, long length) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            return file.map(FileChannel.MapMode.READ_ONLY, offset, length, arena)
                    .isLoaded();
        }
    }
}
