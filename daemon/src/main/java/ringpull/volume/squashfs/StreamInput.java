package ringpull.volume.squashfs;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import ringpull.core.layer.Input;

/** A layer that bypasses the store. It can be read only in order, except for the first bytes, which tell its format. */
final class StreamInput implements Input {
    private static final int STEP_BYTES = 256 << 10;

    private final InputStream stream;
    private final Runnable advanced;
    private final byte[] step = new byte[STEP_BYTES];
    private long start;
    private int length;

    StreamInput(InputStream stream, Runnable advanced) {
        this.stream = stream;
        this.advanced = advanced;
    }

    @Override
    public synchronized int read(ByteBuffer direct, long offset) throws IOException {
        if (offset < start || offset > start + length) {
            throw new IOException("a layer that bypasses the store was not read in order");
        }
        if (offset == start + length) {
            int read = stream.readNBytes(step, 0, step.length);
            if (read == 0) {
                return 0;
            }
            start = offset;
            length = read;
            advanced.run();
        }
        int from = (int) (offset - start);
        int count = Math.min(direct.remaining(), length - from);
        direct.put(step, from, count);
        return count;
    }
}
