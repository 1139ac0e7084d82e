package ringpull.volume.disk;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Verification;
import ringpull.core.manifest.ContentPart;

/** Hashes a stream as it is read, and verifies its digest at the end. */
public final class VerifiedInput extends InputStream {
    private static final int STEP_BYTES = 1 << 16;

    private final InputStream in;
    private final Verification verification;
    private boolean ended;

    /** @param expected may be {@link ContentPart#UNKNOWN_DIGEST} */
    public VerifiedInput(InputStream in, Digest expected) {
        this.in = in;
        this.verification = verification(expected);
    }

    /** @param expected may be {@link ContentPart#UNKNOWN_DIGEST} */
    public static Verification verification(Digest expected) {
        return expected.equals(ContentPart.UNKNOWN_DIGEST) ? Verification.unnamed() : new Verification(expected);
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        int read = in.read(bytes, offset, length);
        ended = read < 0;
        if (read > 0) {
            verification.update(ByteBuffer.wrap(bytes, offset, read));
        }
        return read;
    }

    /** Java's gzip reader looks for a further gzip member only if bytes are available. */
    @Override
    public int available() {
        return ended ? 0 : 1;
    }

    /** Reads the rest, verifies the whole, and returns its digest. */
    public Digest finish() throws IOException, DigestMismatch {
        if (!ended) {
            byte[] step = new byte[STEP_BYTES];
            while (read(step, 0, STEP_BYTES) >= 0) {
                // Reading updates the hash.
            }
        }
        return verification.finish().digest();
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
