package ringpull.core.delta;

import java.io.EOFException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import ringpull.core.blob.BlobFile;

/** The memory in which one thread works on one block at a time. It is freed on close. */
final class BlockBuffers implements AutoCloseable {
    /** More than zstd makes of a block that it cannot compress. */
    static final int PACKED_BYTES_MAX = Block.BYTES_MAX + (Block.BYTES_MAX >> 6);

    private static final int STEP_LONGS = 1 << 10;

    private final long[] left = new long[STEP_LONGS];
    private final long[] right = new long[STEP_LONGS];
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
    boolean xor(BaseFiles base, long offset) throws IOException {
        int length = block.limit();
        LongBuffer ours = block.asLongBuffer();
        LongBuffer theirs = base.read(offset, length, other).asLongBuffer();
        long bits = 0;
        for (int at = 0; at < ours.limit(); at += STEP_LONGS) {
            int count = Math.min(STEP_LONGS, ours.limit() - at);
            ours.get(at, left, 0, count);
            theirs.get(at, right, 0, count);
            bits |= xor(left, right, count);
            ours.put(at, left, 0, count);
        }
        for (int at = length - length % Long.BYTES; at < length; at++) {
            block.put(at, (byte) (block.get(at) ^ other.get(at)));
            bits |= block.get(at);
        }
        return bits != 0;
    }

    /** Works on arrays, because the daemon runs without the C2 compiler, and single accesses to a buffer are slow then. */
    private static long xor(long[] into, long[] with, int count) {
        long bits = 0;
        for (int i = 0; i < count; i++) {
            long result = into[i] ^ with[i];
            into[i] = result;
            bits |= result;
        }
        return bits;
    }

    @Override
    public void close() {
        arena.close();
    }
}
