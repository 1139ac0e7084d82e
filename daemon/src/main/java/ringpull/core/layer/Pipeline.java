package ringpull.core.layer;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Digest;

/** One thread decodes a layer into pieces, and a second one hashes them. So the diffID verifies the very buffers that are passed on. */
final class Pipeline {
    final Lane lane;

    /** Each ends with an empty element. */
    private final BlockingQueue<Optional<ByteBuffer>> decoded = new LinkedBlockingQueue<>();

    private final BlockingQueue<Optional<ByteBuffer>> hashed = new LinkedBlockingQueue<>();
    private final AtomicReference<@Nullable Declined> failure = new AtomicReference<>();
    private volatile boolean isCancelled;

    interface Decoding {
        Decoder open(Lane lane) throws IOException;
    }

    Pipeline(LayerReader reader, Lane lane, Decoding decoding, Digest diffId) {
        this.lane = lane;
        lane.enter();
        Chain chain = new Chain();
        reader.decoders.execute(() -> decode(decoding));
        reader.hashers.execute(() -> hash(chain, diffId));
    }

    private void decode(Decoding decoding) {
        try (Decoder decoder = decoding.open(lane)) {
            boolean hasMore = true;
            for (long offset = 0; hasMore && !isCancelled; offset += Lane.PIECE_BYTES) {
                if (offset >= LayerStream.TAR_BYTES_MAX) {
                    throw new Declined(
                            Declined.Kind.LIMIT, "the tar has more than " + LayerStream.TAR_BYTES_MAX + " bytes");
                }
                ByteBuffer piece = lane.take();
                try {
                    while (hasMore && piece.hasRemaining() && !isCancelled) {
                        hasMore = decoder.read(piece);
                    }
                } finally {
                    decoded.add(Optional.of(piece.flip()));
                }
            }
        } catch (IOException | RuntimeException | Error e) {
            failure.set(Declined.of(Declined.Kind.FAILED, e));
        } finally {
            decoded.add(Optional.empty());
        }
    }

    private void hash(Chain chain, Digest diffId) {
        boolean matches = false;
        try {
            for (ByteBuffer piece = take(decoded); piece != null; piece = take(decoded)) {
                chain.update(piece.duplicate());
                hashed.add(Optional.of(piece));
            }
            matches = chain.finish().equals(diffId);
        } finally {
            if (!matches) {
                failure.compareAndSet(
                        null, new Declined(Declined.Kind.MISMATCH, "the tar does not match its diffID " + diffId));
            }
            lane.leave();
            hashed.add(Optional.empty());
        }
    }

    private static @Nullable ByteBuffer take(BlockingQueue<Optional<ByteBuffer>> pieces) {
        return Uninterruptibles.takeUninterruptibly(pieces).orElse(null);
    }

    /** Waits for the next piece, which the caller releases to the {@link #lane}. Returns null after the last one. */
    @Nullable
    ByteBuffer next() {
        ByteBuffer piece = take(hashed);
        if (piece == null) {
            hashed.add(Optional.empty());
        }
        return piece;
    }

    /** Call it after the last piece. */
    void checkVerified() throws Declined {
        Declined failed = failure.get();
        if (failed != null) {
            throw failed;
        }
    }

    /** Returns when the threads have stopped. */
    void cancel() {
        isCancelled = true;
        for (ByteBuffer piece = next(); piece != null; piece = next()) {
            lane.release(piece);
        }
    }
}
