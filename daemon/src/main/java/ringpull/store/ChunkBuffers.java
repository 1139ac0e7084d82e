package ringpull.store;

import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chunk;

/**
 * The store's buffers for direct I/O, of one chunk each. They are allocated on demand, and do not count against the JVM's limit
 * for direct memory, so they take nothing from the network buffers. Thread-safe.
 */
final class ChunkBuffers {
    /** A stream needs one buffer at a time. */
    static final int BUFFERS_MAX = 32;

    private static final int ALIGNMENT_BYTES = 4096;

    private final Deque<Buffer> unused = new ArrayDeque<>();
    private int allocated;

    /** @param arena frees the memory at once, whereas an idle daemon may not collect garbage for hours */
    record Buffer(Arena arena, ByteBuffer bytes) {}

    /** Returns an empty buffer, or null if all are in use. */
    @SuppressWarnings("MustBeClosedChecker") // trim closes it
    synchronized @Nullable Buffer take() {
        Buffer buffer = unused.pollLast();
        if (buffer == null && allocated < BUFFERS_MAX) {
            Arena arena = Arena.ofShared();
            buffer = new Buffer(
                    arena, arena.allocate(Chunk.SIZE_BYTES, ALIGNMENT_BYTES).asByteBuffer());
            allocated++;
        }
        return buffer;
    }

    synchronized void give(Buffer buffer) {
        buffer.bytes().clear();
        unused.addLast(buffer);
    }

    /** Frees the memory of the buffers that are not in use. */
    synchronized void trim() {
        allocated -= unused.size();
        unused.forEach(buffer -> buffer.arena().close());
        unused.clear();
    }

    synchronized int allocated() {
        return allocated;
    }
}
