package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;

/**
 * Collects the pieces of a chunk in a buffer, and writes the chunk with direct I/O when its last byte arrives. All other writes
 * go through the page cache. Pieces may arrive in any order and overlap, with the same result as in the file. Thread-safe.
 *
 * <p>Both kinds of writes can be mixed in one file. The kernel drops the cached pages of a range that is written directly, and
 * ext4, XFS and Btrfs let no buffered write dirty them meanwhile.
 */
final class DirectWrites {
    /** A smaller blob takes little page cache, and does not repay the allocation of the buffers. */
    static final long BLOB_BYTES_MIN = 16L * Chunk.SIZE_BYTES;

    private final SharedFile file;
    private final long sizeBytes;
    private final ChunkSet present;
    private final ChunkBuffers buffers;

    /** By chunk. An abandoned chunk keeps its buffer until it is written again, or the file is closed. */
    private final NavigableMap<Integer, Pending> pending = new TreeMap<>();

    private boolean closed;

    DirectWrites(SharedFile file, long sizeBytes, ChunkSet present, ChunkBuffers buffers) {
        this.file = file;
        this.sizeBytes = sizeBytes;
        this.present = present;
        this.buffers = buffers;
    }

    /**
     * Writes a piece that lies inside one chunk.
     *
     * @param direct whether to use direct I/O if the piece begins its chunk
     */
    void write(long offset, ByteBuffer piece, boolean direct) throws IOException {
        Pending chunk = pending(offset, direct);
        if (chunk == null || !chunk.add((int) (offset % Chunk.SIZE_BYTES), piece)) {
            file.write(offset, piece);
        }
    }

    private synchronized @Nullable Pending pending(long offset, boolean direct) {
        int index = (int) (offset / Chunk.SIZE_BYTES);
        Pending chunk = pending.get(index);
        boolean beginsFullChunk = offset % Chunk.SIZE_BYTES == 0 && sizeBytes - offset >= Chunk.SIZE_BYTES;
        if (chunk == null && direct && beginsFullChunk && sizeBytes >= BLOB_BYTES_MIN && !closed) {
            ChunkBuffers.Buffer buffer = file.mayWriteDirectly() ? buffers.take() : null;
            if (buffer != null) {
                chunk = new Pending(index, buffer);
                pending.put(index, chunk);
            }
        }
        return chunk;
    }

    /** Writes what is still buffered of the chunks that begin in this range. */
    void flush(ByteRange range) throws IOException {
        for (Pending chunk : between(Chunk.count(range.offset()), Chunk.count(range.end()))) {
            chunk.flush();
        }
    }

    private synchronized List<Pending> between(int first, int end) {
        return List.copyOf(pending.subMap(first, end).values());
    }

    /** Drops what is still buffered, which belongs to no present chunk. Waits for running writes, which use their buffers. */
    void close() {
        synchronized (this) {
            closed = true;
        }
        between(0, Integer.MAX_VALUE).forEach(Pending::release);
        buffers.trim();
    }

    /** The first bytes of a chunk, up to the buffer's position. Its lock is taken before that of the outer class. */
    private final class Pending {
        private final int index;
        private ChunkBuffers.@Nullable Buffer buffer;

        Pending(int index, ChunkBuffers.Buffer buffer) {
            this.index = index;
            this.buffer = buffer;
        }

        /** Returns false if the caller must write the piece, because it would leave a gap or the buffer is gone. */
        synchronized boolean add(int at, ByteBuffer piece) throws IOException {
            if (buffer == null || at > buffer.bytes().position()) {
                flush();
                return false;
            }
            ByteBuffer bytes = buffer.bytes();
            int filled = Math.max(bytes.position(), at + piece.remaining());
            bytes.position(at).put(piece).position(filled);
            if (!bytes.hasRemaining()) {
                flush();
            }
            return true;
        }

        /** Keeps the buffer if the write fails, because its earlier pieces were reported as written. */
        synchronized void flush() throws IOException {
            if (buffer != null && !present.has(index)) {
                ByteBuffer filled = buffer.bytes().duplicate().flip();
                long offset = (long) index * Chunk.SIZE_BYTES;
                if (filled.remaining() == Chunk.SIZE_BYTES) {
                    file.writeDirectly(offset, filled);
                } else {
                    file.write(offset, filled);
                }
            }
            release();
        }

        synchronized void release() {
            if (buffer != null) {
                buffers.give(buffer);
                buffer = null;
                synchronized (DirectWrites.this) {
                    pending.remove(index);
                }
            }
        }
    }
}
