package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;

/**
 * A partial blob's file. Chunks are recorded in the index only at a <em>barrier</em>, after they are synced, so the record is
 * correct after a kill or a power loss and needs no check.
 *
 * <p>Writes go through the page cache if the client or other members read the data a moment later, and otherwise bypass it.
 */
final class PartialFile {
    private static final FoldedLog log = FoldedLog.of(PartialFile.class);

    private enum State {
        IDLE,
        OPEN,
        ENDING
    }

    private final Digest digest;
    private final long sizeBytes;
    private final Path path;
    private final ChunkSet chunks;
    private final PartialProgress progress;
    private final DiskThreads disk;
    private volatile boolean isResumed;

    /** Held while data is synced and recorded, so that records are written in order. */
    private final Object barrierLock = new Object();

    private State state = State.IDLE;
    private @Nullable SharedFile file;
    private @Nullable DirectWrites writes;
    private @Nullable Path published;
    private @Nullable IOException failure;
    private long unrecordedBytes;
    private boolean barrierQueued;
    private volatile boolean bypassesPageCache;

    PartialFile(Digest digest, long sizeBytes, Path path, PartialProgress progress, DiskThreads disk) {
        this.digest = digest;
        this.sizeBytes = sizeBytes;
        this.path = path;
        this.chunks = new ChunkSet(sizeBytes, progress.recordedPresent());
        this.progress = progress;
        this.disk = disk;
        this.isResumed = chunks.presentBytes() > 0;
    }

    /** Opens the file, which exists. */
    synchronized void begin(boolean allocated, HashedChunks hashed) throws IOException {
        progress.begin(allocated, hashed);
        file = new SharedFile(path);
        writes = new DirectWrites(file, System::nanoTime);
        state = State.OPEN;
    }

    Digest digest() {
        return digest;
    }

    long sizeBytes() {
        return sizeBytes;
    }

    ChunkSet chunks() {
        return chunks;
    }

    PartialProgress progress() {
        return progress;
    }

    /** Whether it began with chunks, which may have been hashed long ago. */
    boolean isResumed() {
        return isResumed;
    }

    /** Marks this as another name of a file that was just received. */
    void succeed(PartialFile renamed) {
        isResumed = renamed.isResumed;
    }

    synchronized boolean isIdle() {
        return state == State.IDLE;
    }

