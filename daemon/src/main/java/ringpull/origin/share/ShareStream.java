package ringpull.origin.share;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.SpareBuffers;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginStream;

/**
 * Reads a range of a file, and returns the last bytes only if the file has not changed. Many reads are in flight because a download opens
 * more streams while that helps. A stream does not read ahead, because the swarm may give the rest of its range to another node.
 */
final class ShareStream implements OriginStream {
    private static final int BLOCK_BYTES_MIN = 64 << 10;
    private static final int BLOCK_BYTES_MAX = 1 << 20;

    /** Blocks grow only while they arrive within this time, because the swarm sees no progress during a read. */
    private static final long BLOCK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final int STREAMS_MAX = 32;

    /** A buffer whose read has failed is not released, because a stalled server may still fill it. */
    private static final SpareBuffers BLOCKS = new SpareBuffers(BLOCK_BYTES_MAX);

    private static final SpareBuffers SMALL_BLOCKS = new SpareBuffers(BLOCK_BYTES_MIN);

    private final OpenFile file;
    private final long sizeBytes;
    private final long endOffset;
    private volatile @Nullable Future<ByteBuffer> read;
    private int blockBytes = BLOCK_BYTES_MIN;
    private ByteBuffer block = ByteBuffer.allocate(0);
    private long nextOffset;
    private volatile boolean isClosed;

    /** @param sizeBytes of the blob, which may be a part of the file */
    ShareStream(OpenFile file, long sizeBytes, long offset, long length) {
        this.sizeBytes = sizeBytes;
        this.file = file;
        this.nextOffset = offset;
        this.endOffset = offset + length;
    }

    @Override
    public int read(ByteBuffer into) throws IOException {
        if (!block.hasRemaining() && !nextBlock()) {
            return -1;
        }
        int length = Math.min(into.remaining(), block.remaining());
        into.put(block.slice(block.position(), length));
        block.position(block.position() + length);
        if (!block.hasRemaining()) {
            buffers(block.capacity()).release(block);
            block = ByteBuffer.allocate(0);
        }
        return length;
    }

    private static SpareBuffers buffers(int length) {
        return length <= BLOCK_BYTES_MIN ? SMALL_BLOCKS : BLOCKS;
    }

    private boolean nextBlock() throws IOException {
        if (nextOffset >= endOffset) {
            return false;
        }
        int length = (int) Math.min(blockBytes, endOffset - nextOffset);
        ByteBuffer buffer = buffers(length).take();
        long beganNanos = System.nanoTime();
        Future<ByteBuffer> next = file.read(buffer.clear().limit(length), nextOffset);
        read = next;
        if (isClosed) {
            close();
        }
        try {
            ByteBuffer filled = await(next);
            boolean isFast = System.nanoTime() - beganNanos < BLOCK_NANOS;
            blockBytes = Math.clamp(isFast ? blockBytes * 2 : blockBytes / 2, BLOCK_BYTES_MIN, BLOCK_BYTES_MAX);
            if (nextOffset + length == endOffset) {
                var _ = await(file.check());
            }
            nextOffset += length;
            block = filled;
            return true;
        } catch (CancellationException e) {
            throw new IOException("the stream was closed", e);
        }
    }

    /** A stream gives up, because all origins share the threads that read streams. The download then waits while it opens the next. */
    private <T> T await(Future<T> call) throws IOException {
        try {
            return file.await(call, file.share.timeouts.nanos(Wait.ORIGIN_MIB));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    @Override
    public long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public String mediaType() {
        return "application/octet-stream";
    }

    /** The administrator has declared the share, and this node's kernel has read the bytes. */
    @Override
    public boolean authentic() {
        return true;
    }

    @Override
    public String endpoint() {
        return file.share.root.toString();
    }

    @Override
    public boolean acceptsRanges() {
        return true;
    }

    @Override
    public int streamsMax() {
        return STREAMS_MAX;
    }

    /** Another thread may call this to end a read that waits. */
    @Override
    public void close() {
        isClosed = true;
        Future<ByteBuffer> waiting = read;
        if (waiting != null) {
            waiting.cancel(false);
        }
    }
}
