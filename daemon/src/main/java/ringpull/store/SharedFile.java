package ringpull.store;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * An existing file that many threads write. If one of them is interrupted, its {@link FileChannel} closes for all; the
 * others then open another.
 */
final class SharedFile implements Closeable {
    private final Path path;

    /** Used only by threads that are never interrupted. It is never reopened, so it sees every disk error. */
    private final FileChannel syncing;

    private FileChannel writing;
    private boolean closed;

    SharedFile(Path path) throws IOException {
        this.path = path;
        syncing = FileChannel.open(path, StandardOpenOption.WRITE);
        writing = FileChannel.open(path, StandardOpenOption.WRITE);
    }

    /** Writes all of the buffer and consumes it. */
    void write(long offset, ByteBuffer bytes) throws IOException {
        long start = offset - bytes.position();
        while (bytes.hasRemaining()) {
            FileChannel channel = writing();
            try {
                channel.write(bytes, start + bytes.position());
            } catch (ClosedByInterruptException e) {
                throw e;
            } catch (ClosedChannelException e) {
                reopen();
            }
        }
    }

    private synchronized FileChannel writing() {
        return writing;
    }

    private synchronized void reopen() throws IOException {
        if (closed) {
            throw new ClosedChannelException();
        }
        if (!writing.isOpen()) {
            writing = FileChannel.open(path, StandardOpenOption.WRITE);
        }
    }

    /** Syncs the data, and the metadata that is needed to read it. */
    void force() throws IOException {
        syncing.force(false);
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        try {
            writing.close();
        } finally {
            syncing.close();
        }
    }
}
