package ringpull.core.delta;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;

/**
 * A part of the new file, and the place in the base that it is compared with.
 *
 * @param baseOffset {@link #NO_BASE} if the base has nothing like it
 */
record Block(long offset, int length, long baseOffset) {
    static final int BYTES_MAX = 1 << 20;
    static final long NO_BASE = -1;

    /** Divides a file into blocks. Safetensors are matched by tensor name, and other files by offset, with the first file of the base. */
    static List<Block> match(BaseFiles base, BlobFile file) throws IOException {
        TensorPairs tensors = new TensorPairs(file);
        for (BlobFile old : base.files()) {
            tensors.offer(old);
        }
        List<TensorPairs.Pair> shared = tensors.all();
        List<Block> blocks = new ArrayList<>();
        if (shared.isEmpty()) {
            extend(blocks, Math.min(base.files().getFirst().sizeBytes(), file.sizeBytes()), 0);
        }
        for (TensorPairs.Pair tensor : shared) {
            ByteRange now = tensor.now();
            ByteRange old = tensor.old();
            if (now.offset() >= end(blocks)) { // tensors overlap only in a malformed file
                extend(blocks, now.offset() - end(blocks), NO_BASE);
                extend(blocks, Math.min(now.length(), old.length()), base.start(tensor.base()) + old.offset());
            }
        }
        extend(blocks, file.sizeBytes() - end(blocks), NO_BASE);
        return blocks;
    }

    private static long end(List<Block> blocks) {
        return blocks.isEmpty() ? 0 : blocks.getLast().offset + blocks.getLast().length;
    }

    /** Appends this many bytes. They fill up the last block if they continue it in the base too. */
    private static void extend(List<Block> blocks, long bytes, long baseOffset) {
        long offset = end(blocks);
        Block last = blocks.isEmpty() ? null : blocks.getLast();
        if (last != null && last.baseAt(last.length) == baseOffset) {
            blocks.removeLast();
            split(blocks, last.offset, last.length + bytes, last.baseOffset);
        } else {
            split(blocks, offset, bytes, baseOffset);
        }
    }

    private static void split(List<Block> blocks, long offset, long bytes, long baseOffset) {
        for (long at = 0; at < bytes; at += BYTES_MAX) {
            blocks.add(new Block(
                    offset + at,
                    (int) Math.min(BYTES_MAX, bytes - at),
                    baseOffset == NO_BASE ? NO_BASE : baseOffset + at));
        }
    }

    private long baseAt(int at) {
        return baseOffset == NO_BASE ? NO_BASE : baseOffset + at;
    }

    /** At most this many bytes of it, from this position on. */
    Block part(int at, int bytesMax) {
        return new Block(offset + at, Math.min(bytesMax, length - at), baseAt(at));
    }
}
