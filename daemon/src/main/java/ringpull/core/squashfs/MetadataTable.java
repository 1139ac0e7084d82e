package ringpull.core.squashfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** A squashfs table: uncompressed blocks of 8 KiB, each after its length. A record may span blocks. */
final class MetadataTable {
    private static final int BLOCK_BYTES = 8192;
    private static final int STORED_BLOCK_BYTES = Short.BYTES + BLOCK_BYTES;
    private static final int UNCOMPRESSED = 0x8000;

    private final Blocks blocks;
    private ByteBuffer block = newBlock();
    private long sizeBytes;

    /** Receives each block, and may keep it. */
    interface Blocks {
        void add(ByteBuffer block) throws IOException;
    }

    MetadataTable(Blocks blocks) {
        this.blocks = blocks;
    }

    static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static ByteBuffer newBlock() {
        return buffer(STORED_BLOCK_BYTES).position(Short.BYTES);
    }

    /** The bytes of all records so far. */
    long sizeBytes() {
        return sizeBytes;
    }

    /** The position of the next record's block in the table. */
    int blockStart() {
        return Math.toIntExact(sizeBytes / BLOCK_BYTES * STORED_BLOCK_BYTES);
    }

    /** The position of the next record in its block. */
    short offset() {
        return (short) (sizeBytes % BLOCK_BYTES);
    }

    /** Adds the bytes before the buffer's position. */
    void add(ByteBuffer record) throws IOException {
        record.flip();
        while (record.hasRemaining()) {
            int count = Math.min(record.remaining(), block.remaining());
            block.put(record.slice(record.position(), count));
            record.position(record.position() + count);
            sizeBytes += count;
            if (!block.hasRemaining()) {
                endBlock();
            }
        }
    }

    /** Passes on the incomplete last block. */
    void finish() throws IOException {
        if (block.position() > Short.BYTES) {
            endBlock();
        }
    }

    private void endBlock() throws IOException {
        block.putShort(0, (short) (UNCOMPRESSED | (block.position() - Short.BYTES)));
        blocks.add(block.flip());
        block = newBlock();
    }
}
