package ringpull.core.layer;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;

/**
 * The tar of one layer, in order. One platform thread reads the headers from it, and has other threads {@link #copy} the data. No byte
 * is verified until {@link #verify} has returned. After an exception, the stream can only be closed.
 */
public final class LayerStream extends InputStream {
    static final long TAR_BYTES_MAX = 256L << 30;

    /** The number of pieces whose copies may be waiting or running. */
    private static final int BATCHES_MAX = 32;

    private final LayerReader reader;
    private final Pipeline.Decoding decoding;
    private final Digest diffId;
    private final AtomicLong guessedBytes;
    private final Semaphore batches = new Semaphore(BATCHES_MAX);

    private @Nullable Pipeline pipeline;
    private @Nullable Piece piece;
    private long position;
    private volatile @Nullable Declined failure;

    private record Copy(Sink sink, ByteBuffer bytes, long offset) {}

    private record Piece(ByteBuffer bytes, Lane lane, List<Copy> copies) {}

    LayerStream(LayerReader reader, Pipeline.Decoding decoding, Digest diffId, AtomicLong guessedBytes) {
        this.reader = reader;
        this.decoding = decoding;
        this.diffId = diffId;
        this.guessedBytes = guessedBytes;
    }

    /** The number of bytes so far that other threads have inflated ahead. */
    public long guessedBytes() {
        return guessedBytes.get();
    }

    /** The offset of the next byte in the tar. */
    public long position() {
        return position;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        Piece current = unread();
        if (current == null) {
            return -1;
        }
        int count = Math.min(length, current.bytes.remaining());
        current.bytes.get(bytes, offset, count);
        position += count;
        return count;
    }

    /**
     * Passes the next bytes to a sink, with their offsets in the tar. The calls come later, in any order and from several threads at
     * once. For a length of 0 there is one call without bytes.
     */
    public void copy(long length, Sink sink) throws IOException {
        long end = position + length;
        do {
            Piece current = length == 0 ? piece : unread();
            if (current == null) {
                throw new Declined(Declined.Kind.MALFORMED, "the archive is truncated");
            }
            int start = current.bytes.position();
            int count = (int) Math.min(end - position, current.bytes.remaining());
            current.copies.add(new Copy(sink, current.bytes.slice(start, count), position));
            current.bytes.position(start + count);
            position += count;
        } while (position != end);
    }

    /** Waits until the sinks have received all bytes so far. */
    public void flush() throws Declined {
        if (piece != null) {
            run(piece.copies);
        }
        awaitBatches();
        checkFailure();
    }

    /** Skips the rest of the tar, waits for the sinks, and returns if all bytes together match the diffID. */
    public void verify() throws IOException {
        for (Piece current = unread(); current != null; current = unread()) {
            position += current.bytes.remaining();
            current.bytes.position(current.bytes.limit());
        }
        flush();
    }

    /**
     * Whether reading the layer in order might avoid this failure. A wrong guess gives damaged headers or a wrong checksum. It could
     * cause another failure only in a layer that was constructed for that.
     */
    public boolean mayBeMisguessed(IOException cause) {
        return guessedBytes() > 0
                && cause instanceof Declined declined
                && (declined.kind() == Declined.Kind.MALFORMED || declined.kind() == Declined.Kind.MISMATCH);
    }

    /** Returns a piece that has unread bytes, or null at the verified end. */
    private @Nullable Piece unread() throws IOException {
        while (piece == null || !piece.bytes.hasRemaining()) {
            submitPiece();
            checkFailure();
            try {
                if (pipeline == null) {
                    pipeline = new Pipeline(reader, awaitLane(), decoding, diffId);
                }
                ByteBuffer bytes = pipeline.next();
                if (bytes == null) {
                    pipeline.checkVerified();
                    return null;
                }
                piece = new Piece(bytes, pipeline.lane, new ArrayList<>());
            } catch (IOException e) {
                failure = Declined.of(Declined.Kind.FAILED, e);
                throw e;
            }
        }
        return piece;
    }

    private Lane awaitLane() throws InterruptedIOException {
        try {
            return reader.idle.take();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    private void submitPiece() {
        Piece done = piece;
        if (done == null) {
            return;
        }
        piece = null;
        batches.acquireUninterruptibly();
        reader.writers.execute(() -> {
            run(done.copies);
            done.lane.release(done.bytes);
            batches.release();
        });
    }

    private void run(List<Copy> copies) {
        try {
            for (Copy copy : copies) {
                if (failure == null) {
                    copy.sink.write(copy.bytes, copy.offset);
                }
            }
        } catch (IOException | RuntimeException | Error e) {
            failure = Declined.of(Declined.Kind.FAILED, e);
        }
        copies.clear();
    }

    private void awaitBatches() {
        batches.acquireUninterruptibly(BATCHES_MAX);
        batches.release(BATCHES_MAX);
    }

    private void checkFailure() throws Declined {
        Declined failed = failure;
        if (failed != null) {
            throw failed;
        }
    }

    /** Returns when no thread uses the blob or a sink any more. Copies that have not begun are dropped. */
    @Override
    public void close() {
        failure = new Declined(Declined.Kind.FAILED, "the stream is closed");
        submitPiece();
        if (pipeline != null) {
            pipeline.cancel();
        }
        awaitBatches();
    }
}
