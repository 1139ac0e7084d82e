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
 * Small pieces for a client that would not wait for the proof, from the origin or of what has come; they are compared with the
 * blob before its last chunk leaves. Used by one thread.
 */
final class ClientKeepAlive {
    private static final FoldedLog log = FoldedLog.of(ClientKeepAlive.class);

    /** An origin has this part of a client's patience to answer. */
    private static final int SHARE_OF_PATIENCE = 4;

    /** What leaves at once of bytes that have come, and are not proven. */
    private static final int ARRIVED_BYTES = 64 << 10;

    private final WantedBlob wanted;
    private final MirrorContext parts;
    private final List<Piece> given = new ArrayList<>();
    private long movedNanos;

    /** What a client was given before it was proven. */
    private record Piece(long offset, int length, Digest hash) {}

    ClientKeepAlive(WantedBlob wanted, MirrorContext parts) {
        this.wanted = wanted;
        this.parts = parts;
        this.movedNanos = parts.nanoTime().getAsLong();
    }

    /** The client got a byte, or headers: it waits anew. */
    void moved() {
        movedNanos = parts.nanoTime().getAsLong();
    }

    /** How long the client will still wait. */
    long leftNanos() {
        return wanted.patience().toNanos() - (parts.nanoTime().getAsLong() - movedNanos);
    }

    /**
     * The next bytes, of those that have come, whoever sent them; empty if the client would not begin anew if they are wrong, or
     * nobody is to get bytes of members before the proof.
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

    /** The next bytes; empty if no authentic origin gives them in time. */
    Optional<ByteBuffer> next(long sizeBytes, long offset, long end) throws InterruptedException {
        BackgroundCall<Optional<ByteBuffer>> asked =
                new BackgroundCall<>("mirror-keep-alive", () -> originPiece(sizeBytes, offset), late -> {});
        Optional<Optional<ByteBuffer>> answer = Optional.empty();
        try {
            answer = asked.await(wanted.patience().toNanos() / SHARE_OF_PATIENCE);
        } catch (ExecutionException e) {
            log.info("nothing to keep a client of {} alive: {}", wanted.digest(), String.valueOf(e.getCause()));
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

    /** Whether what was given is what the whole, proven file says. */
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
