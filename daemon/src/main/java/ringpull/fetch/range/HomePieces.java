package ringpull.fetch.range;

import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Piece;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;

/**
 * Requests byte ranges from a blob's home, which reads them from the origin once for all members. This node cannot
 * verify them, so they are only for clients that verify what they read. Thread-safe.
 */
final class HomePieces {
    private final Optional<HomeAnswers> homes;
    private final RateLimiter download;

    HomePieces(Optional<HomeAnswers> homes, RateLimiter download) {
        this.homes = homes;
        this.download = download;
    }

    /** Reads a run from the home; empty if the home does not return all of it, or if this node is the home. */
    Optional<byte[]> read(RangeCache parts, Wanted wanted, Run run, BlobTrace trace) throws InterruptedException {
        ByteRange range = run.range();
        if (homes.isEmpty()
                || wanted.source().isEmpty()
                || wanted.named().isEmpty()
                || range.end() > wanted.named().getAsLong()) {
            return Optional.empty();
        }
        Source source = wanted.source().get();
        long sizeBytes = wanted.named().getAsLong();
        ByteBuffer bytes = ByteBuffer.allocate((int) range.length());
        while (bytes.hasRemaining()) {
            int length = Math.min(bytes.remaining(), HomeAnswers.PIECE_BYTES);
            ByteRange next = new ByteRange(range.offset() + bytes.position(), length);
            Optional<Piece> piece = homes.get().piece(trace.digest(), source, next);
            if (piece.isEmpty()) {
                return Optional.empty();
            }
            byte[] fromHome = piece.get().bytes();
            if (fromHome.length != length || piece.get().sizeBytes() != sizeBytes) {
                trace.fallback("home", "it sent wrong data");
                return Optional.empty();
            }
            bytes.put(fromHome);
            download.take(length, () -> {});
            trace.received(Meters.Source.PEER, "home", length);
            trace.meters().carried("inline", "", length);
        }
        parts.sizeIs(sizeBytes);
        trace.note("peer", "home", range.length(), "range from byte " + range.offset());
        return Optional.of(bytes.array());
    }
}
