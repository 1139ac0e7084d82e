package ringpull.core.layer;

import com.github.luben.zstd.ZstdIOException;
import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.Semaphore;

/** Turns a blob into the bytes of its tar. */
interface Decoder extends AutoCloseable {
    /** Adds some bytes, or none, to a direct buffer that has space. Returns false at the end. */
    boolean read(ByteBuffer tar) throws IOException;

    @Override
    default void close() throws IOException {}

    /** The first bytes decide. containerd does the same, except for the plain OCI type, which the daemon checks. */
    enum Format {
        PLAIN,
        GZIP,
        ZSTD;

        static Format of(Input blob) throws IOException {
            ByteBuffer start = blob.fill(ByteBuffer.allocateDirect(Integer.BYTES), 0);
            int magic = start.remaining() < Integer.BYTES
                    ? 0
                    : start.order(ByteOrder.LITTLE_ENDIAN).getInt();
            boolean isSkippableFrame = (magic & ~0xf) == 0x184d2a50;
            return (magic & 0xffffff) == Gzip.MAGIC ? GZIP : magic == 0xfd2fb528 || isSkippableFrame ? ZSTD : PLAIN;
        }
    }

    final class Plain implements Decoder {
        private final Input blob;
        private long offset;

        Plain(Input blob) {
            this.blob = blob;
        }

        @Override
        public boolean read(ByteBuffer tar) throws IOException {
            int read = blob.read(tar, offset);
            offset += read;
            return read > 0;
        }
    }

    final class Zstd implements Decoder {
        /** Windows of up to 32 MiB, for three layers at a time, limit the memory. Builders use 8 MiB by default. */
        private static final int WINDOW_LOG_MAX = 25;

        private static final Semaphore TURNS = new Semaphore(3, true);

        private final ZstdInputStreamNoFinalizer stream;
        private final byte[] step = new byte[128 << 10];

        Zstd(Input blob, ByteBuffer buffer) throws IOException {
            stream = new ZstdInputStreamNoFinalizer(new InputStream() {
                private long offset;

                @Override
                public int read() {
                    throw new UnsupportedOperationException("zstd reads whole buffers");
                }

                @Override
                public int read(byte[] bytes, int from, int length) throws IOException {
                    int read = blob.read(buffer.clear().limit(Math.min(length, buffer.capacity())), offset);
                    if (read <= 0) {
                        return -1;
                    }
                    buffer.get(0, bytes, from, read);
                    offset += read;
                    return read;
                }
            });
            stream.setLongMax(WINDOW_LOG_MAX);
            TURNS.acquireUninterruptibly();
        }

        @Override
        public boolean read(ByteBuffer tar) throws IOException {
            try {
                int read = stream.read(step, 0, Math.min(step.length, tar.remaining()));
                tar.put(step, 0, Math.max(read, 0));
                return read >= 0;
            } catch (ZstdIOException e) {
                boolean isLarge = e.getErrorCode() == com.github.luben.zstd.Zstd.errFrameParameterWindowTooLarge();
                throw new Declined(isLarge ? Declined.Kind.LIMIT : Declined.Kind.MALFORMED, "zstd: " + e.getMessage());
            }
        }

        @Override
        public void close() throws IOException {
            try {
                stream.close();
            } finally {
                TURNS.release();
            }
        }
    }
}
