package ringpull.store;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An existing file that many threads write. If one of them is interrupted, its {@link FileChannel} closes for all; the
 * others then open another.
 */
final class SharedFile implements Closeable {
    private static final Logger log = LoggerFactory.getLogger(SharedFile.class);

    private final Path path;

    /** Used only by threads that are never interrupted. It is never reopened, so it sees every disk error. */
    private final FileChannel syncing;

    private FileChannel buffered;
    private @Nullable FileChannel direct;
    private volatile boolean directFailed;
    private boolean closed;

    SharedFile(Path path) throws IOException {
        this.path = path;
        syncing = FileChannel.open(path, StandardOpenOption.WRITE);
        buffered = FileChannel.open(path, StandardOpenOption.WRITE);
    }

    /** Writes all of the buffer and consumes it. */
    void write(long offset, ByteBuffer bytes) throws IOException {
        write(offset, bytes, false);
    }

    /**
     * Like {@link #write}, but with {@code O_DIRECT}, so memory, offset and length should be aligned to the file system's blocks.
     * After any failure the bytes go through the page cache: file systems refuse direct I/O in various ways, and a full or
     * broken disk fails again there or at the next sync.
     */
    void writeDirectly(long offset, ByteBuffer bytes) throws IOException {
        int position = bytes.position();
        try {
            write(offset, bytes, true);
        } catch (ClosedChannelException e) {
            throw e;
        } catch (IOException | UnsupportedOperationException e) {
            log.debug("writing through the page cache, because direct I/O failed: {}", e.toString());
            directFailed = true;
            write(offset, bytes.position(position));
        }
    }

    /** False once direct I/O has failed for this file. */
    boolean mayWriteDirectly() {
        return !directFailed;
    }

    private void write(long offset, ByteBuffer bytes, boolean isDirect) throws IOException {
        long start = offset - bytes.position();
        while (bytes.hasRemaining()) {
            FileChannel channel = channel(isDirect);
            try {
                channel.write(bytes, start + bytes.position());
            } catch (ClosedByInterruptException e) {
                throw e;
            } catch (ClosedChannelException e) {
                // Another writer was interrupted, or the file was closed: channel() tells which.
            }
        }
    }

    private synchronized FileChannel channel(boolean isDirect) throws IOException {
        if (closed) {
            throw new ClosedChannelException();
        }
        if (isDirect) {
            if (direct == null || !direct.isOpen()) {
                direct = FileChannel.open(path, StandardOpenOption.WRITE, directOption());
            }
            return direct;
        }
        if (!buffered.isOpen()) {
            buffered = FileChannel.open(path, StandardOpenOption.WRITE);
        }
        return buffered;
    }

    /** Looked up by name, because the compiler's warning about this class cannot be suppressed. */
    private static OpenOption directOption() {
        try {
            return (OpenOption) Class.forName("com.sun.nio.file.ExtendedOpenOption")
                    .getField("DIRECT")
                    .get(null);
        } catch (ReflectiveOperationException e) {
            throw new UnsupportedOperationException("this Java runtime has no direct I/O", e);
        }
    }

    /** Syncs the data, and the metadata that is needed to read it. Direct writes need this too. */
    void force() throws IOException {
        syncing.force(false);
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        try (syncing;
                FileChannel _ = direct) {
            buffered.close();
        }
    }
}
