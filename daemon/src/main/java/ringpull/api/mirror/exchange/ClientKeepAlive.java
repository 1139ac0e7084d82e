package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.fetch.Blobs;
import ringpull.fetch.FetchFailed;

/**
 * Provides small pieces from the origin for a client that would time out before verification.
 * They are compared with the verified blob before its last chunk is sent. Used by one thread.
 */
final class ClientKeepAlive {
    private static final FoldedLog log = FoldedLog.of(ClientKeepAlive.class);

    /** The origin's timeout is the client's timeout divided by this. */
    private static final int ORIGIN_TIMEOUT_DIVISOR = 4;

    /** Large enough to count as progress for the client, small enough to be negligible for the origin. */
    private static final int PIECE_BYTES = 64 << 10;

    private final WantedBlob wanted;
    private final ExchangeContext context;
    private final List<Piece> sent = new ArrayList<>();
    private long lastSentNanos;

    /** A piece that was sent before verification. */
    private record Piece(long offset, int length, Digest hash) {}

    ClientKeepAlive(WantedBlob wanted, ExchangeContext context) {
        this.wanted = wanted;
        this.context = context;
        this.lastSentNanos = System.nanoTime();
    }

    /** Restarts the client's timeout, after it received headers or bytes. */
    void restartTimeout() {
        lastSentNanos = System.nanoTime();
    }

    /** How long the client will still wait. */
    long leftNanos() {
        return wanted.maxWait().toNanos() - (System.nanoTime() - lastSentNanos);
    }

    /** Returns the next bytes from an authenticated origin; empty if none sends them in time. */
    Optional<ByteBuffer> originPiece(long sizeBytes, long offset, long end) throws InterruptedException {
        return originPiece(sizeBytes, offset, end, wanted.maxWait().dividedBy(ORIGIN_TIMEOUT_DIVISOR));
    }

    Optional<ByteBuffer> originPiece(long sizeBytes, long offset, long end, Duration timeout)
            throws InterruptedException {
        long timeoutNanos = Math.max(timeout.toNanos(), context.timeouts().nanos(Wait.CLIENT_CALL_MIN));
        ByteRange range = new ByteRange(offset, Math.min(PIECE_BYTES, end - offset));
        Optional<ByteBuffer> piece = Optional.empty();
        try {
            piece = Tasks.inTime("mirror-keep-alive", () -> readOrigin(sizeBytes, range), _ -> {}, timeoutNanos)
                    .flatMap(bytes -> bytes);
        } catch (IllegalStateException e) {
            log.info(
                    "cannot read keep-alive bytes of {} from the origin: {}",
                    wanted.digest(),
                    String.valueOf(e.getCause()));
        }
        piece.ifPresent(bytes -> sent.add(new Piece(offset, bytes.remaining(), Digest.of(bytes.duplicate()))));
        return piece;
    }

    private Optional<ByteBuffer> readOrigin(long sizeBytes, ByteRange range) throws IOException, InterruptedException {
        ByteBuffer piece = ByteBuffer.allocate((int) range.length());
        try (var _ = ClientShare.current().acquire(ClientShare.Work.ORIGIN_CONNECTION)) {
            return context.blobs()
                            .read(
                                    wanted.blob(),
                                    sizeBytes,
                                    range,
                                    Blobs.Need.KEEP_ALIVE,
                                    (bytes, _, _) -> piece.put(bytes))
                    ? Optional.of(piece.flip())
                    : Optional.empty();
        } catch (FetchFailed e) {
            return Optional.empty(); // the trace has the cause
        }
    }

    boolean hasSent() {
        return !sent.isEmpty();
    }

    /** Whether the pieces that were sent match the verified file. */
    boolean matches(BlobFile file) throws IOException {
        for (Piece piece : sent) {
            if (!file.hash(new ByteRange(piece.offset, piece.length)).equals(piece.hash)) {
                return false;
            }
        }
        sent.clear();
        return true;
    }
}
