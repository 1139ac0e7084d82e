package ringpull.fetch.range;

import ringpull.core.blob.ByteRange;

/** The part of a blob that a client requests when it does not need the whole blob. */
public sealed interface BlobPart {
    /** Only the blob's size. */
    record Size() implements BlobPart {}

    /** A byte range; both offsets are inclusive. */
    record Bytes(long first, long last) implements BlobPart {}

    /** The last {@code count} bytes. */
    record End(long count) implements BlobPart {}

    /** The length of the part, assuming that the blob is large enough. */
    default long mostBytes() {
        return in(Long.MAX_VALUE).length();
    }

    /** Resolves the part against a blob of this size. The range is empty if the part starts past the end. */
    default ByteRange in(long sizeBytes) {
        return switch (this) {
            case Size _ -> new ByteRange(0, 0);
            case Bytes(long first, long last) -> {
                long from = Math.min(first, sizeBytes);
                yield new ByteRange(from, Math.max(from, Math.min(last, sizeBytes - 1) + 1) - from);
            }
            case End(long count) -> {
                long length = Math.min(count, sizeBytes);
                yield new ByteRange(sizeBytes - length, length);
            }
        };
    }
}
