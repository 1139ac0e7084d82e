package ringpull.core.blob;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import ringpull.core.hash.Sha256;

/**
 * The end of a private blob in format 1, which Ringpull 0.1.0 wrote: the original bytes, their SHA-256 padding, and a key of their
 * registry. The digest of all that was the blob's name, so such a file verifies like a public blob. It must never be served as one.
 */
public final class PrivateTail {
    private static final int KEY_BYTES = PrivateNames.KEY_BYTES;

    /** The byte 0x80, up to 63 zeros, and the length. */
    private static final int PADDING_BYTES_MAX = Sha256.BLOCK_BYTES + Long.BYTES;

    private final long contentBytes;
    private final byte[] key;

    private PrivateTail(long contentBytes, byte[] key) {
        this.contentBytes = contentBytes;
        this.key = key;
    }

    /** Whether a blob of this size can end in a tail. One size in 64 can, but far more model files, which are aligned. */
    public static boolean isPossible(long sizeBytes) {
        return sizeBytes > Sha256.BLOCK_BYTES && sizeBytes % Sha256.BLOCK_BYTES == KEY_BYTES;
    }

    /** Reads the end of the file; empty if it is not a tail. */
    public static Optional<PrivateTail> of(BlobFile file) throws IOException {
        if (!isPossible(file.sizeBytes())) {
            return Optional.empty();
        }
        int length = (int) Math.min(file.sizeBytes(), PADDING_BYTES_MAX + KEY_BYTES);
        long offset = file.sizeBytes() - length;
        byte[] end = file.read(new ByteRange(offset, length));
        int keyAt = length - KEY_BYTES;
        int lengthAt = keyAt - Long.BYTES;
        long contentBits = ByteBuffer.wrap(end).getLong(lengthAt);
        long paddingAt = contentBits / Byte.SIZE - offset;
        if (contentBits % Byte.SIZE != 0 || paddingAt < 0 || paddingAt >= lengthAt) {
            return Optional.empty();
        }
        byte[] padding = new byte[lengthAt - (int) paddingAt];
        padding[0] = (byte) 0x80;
        return Arrays.equals(end, (int) paddingAt, lengthAt, padding, 0, padding.length)
                ? Optional.of(new PrivateTail(contentBits / Byte.SIZE, Arrays.copyOfRange(end, keyAt, length)))
                : Optional.empty();
    }

    /** The size of the original bytes. */
    public long contentBytes() {
        return contentBytes;
    }

    public byte[] key() {
        return key.clone();
    }
}
