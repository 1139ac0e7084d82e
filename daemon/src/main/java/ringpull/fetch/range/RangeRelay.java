package ringpull.fetch.range;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Source;
import ringpull.core.limits.ClientShare;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/** Passes ranges of any size from an authenticated origin to one client, without keeping them. */
public record RangeRelay(Origin origin, Source source, long sizeBytes, BlobTrace trace) {
    private static final int STEP_BYTES = 64 << 10;

    /** Receives the bytes in order. */
    public interface Sink {
        /** @param bytes valid only during the call */
        void accept(ByteBuffer bytes, String endpoint) throws IOException, InterruptedException;
    }

    /** Resumes for as long as each response has some bytes. Returns whether the sink has the whole range. */
    boolean run(RangeCache cache, ByteRange range, Sink sink) throws IOException, InterruptedException {
        try (var _ = ClientShare.current().acquire(ClientShare.Work.ORIGIN_CONNECTION)) {
            ByteRange rest = range;
            while (rest.length() > 0) {
                try (OriginStream stream = origin.openRun(source, trace.digest(), rest)) {
                    if (!stream.authentic()) {
                        cache.markOriginUnauthenticated();
                        return false;
                    }
                    long copied = stream.sizeBytes() == sizeBytes ? copy(stream, rest.length(), sink) : 0;
                    if (copied == 0) {
                        return false;
                    }
                    trace.note("origin", stream.endpoint(), copied, "range from byte " + rest.offset());
                    cache.relayed(copied);
                    rest = rest.from(rest.offset() + copied);
                }
            }
            return true;
        } catch (OriginException e) {
            trace.fallback("origin", "range read failed: " + e.getMessage());
            return false;
        }
    }

    private long copy(OriginStream stream, long wantedBytes, Sink sink) throws IOException, InterruptedException {
        ByteBuffer step = ByteBuffer.allocate(STEP_BYTES);
        long copied = 0;
        while (copied < wantedBytes
                && read(stream, step.clear().limit((int) Math.min(STEP_BYTES, wantedBytes - copied)))) {
            copied += step.position();
            trace.fromOrigin(stream.endpoint(), step.position(), new OriginCause(OriginReason.RANGE));
            sink.accept(step.flip(), stream.endpoint());
        }
        return copied;
    }

    private boolean read(OriginStream stream, ByteBuffer step) throws InterruptedException {
        try {
            return stream.read(step) >= 0;
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            trace.fallback("origin", "range read failed: " + e.getMessage());
            return false;
        }
    }
}
