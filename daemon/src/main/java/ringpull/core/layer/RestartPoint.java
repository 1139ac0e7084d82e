package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.core.blob.Chain;

/**
 * The start of a deflate block, with all that is needed to inflate and hash a layer from there on. A layer's points are a file of
 * records of one size, in the order of their offsets. They are not trusted.
 *
 * @param gzipOffset the first byte that belongs to the block completely
 * @param bits the number of bits that the block has in the byte before
 * @param hashState the {@link Chain#state} of the tar before this point
 * @param window the last bytes before this point, to which the block may refer
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or changed
public record RestartPoint(long gzipOffset, int bits, long tarOffset, byte[] hashState, byte[] window) {
    static final int WINDOW_BYTES = 32 << 10;
    static final int RECORD_BYTES = 2 * Long.BYTES + 2 * Integer.BYTES + Chain.STATE_BYTES + WINDOW_BYTES;

    /** The rest of a layer with more points is one segment. */
    static final int COUNT_MAX = 4096;

    /** The size limit of a layer's file of points. */
    public static final long FILE_BYTES_MAX = (long) COUNT_MAX * RECORD_BYTES;

    /** A smaller layer gains too little from points. */
    private static final long LAYER_BYTES_MIN = 2 << 20;

    /** The size limit of the points that a command may share for a layer of this size. The start of a file of points is one too. */
    public static long sharedBytesMax(long layerBytes) {
        return layerBytes < LAYER_BYTES_MIN ? 0 : Math.min(layerBytes / 8, FILE_BYTES_MAX);
    }

    /** Returns empty after the last point. The buffer has {@link #RECORD_BYTES}. */
    static Optional<RestartPoint> read(Input file, int index, ByteBuffer buffer) throws IOException {
        if (index >= COUNT_MAX || file.fill(buffer, (long) index * RECORD_BYTES).remaining() < RECORD_BYTES) {
            return Optional.empty();
        }
        long gzipOffset = buffer.getLong();
        long tarOffset = buffer.getLong();
        int bits = buffer.getInt();
        int windowBytes = buffer.getInt();
        if (gzipOffset <= 0
                || gzipOffset > LayerStream.TAR_BYTES_MAX
                || bits < 0
                || bits >= Byte.SIZE
                || windowBytes < 0
                || windowBytes > WINDOW_BYTES) {
            throw wrong();
        }
        byte[] hashState = new byte[Chain.STATE_BYTES];
        byte[] window = new byte[windowBytes];
        buffer.get(hashState).get(window);
        return Optional.of(new RestartPoint(gzipOffset, bits, tarOffset, hashState, window));
    }

    void write(Sink file, int index, ByteBuffer buffer) throws IOException {
        buffer.clear().putLong(gzipOffset).putLong(tarOffset).putInt(bits).putInt(window.length);
        buffer.put(hashState).put(window).put(new byte[WINDOW_BYTES - window.length]);
        file.write(buffer.flip(), (long) index * RECORD_BYTES);
    }

    static Declined wrong() {
        return new Declined(Declined.Kind.MISMATCH, "a restart point is wrong");
    }
}
