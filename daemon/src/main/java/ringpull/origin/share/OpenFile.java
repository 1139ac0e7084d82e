package ringpull.origin.share;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;

/**
 * A passed descriptor. All calls on it run on its share's threads, so a caller can stop waiting for a hung server. It is closed when
 * the last of them has returned, because its number could otherwise be given to another user's file. Thread-safe.
 */
final class OpenFile implements AutoCloseable {
    final Shares.Share share;
    final Path path;

    /** The attributes at the time that the descriptor was passed. */
    final FileStatus status;

    private final Descriptor file;
    private final Consistency consistency;
    private volatile boolean isCacheDropped;

    /** This and the next are guarded by the monitor. */
    private int calls;

    private boolean isClosed;

    OpenFile(Descriptor file, Shares.Share share, Path path, FileStatus status, Consistency consistency) {
        this.consistency = consistency;
        this.file = file;
        this.share = share;
        this.path = path;
        this.status = status;
    }

    /** Begins to fill the buffer. The result is ready to be read. */
    Future<ByteBuffer> read(ByteBuffer buffer, long offset) {
        return submit(() -> {
            fill(buffer, offset);
            if (buffer.hasRemaining()) {
                throw changed();
            }
            return buffer.flip();
        });
    }

    private void fill(ByteBuffer buffer, long offset) throws IOException {
        if (consistency == Consistency.COHERENT) {
            file.fill(buffer, offset);
            return;
        }
        if (!isCacheDropped) { // for file systems that refuse or ignore O_DIRECT
            file.dropCache();
            isCacheDropped = true;
        }
        file.fillUncached(buffer, offset);
    }

    /** Asks the server, and fails if the file has changed. */
    void checkUnchanged() throws IOException {
        if (!await(submit(() -> status(file, path))).equals(status)) {
            throw changed();
        }
    }

    /** Unlike a read, this runs with the daemon's own identity. */
    static FileStatus status(Descriptor file, Path path) throws IOException {
        try {
            return FileStatus.of(file);
        } catch (IOException e) {
            throw new IOException(
                    "the daemon cannot check " + path + " (" + e.getMessage()
                            + "): if the file still exists, see docs/shares.md#requirements",
                    e);
        }
    }

    private IOException changed() {
        return new IOException(path + " changed during the pull: pull it again when its writer has closed it,"
                + " and empty the folder of --to first, unless it is --atomic");
    }

    <T> T await(Future<T> call) throws IOException {
        try {
            return call.get(share.timeout().toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            call.cancel(false);
            throw new IOException(
                    share.root() + " has not answered for " + share.timeout().toSeconds()
                            + " s: check its mount on this node",
                    e);
        } catch (ExecutionException e) {
            throw new IOException(e.getCause() instanceof IOException cause ? cause.getMessage() : e.toString(), e);
        } catch (InterruptedException e) {
            call.cancel(false);
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    private <T> Future<T> submit(Callable<T> call) {
        FutureTask<T> task = new FutureTask<>(() -> {
            begin();
            try {
                return call.call();
            } finally {
                end();
            }
        });
        share.threads().execute(task);
        return task;
    }

    private synchronized void begin() throws IOException {
        if (isClosed) {
            throw new IOException("the pull that opened " + path + " has ended");
        }
        calls++;
    }

    private synchronized void end() {
        calls--;
        closeIfUnused();
    }

    private void closeIfUnused() {
        if (isClosed && calls == 0) {
            share.threads().execute(file::close);
        }
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        closeIfUnused();
    }
}
