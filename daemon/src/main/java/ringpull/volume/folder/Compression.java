package ringpull.volume.folder;

import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import ringpull.core.layer.GzipStream;

/** Detects gzip and zstd by their first bytes. */
final class Compression {
    private static final int BUFFER_BYTES = 1 << 16;
    private static final int GZIP = 0x8b1f;
    private static final int ZSTD = 0xfd2fb528;

    /** A skippable frame, with which pzstd begins. The lowest four bits vary. */
    private static final int ZSTD_SKIPPABLE = 0x184d2a50;

    private Compression() {}

    /** The decompressed bytes, or the same bytes if they are not compressed. Closing the result leaves the source open. */
    static InputStream decompress(InputStream source) throws IOException {
        BufferedInputStream in = new BufferedInputStream(source, BUFFER_BYTES) {
            @Override
            public void close() {}
        };
        in.mark(Integer.BYTES);
        int magic = ByteBuffer.wrap(Arrays.copyOf(in.readNBytes(Integer.BYTES), Integer.BYTES))
                .order(ByteOrder.LITTLE_ENDIAN)
                .getInt();
        in.reset();
        if (magic == ZSTD || (magic & ~0xf) == ZSTD_SKIPPABLE) {
            return zstd(in);
        }
        return (magic & 0xffff) == GZIP ? new GzipStream(in) : in;
    }

    private static InputStream zstd(InputStream in) throws IOException {
        try {
            return new ZstdInputStreamNoFinalizer(in);
        } catch (LinkageError e) {
            throw new IOException(
                    "the library for zstd does not load from " + System.getProperty("java.io.tmpdir")
                            + ". If that is mounted noexec, set RINGPULL_JAVA_OPTS=-Djava.io.tmpdir=DIR",
                    e);
        }
    }
}
