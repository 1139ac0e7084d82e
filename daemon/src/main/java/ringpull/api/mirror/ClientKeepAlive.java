package ringpull.api.mirror;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.FoldedLog;
import ringpull.fetch.Fetch;

/**
 * Provides small pieces, from the origin or from unverified data, for a client that would time out before verification.
 * They are compared with the verified blob before its last chunk is sent. Used by one thread.
 */
final class ClientKeepAlive {
    private static final FoldedLog log = FoldedLog.of(ClientKeepAlive.class);

    /** The origin's timeout is the client's timeout divided by this. */
    private static final int SHARE_OF_PATIENCE = 4;

    /** The maximum size of one piece of unverified data. */
    private static final int ARRIVED_BYTES = 64 << 10;

    private final WantedBlob wanted;
    private final MirrorContext parts;
    private final List<Piece> given = new ArrayList<>();
    private long movedNanos;

    /** A piece that was sent before verification. */
    private record Piece(long offset, int length, Digest hash) {}

    ClientKeepAlive(WantedBlob wanted, MirrorContext parts) {
        this.wanted = wanted;
        this.parts = parts;
        this.movedNanos = parts.nanoTime().getAsLong();
    }

    /** Restarts the client's timeout, after it received headers or bytes. */
    void moved() {
        movedNanos = parts.nanoTime().getAsLong();
    }

    /** How long the client will still wait. */
    long leftNanos() {
        return wanted.maxWait().toNanos() - (parts.nanoTime().getAsLong() - movedNanos);
    }

    /**
     * Returns the next downloaded bytes, from any source. Empty if the client would not restart after wrong bytes, or if
     * the configuration forbids sending unverified bytes from members.
     */
    Optional<ByteBuffer> arrived(Fetch fetch, long sizeBytes, long offset, long end) throws IOException {
        if (parts.handoff().mode() == Config.HandoffMode.VERIFIED || !wanted.startsOver(sizeBytes, end)) {
            return Optional.empty();
        }
        long arrivedEnd = Math.min(fetch.arrivedEnd(offset), Chunk.lastOffset(sizeBytes));
        if (arrivedEnd <= offset) {
            return Optional.empty();
        }
        ByteBuffer piece = ByteBuffer.allocate((int) Math.min(ARRIVED_BYTES, arrivedEnd - offset));
        try (BlobFile file = fetch.open()) {
            while (piece.hasRemaining() && file.channel().read(piece, offset + piece.position()) > 0) {}
        }
        if (piece.hasRemaining()) {
            return Optional.empty();
        }
        given.add(new Piece(offset, piece.flip().remaining(), Digest.of(piece.duplicate())));
        return Optional.of(piece);
    }

    /** Returns the next bytes from an authenticated origin; empty if none sends them in time. */
    Optional<ByteBuffer> next(long sizeBytes, long offset, long end) throws InterruptedException {
        BackgroundCall<Optional<ByteBuffer>> asked =
                new BackgroundCall<>("mirror-keep-alive", () -> originPiece(sizeBytes, offset), late -> {});
        Optional<Optional<ByteBuffer>> answer = Optional.empty();
        try {
            answer = asked.await(Math.max(
                    wanted.maxWait().toNanos() / SHARE_OF_PATIENCE,
                    parts.callWaitMin().toNanos()));
        } catch (ExecutionException e) {
            log.info(
                    "cannot read keep-alive bytes of {} from the origin: {}",
                    wanted.digest(),
                    String.valueOf(e.getCause()));
        } finally {
            if (answer.isEmpty()) {
                asked.giveUp();
            }
        }
        Optional<ByteBuffer> piece = answer.flatMap(bytes -> bytes);
        piece.ifPresent(bytes -> {
            bytes.limit((int) Math.min(bytes.limit(), end - offset));
            given.add(new Piece(offset, bytes.remaining(), Digest.of(bytes.duplicate())));
        });
        return piece;
    }

    private Optional<ByteBuffer> originPiece(long sizeBytes, long offset) throws IOException, InterruptedException {
        try (var _ = ClientShare.current().acquire(ClientShare.Work.ORIGIN_CONNECTION)) {
            return parts.blobs().originPiece(wanted.blob(), sizeBytes, offset);
        }
    }

    boolean hasGiven() {
        return !given.isEmpty();
    }

    /** Whether the pieces that were sent match the verified file. */
    boolean agreesWith(BlobFile file) throws IOException {
        for (Piece piece : given) {
            ByteBuffer bytes = ByteBuffer.allocate(piece.length);
            while (bytes.hasRemaining() && file.channel().read(bytes, piece.offset + bytes.position()) > 0) {}
            if (!Digest.of(bytes.flip()).equals(piece.hash)) {
                return false;
            }
        }
        given.clear();
        return true;
    }
}
