package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Digest;

/**
 * The part of a layer between two restart points, or the whole layer. One thread decodes it into pieces and hashes them. The first
 * segment starts with SHA-256's initial state, each must end in the state with which the next starts, and the last in the diffID. So
 * the diffID verifies the very buffers that are passed on, whatever the points say.
 */
final class Segment implements Runnable {
    final Lane lane;

    private final Layer layer;
    private final @Nullable RestartPoint from;
    private final @Nullable RestartPoint to;
    private final Queue<ByteBuffer> pieces = new ConcurrentLinkedQueue<>();

    /** Has a permit for each piece, and one for the end. */
    private final Semaphore ready = new Semaphore(0);

    private long offset;
    private volatile boolean isCancelled;
    private volatile @Nullable Declined failure;

    /** What all segments of a layer share. */
    record Layer(Input blob, Decoder.Format format, Digest diffId, Optional<Recorder> recorder) {}

    /** Writes a point at the first block after each interval. */
    static final class Recorder {
        private final Sink file;
        private final int intervalBytes;
        private final ByteBuffer buffer = ByteBuffer.allocateDirect(RestartPoint.RECORD_BYTES);
        private long lastOffset;
        private int count;

        Recorder(Sink file, int intervalBytes) {
            this.file = file;
            this.intervalBytes = intervalBytes;
        }

        private void offer(Gzip gzip, long offset, Chain hash) throws IOException {
            boolean isDue = offset - lastOffset >= intervalBytes && count < RestartPoint.COUNT_MAX;
            Optional<RestartPoint> point = isDue ? gzip.point(offset, hash) : Optional.empty();
            if (point.isPresent()) {
                point.get().write(file, count++, buffer);
                lastOffset = offset;
            }
        }
    }

    Segment(Layer layer, @Nullable RestartPoint from, @Nullable RestartPoint to, Lane lane) {
        this.layer = layer;
        this.from = from;
        this.to = to;
        this.lane = lane;
        offset = from == null ? 0 : from.tarOffset();
        lane.enter();
    }

    @Override
    public void run() {
        try (Decoder decoder = decoder()) {
            if (from != null && decoder instanceof Gzip gzip) {
                gzip.restartAt(from);
            }
            Chain hash = from == null ? new Chain() : Chain.resume(from.hashState(), offset);
            long end = to == null ? LayerStream.TAR_BYTES_MAX : to.tarOffset();
            boolean hasMore = true;
            while (hasMore && offset < end && !isCancelled) {
                ByteBuffer piece = lane.take();
                try {
                    hasMore = fill(piece.limit((int) Math.min(Lane.PIECE_BYTES, end - offset)), decoder, hash);
                } finally {
                    pieces.add(piece.flip());
                    ready.release();
                }
            }
            verify(hash, hasMore);
        } catch (IOException | RuntimeException | Error e) {
            failure = Declined.of(Declined.Kind.FAILED, e);
        } finally {
            lane.leave();
            ready.release();
        }
    }

    private Decoder decoder() throws IOException {
        return switch (layer.format) {
            case PLAIN -> new Decoder.Plain(layer.blob);
            case GZIP ->
                new Gzip(layer.blob, lane.input, layer.recorder.isPresent() ? new Zlib() : lane.fastestDeflate());
            case ZSTD -> new Decoder.Zstd(layer.blob, lane.input);
        };
    }

    /** Returns false at the end of the layer. */
    private boolean fill(ByteBuffer piece, Decoder decoder, Chain hash) throws IOException {
        while (piece.hasRemaining() && !isCancelled) {
            int start = piece.position();
            if (!decoder.read(piece)) {
                return false;
            }
            hash.update(piece.slice(start, piece.position() - start));
            offset += piece.position() - start;
            if (layer.recorder.isPresent() && decoder instanceof Gzip gzip) {
                layer.recorder.get().offer(gzip, offset, hash);
            }
        }
        return true;
    }

    private void verify(Chain hash, boolean hasMore) throws Declined {
        if (to != null) {
            if (offset != to.tarOffset() || !Arrays.equals(hash.state(), to.hashState())) {
                throw RestartPoint.wrong();
            }
        } else if (hasMore) {
            throw new Declined(Declined.Kind.LIMIT, "the tar has more than " + LayerStream.TAR_BYTES_MAX + " bytes");
        } else if (!hash.finish().equals(layer.diffId)) {
            throw new Declined(Declined.Kind.MISMATCH, "the tar does not match its diffID " + layer.diffId);
        }
    }

    /** Waits for the next piece, which the caller releases to the {@link #lane}. Returns null, once, after the last one. */
    @Nullable
    ByteBuffer next() {
        ready.acquireUninterruptibly();
        return pieces.poll();
    }

    /** Call it after the last piece. */
    void checkVerified() throws Declined {
        Declined failed = failure;
        if (failed != null) {
            throw failed;
        }
    }

    /** Returns when the thread has stopped. Must not be called after the last piece. */
    void cancel() {
        isCancelled = true;
        for (ByteBuffer piece = next(); piece != null; piece = next()) {
            lane.release(piece);
        }
    }
}
