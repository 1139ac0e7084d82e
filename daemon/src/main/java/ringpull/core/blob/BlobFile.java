package ringpull.core.blob;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.security.MessageDigest;

/**
 * An open file that contains a blob. The receiver must close it. Unlinking the file does not affect readers.
 *
 * @param digest the blob's digest
 * @param sizeBytes the size of the whole blob
 * @param channel open for reading; use positional reads only, never the channel's own position
 */
public record BlobFile(Digest digest, long sizeBytes, FileChannel channel) implements AutoCloseable {
    private static final int STEP_BYTES = 64 << 10;

    /**
     * Reads a small blob into memory, without verifying it.
     *
     * @throws EOFException if the file ends early
     */
    public byte[] read() throws IOException {
        return read(new ByteRange(0, sizeBytes));
    }

    /**
     * Reads a range, which must fit into memory, without verifying it.
     *
     * @throws EOFException if the file ends early
     */
    public byte[] read(ByteRange range) throws IOException {
        return fill(ByteBuffer.allocate((int) range.length()), range.offset()).array();
    }

    /**
     * Fills an empty buffer up to its limit, and returns it flipped.
     *
     * @throws EOFException if the file ends early
     */
    public ByteBuffer fill(ByteBuffer bytes, long offset) throws IOException {
        while (bytes.hasRemaining()) {
            if (readAt(bytes, offset + bytes.position()) < 0) {
                throw new EOFException("the file of " + digest + " ends at byte " + (offset + bytes.position()));
            }
        }
        return bytes.flip();
    }

    private int readAt(ByteBuffer bytes, long offset) throws IOException {
        try {
            return channel.read(bytes, offset);
        } catch (ClosedChannelException e) {
            throw e;
        } catch (IOException e) {
            throw new Unreadable(new ByteRange(offset, bytes.remaining()), e);
        }
    }

    /** The disk has failed a read, which says nothing about the stored bytes. */
    public static final class Unreadable extends IOException {
        private final transient ByteRange bytes;

        public Unreadable(ByteRange bytes, IOException cause) {
            super(cause.getMessage(), cause);
            this.bytes = bytes;
        }

        /** The range that was to be read. */
        public ByteRange bytes() {
            return bytes;
        }
    }

    /** The SHA-256 of a range. */
    public Digest hash(ByteRange range) throws IOException {
        MessageDigest hasher = Digest.hasher();
        for (long at = range.offset(); at < range.end(); at += STEP_BYTES) {
            hasher.update(read(range.from(at).upTo(at + STEP_BYTES)));
        }
        return Digest.ofBytes(hasher.digest());
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
