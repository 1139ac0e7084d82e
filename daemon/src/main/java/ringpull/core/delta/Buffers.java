package ringpull.core.delta;

import java.io.EOFException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import ringpull.core.blob.BlobFile;

/** The memory in which one thread works on one block at a time. It is freed on close. */
final class Buffers implements AutoCloseable {
    /** More than zstd makes of a block that it cannot compress. */
    static final int PACKED_BYTES_MAX = Block.BYTES_MAX + (Block.BYTES_MAX >> 6);

    private final Arena arena = Arena.ofConfined();
    final ByteBuffer block =
            arena.allocate(Block.BYTES_MAX, Long.BYTES).asByteBuffer().order(ByteOrder.nativeOrder());
    final ByteBuffer packed = arena.allocate(PACKED_BYTES_MAX).asByteBuffer();
    private final ByteBuffer other =
            arena.allocate(Block.BYTES_MAX, Long.BYTES).asByteBuffer().order(ByteOrder.nativeOrder());

    /** Replaces the buffer's content with a range of the file, ready to be read. */
    static ByteBuffer read(BlobFile file, long offset, int length, ByteBuffer into) throws IOException {
        into.clear().limit(length);
        while (into.hasRemaining()) {
            if (file.channel().read(into, offset + into.position()) < 0) {
                throw new EOFException(file.digest() + " ends at byte " + (offset + into.position()));
            }
        }
        return into.flip();
    }

    /** XORs the block, up to its limit, with the bytes at this offset of the base. Returns whether any bit is set in the result. */
    boolean xor(BlobFile base, long offset) throws IOException {
        int length = block.limit();
        boolean differs = read(base, offset, length, other).mismatch(block) >= 0;
        int at = 0;
        for (; at <= length - Long.BYTES; at += Long.BYTES) {
            block.putLong(at, block.getLong(at) ^ other.getLong(at));
        }
        for (; at < length; at++) {
            block.put(at, (byte) (block.get(at) ^ other.get(at)));
        }
        return differs;
    }

    @Override
    public void close() {
        arena.close();
    }
}