    /** Whether another {@link PartialFile} can resume the file of this idle one. */
    synchronized boolean isIntact() throws IOException {
        try {
            BasicFileAttributes now = Files.readAttributes(path, BasicFileAttributes.class);
            return failure == null && now.isRegularFile() && now.size() == sizeBytes;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Bytes of the file system that are taken already. */
    long takenBytes() {
        return progress.isAllocated() ? sizeBytes : chunks.presentBytes();
    }

    /** Returns the index record of an idle or complete file. */
    Index.PartialRecord record() {
        return progress.record(chunks.copy());
    }

    /**
     * Writes at an offset. Chunks that are present are skipped: they may have been hashed, and a late writer must not change
     * verified data.
     */
    void write(long offset, ByteBuffer bytes) throws IOException {
        if (offset < 0 || bytes.remaining() > sizeBytes - offset) {
            throw new IllegalArgumentException(
                    bytes.remaining() + " bytes at " + offset + " are not inside the " + sizeBytes + " of " + digest);
        }
        long end = offset + bytes.remaining();
        for (long at = offset; at < end; ) {
            boolean isPresent = isPresentAt(at);
            long next = at;
            do {
                next = Math.min(end, next - next % Chunk.SIZE_BYTES + Chunk.SIZE_BYTES);
            } while (next < end && !isPresent && !isPresentAt(next));
            int length = (int) (next - at);
            if (!isPresent) {
                writes().write(at, bytes.slice(bytes.position(), length), bypassesPageCache);
            }
            bytes.position(bytes.position() + length);
            at = next;
        }
    }

    private boolean isPresentAt(long offset) {
        return chunks.has((int) (offset / Chunk.SIZE_BYTES));
    }

    /** Has no effect on a sparse file, where each direct write would also wait for the allocation of its blocks. */
    void bypassPageCache(boolean bypass) {
        bypassesPageCache = bypass && progress.isAllocated();
    }

    private synchronized DirectWrites writes() throws IOException {
        requireOpen();
        return Objects.requireNonNull(writes, "an open partial file has one");
    }

    /** A late writer has found that the download has ended. */
    static final class Closed extends IOException {
        private Closed(Digest digest) {
            super("the partial file of " + digest + " is closed");
        }
    }

    private void requireOpen() throws IOException {
        IOException cause = failure;
        if (cause != null) {
            throw new IOException("the partial file of " + digest + " failed: " + cause.getMessage(), cause);
        }
        if (state != State.OPEN) {
            throw new Closed(digest);
        }
    }

    /** Every byte of this range has been written. */
    void received(ByteRange range) throws IOException {
        if (range.end() > sizeBytes) {
            throw new IllegalArgumentException(range + " is not inside the " + sizeBytes + " bytes of " + digest);
        }

        synchronized (this) {
            requireOpen();
            unrecordedBytes += chunks.add(range);
        }
    }

    /** Called periodically. Schedules a barrier if anything has changed since the last one. */
    synchronized void tick() {
        if (state == State.OPEN && (unrecordedBytes > 0 || progress.hasNews()) && !barrierQueued) {
            barrierQueued = true;
            disk.execute(this::barrier);
        }
    }

    private void barrier() {
        try {
            settle();
        } catch (IOException e) {
            log.warn("cannot sync the partial file of {} to disk: {}", digest, e.toString());
        }
        synchronized (this) {
            barrierQueued = false;
        }
    }

    /** Syncs the present chunks and records them, or records only the hashing progress. */
    private void settle() throws IOException {
        synchronized (barrierLock) {
            BitSet present;
            boolean moreBytes;
            synchronized (this) {
                moreBytes = unrecordedBytes > 0;
                if (failure != null || (!moreBytes && (file == null || !progress.hasNews()))) {
                    return;
                }
                unrecordedBytes = 0;
                present = chunks.copy();
            }
            try {
                if (moreBytes) {
                    sync();
                    progress.recordSynced(present);
                } else {
                    progress.recordHashed();
                }
            } catch (IOException e) {
                // The kernel may have forgotten which pages are dirty: another attempt would seem to succeed.
                fail(e);
                throw e;
            }
        }
    }

    private void sync() throws IOException {
        SharedFile open = file;
        if (open == null) {
            throw new ClosedChannelException();
        }
        open.force();
    }

    /** Opens the file in its current state, even if it has been renamed. */
    synchronized BlobFile open() throws IOException {
        Path now = published != null ? published : path;
        return new BlobFile(digest, sizeBytes, FileChannel.open(now, StandardOpenOption.READ));
    }

    /** Forgets every chunk. The space stays reserved. */
    void reset() throws IOException {
        synchronized (barrierLock) {
            synchronized (this) {
                requireOpen();
                chunks.clear();
                progress.restart();
                unrecordedBytes = 0;
            }
            try {
                // Must precede any new write, or the index would list overwritten chunks as present.
                progress.recordEmpty();
            } catch (IOException e) {
                fail(e);
                throw e;
            }
        }
    }

    /** Nothing of this file is trusted any more. */
    private synchronized void fail(IOException cause) {
        failure = cause;
    }

    /** Ends writing because the blob is verified. {@link #publish} follows. */
    synchronized void endVerified() throws IOException {
        requireOpen();
        if (chunks.presentBytes() != sizeBytes) {
            throw new IllegalStateException(digest + " is verified, but only " + chunks.presentBytes() + " of "
                    + sizeBytes + " bytes are present");
        }
        state = State.ENDING;
    }

    /** Ends writing. False if it had already ended. */
    synchronized boolean end() {
        boolean wasOpen = state == State.OPEN;
        state = wasOpen ? State.ENDING : state;
        return wasOpen;
    }

    /** Gives the file its final name. It may not be synced yet. */
    void publish(StoreLayout layout) throws IOException {
        // A running barrier must end first: if it fails, no later sync reports that error.
        synchronized (barrierLock) {
            synchronized (this) {
                if (failure != null) {
                    throw failure;
                }
                unrecordedBytes = 0;
                layout.publish(digest);
                published = layout.blob(digest);
            }
            closeChannels();
        }
    }

    /** Records what is present, for another attempt; false if there is nothing worth keeping. */
    boolean save() throws IOException {
        settle();
        synchronized (this) {
            return failure == null && chunks.presentBytes() > 0;
        }
    }

    /** Closes the channels. The file stays, and another {@link PartialFile} can resume it. */
    void retire() throws IOException {
        closeChannels();
        synchronized (this) {
            state = State.IDLE;
        }
    }

    private void closeChannels() throws IOException {
        synchronized (barrierLock) {
            synchronized (this) {
                SharedFile open = file;
                file = null;
                writes = null;
                if (open != null) {
                    open.close();
                }
            }
        }
    }
}
