package ringpull.core.blob;

/** Chunk arithmetic. A chunk is 1 MiB of a blob, aligned to 1 MiB; the last chunk may be shorter. */
public final class Chunk {
    /** The size of every chunk but the last. Chunks are the unit of transfer, verification and bookkeeping. */
    public static final int SIZE_BYTES = 1 << 20;

    /** The maximum blob size: 4 TiB, so that a chunk index fits in an int. */
    public static final long BLOB_BYTES_MAX = 4L << 40;

    private Chunk() {}

    /** The number of chunks in a blob of this size; 0 for an empty blob. */
    public static int count(long blobBytes) {
        return (int) ((blobBytes + SIZE_BYTES - 1) / SIZE_BYTES);
    }

    /** The byte range of the chunk with this index in a blob of this size. */
    public static ByteRange range(int index, long blobBytes) {
        long offset = (long) index * SIZE_BYTES;
        return new ByteRange(offset, Math.min(SIZE_BYTES, blobBytes - offset));
    }

    /** The offset of the last chunk. Only the bytes before it may be sent to clients while verification is pending. */
    public static long lastOffset(long blobBytes) {
        return blobBytes == 0 ? 0 : (blobBytes - 1) / SIZE_BYTES * SIZE_BYTES;
    }
}
