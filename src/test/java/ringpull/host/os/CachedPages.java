package ringpull.host.os;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.stream.LongStream;

/** Shows and changes how much of a file is in the page cache. */
public final class CachedPages {
    private static final int PAGE_BYTES = 4096;

    private CachedPages() {}

    /** Asks the kernel (mincore), which reads nothing for it. */
    public static long bytes(FileChannel file) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment mapped = file.map(FileChannel.MapMode.READ_ONLY, 0, file.size(), arena);
            return PAGE_BYTES
                    * LongStream.range(0, file.size() / PAGE_BYTES)
                            .filter(page -> mapped.asSlice(page * PAGE_BYTES, 1).isLoaded())
                            .count();
        }
    }

    public static long bytes(Path path) throws IOException {
        try (FileChannel file = FileChannel.open(path)) {
            return bytes(file);
        }
    }

    public static void drop(Path path) throws IOException {
        try (Descriptor file = Descriptor.open(path)) {
            file.sync();
            file.dropCache();
        }
    }
}
