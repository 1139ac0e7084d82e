package ringpull.core.blob;

/**
 * A contiguous range of bytes in a blob.
 *
 * @param offset first byte, from 0
 * @param length number of bytes, 0 or more
 */
public record ByteRange(long offset, long length) {
    public ByteRange {
        if (offset < 0 || length < 0 || offset > Long.MAX_VALUE - length) {
            throw new IllegalArgumentException("no such range: offset " + offset + ", length " + length);
        }
    }

    /** The end offset, exclusive. */
    public long end() {
        return offset + length;
    }

    /** The rest of this range, from an offset in the blob on. */
    public ByteRange from(long start) {
        return new ByteRange(start, end() - start);
    }

    /** The beginning of this range, up to an offset in the blob at most. */
    public ByteRange upTo(long limit) {
        return new ByteRange(offset, Math.min(end(), limit) - offset);
    }
}
