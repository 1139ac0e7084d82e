package ringpull.core.delta;

import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import ringpull.core.blob.BlobFile;

/**
 * Writes and applies deltas. Both are long computations, for a platform thread.
 *
 * <pre>
 * delta: "RPDELTA1", the size of the base (8 bytes), and blocks that make up the file in order
 * block: offset in the base, or -1 (8 bytes); length, at most 1 MiB (4 bytes); packed length (4 bytes); packed bytes
 * </pre>
 *
 * Numbers are big-endian. The packed bytes are a zstd frame of the block XOR the base, or of the block itself if the offset is -1. A
 * block without packed bytes equals the base. A base of several files is their concatenation, and no block spans two of them.
 */
public final class XorDelta {
    private static final long MAGIC = 0x5250_4445_4c54_4131L;
    private static final int HEADER_BYTES = 16;
    private static final int LEVEL = 1;
    private static final int SAMPLES = 64;
    private static final int SAMPLE_BYTES = 16 << 10;

    /** Above a half, because a sample is not exact. */
    private static final double SAMPLE_SHARE_MAX = 0.6;

    private XorDelta() {}

    /** Receives bytes in order, and consumes the buffer. */
    public interface Output {
        void write(ByteBuffer bytes) throws IOException;
    }

    /**
     * Writes the delta from a base to a file, unless it has more than half of the file's size. A sample decides whether to try.
     *
     * @return the delta's size; empty if it is too large, and what was written is then useless
     */
    public static OptionalLong write(BaseFiles base, BlobFile file, Output out) throws IOException {
        List<Block> blocks = Block.match(base, file);
        try (BlockBuffers buffers = new BlockBuffers();
                ZstdCompressCtx zstd = new ZstdCompressCtx().setLevel(LEVEL)) {
            long sampledBytes = 0;
            long packedBytes = 0;
            for (Block sample : samples(blocks, file.sizeBytes())) {
                sampledBytes += sample.length();
                packedBytes += pack(sample, base, file, buffers, zstd).remaining();
            }
            if (packedBytes >= SAMPLE_SHARE_MAX * sampledBytes) {
                return OptionalLong.empty();
            }
            ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
            out.write(header.putLong(MAGIC).putLong(base.sizeBytes()).flip());
            long sizeBytes = HEADER_BYTES;
            for (Block block : blocks) {
                ByteBuffer packed = pack(block, base, file, buffers, zstd);
                sizeBytes += HEADER_BYTES + packed.remaining();
                if (sizeBytes > file.sizeBytes() / 2) {
                    return OptionalLong.empty();
                }
                out.write(header.clear()
                        .putLong(block.baseOffset())
                        .putInt(block.length())
                        .putInt(packed.remaining())
                        .flip());
                out.write(packed);
            }
            return OptionalLong.of(sizeBytes);
        }
    }

    /** Small parts at equal distances. */
    private static List<Block> samples(List<Block> blocks, long sizeBytes) {
        List<Block> samples = new ArrayList<>();
        long distance = Math.max(SAMPLE_BYTES, sizeBytes / SAMPLES);
        long next = Math.min(distance, sizeBytes) / 2;
        for (Block block : blocks) {
            for (; next < block.offset() + block.length(); next += distance) {
                samples.add(block.part((int) (next - block.offset()), SAMPLE_BYTES));
            }
        }
        return samples;
    }

    private static ByteBuffer pack(
            Block block, BaseFiles base, BlobFile file, BlockBuffers buffers, ZstdCompressCtx zstd) throws IOException {
        BlockBuffers.read(file, block.offset(), block.length(), buffers.block);
        buffers.packed.clear();
        if (block.baseOffset() == Block.NO_BASE || buffers.xor(base, block.baseOffset())) {
            zstd.compress(buffers.packed, buffers.block);
        }
        return buffers.packed.flip();
    }

    /**
     * Rebuilds a file. The delta is not trusted: whatever it contains, at most {@code sizeBytes} are written, only the base is read,
     * and the memory use is fixed. The caller must verify the result.
     *
     * @throws IOException if the delta is malformed, or was made for a base of another size
     */
    public static void apply(BaseFiles base, BlobFile delta, long sizeBytes, Output out) throws IOException {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
        check(BlockBuffers.read(delta, 0, HEADER_BYTES, header).getLong() == MAGIC, "it has an unknown format");
        check(header.getLong() == base.sizeBytes(), "it is for another base");
        long at = HEADER_BYTES;
        try (BlockBuffers buffers = new BlockBuffers();
                ZstdDecompressCtx zstd = new ZstdDecompressCtx()) {
            for (long leftBytes = sizeBytes; leftBytes > 0; ) {
                long baseOffset =
                        BlockBuffers.read(delta, at, HEADER_BYTES, header).getLong();
                int length = header.getInt();
                int packedBytes = header.getInt();
                check(length > 0 && length <= Math.min(Block.BYTES_MAX, leftBytes), "a block has an invalid length");
                check(
                        packedBytes >= 0 && packedBytes <= BlockBuffers.PACKED_BYTES_MAX,
                        "a block has an invalid packed length");
                boolean hasBase = baseOffset != Block.NO_BASE;
                check(
                        hasBase ? baseOffset >= 0 && baseOffset <= base.sizeBytes() - length : packedBytes > 0,
                        "a block is outside the base");
                if (packedBytes == 0) {
                    base.read(baseOffset, length, buffers.block);
                } else {
                    BlockBuffers.read(delta, at + HEADER_BYTES, packedBytes, buffers.packed);
                    check(
                            zstd.decompress(buffers.block.clear().limit(length), buffers.packed) == length,
                            "a block is too short");
                    buffers.block.flip();
                    if (hasBase) {
                        buffers.xor(base, baseOffset);
                    }
                }
                out.write(buffers.block);
                at += HEADER_BYTES + packedBytes;
                leftBytes -= length;
            }
        } catch (ZstdException e) {
            throw new IOException("the delta is invalid: " + e.getMessage(), e);
        }
        check(at == delta.sizeBytes(), "it continues after the end of the file");
    }

    private static void check(boolean holds, String otherwise) throws IOException {
        if (!holds) {
            throw new IOException("the delta is invalid: " + otherwise);
        }
    }
}
