package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Verification;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.metrics.Meters;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamThreads;

/**
 * Streams a blob from an authenticated origin to a client without storing it, and verifies it on the way. The last chunk
 * of a blob, and all of a manifest, is sent only after the digest matches.
 */
final class PassThroughAnswer {
    private static final int STEP_BYTES = 256 << 10;

    private final WantedBlob wanted;
    private final OriginStream stream;
    private final ResponseSink reply;
    private final ExchangeContext context;
    private final long sizeBytes;
    private final RequestedRange.Selection selection;
    private final String sourceType;
    private final Verification verification;
    private final long withheldFrom;
    private long lastByteAt;

    PassThroughAnswer(WantedBlob wanted, OriginStream stream, ResponseSink reply, ExchangeContext context)
            throws Refusal {
        this.wanted = wanted;
        this.stream = stream;
        this.reply = reply;
        this.context = context;
        boolean manifest = wanted.blob().kind() == ContentKind.MANIFEST;
        sizeBytes = stream.sizeBytes();
        long limitBytes = manifest ? ManifestJson.BYTES_MAX : Chunk.BLOB_BYTES_MAX;
        if (sizeBytes < 0 || sizeBytes > limitBytes) {
            throw wanted.refusal(
                    Reason.MALFORMED,
                    stream.endpoint() + " reports a size of " + sizeBytes + " bytes, and the limit is " + limitBytes);
        }
        selection = wanted.select(sizeBytes);
        sourceType = stream.mediaType();
        verification = new Verification(wanted.digest());
        withheldFrom = manifest ? 0 : Chunk.lastOffset(sizeBytes);
    }

    void send() throws Refusal, Abort, IOException, InterruptedException {
        if (wanted.resumesAborted(context.aborted())) {
            throw wanted.refusal(Reason.STALLED, "a response for this blob was just aborted");
        }
        if (wanted.head() && wanted.typeIsKnown(sourceType)) {
            start(wanted.type(sourceType));
            return;
        }
        // One buffer at a time: requests that hold one while they wait for the next could block each other.
        if (withheldFrom > 0) {
            try (var _ = reserve(STEP_BYTES)) {
                if (!sendEarlyBytes()) {
                    return;
                }
            }
        }
        try (var _ = reserve(sizeBytes - withheldFrom)) {
            sendWithheldBytes();
        }
    }

    /** Returns false if the client wants none of the remaining bytes. */
    private boolean sendEarlyBytes() throws Refusal, Abort, IOException, InterruptedException {
        ByteBuffer step = ByteBuffer.allocate(STEP_BYTES);
        while (verification.hashedBytes() < withheldFrom) {
            long offset = verification.hashedBytes();
            read(step.clear().limit((int) Math.min(STEP_BYTES, withheldFrom - offset)));
            verification.update(step.flip().duplicate());
            emit(offset, step);
            if (reply.started() && selection.bytes().end() <= verification.hashedBytes()) {
                return false;
            }
        }
        return true;
    }

    private void sendWithheldBytes() throws Refusal, Abort, IOException, InterruptedException {
        byte[] bytes = new byte[(int) (sizeBytes - withheldFrom)];
        ByteBuffer withheld = ByteBuffer.wrap(bytes);
        while (withheld.hasRemaining()) {
            read(withheld);
        }
        verification.update(withheld.flip().duplicate());
        verify();
        if (!reply.started()) {
            start(wanted.type(sourceType, bytes));
        }
        emit(withheldFrom, withheld);
    }

    private MemoryBudget.Reservation reserve(long bytes) throws MemoryBudget.Exhausted, InterruptedException {
        return MemoryBudget.current().reserve(bytes, Duration.ofNanos(maxWaitNanos()));
    }

    /** Reads some bytes. While it waits, it sends the headers at the header timeout, and fails at the body timeout. */
    private void read(ByteBuffer step) throws Refusal, Abort, IOException, InterruptedException {
        Future<Integer> reading = Tasks.startForClient(
                "mirror-origin", () -> StreamThreads.call(stream, () -> stream.read(step)), _ -> {});
        try {
            Optional<Integer> length = Optional.empty();
            while (length.isEmpty()) {
                long left = maxWaitNanos();
                if (left <= 0) {
                    onTimeout();
                }
                length = Tasks.within(Duration.ofNanos(left), reading, ExecutionException::new);
            }
            if (length.get() <= 0) {
                throw wanted.failure(reply, Reason.UNREACHABLE, stream.endpoint() + " ended the blob early");
            }
        } catch (ExecutionException e) {
            throw wanted.failure(
                    reply, Reason.UNREACHABLE, stream.endpoint() + " interrupted the transfer: " + e.getCause());
        } finally {
            reading.cancel(true);
        }
    }

    private long maxWaitNanos() {
        long now = System.nanoTime();
        return reply.started()
                ? wanted.timeoutNanos(context.handoff().bodyWait()) - (now - lastByteAt)
                : wanted.headersDueNanos() - now;
    }

    private void onTimeout() throws Refusal, Abort, IOException, InterruptedException {
        if (reply.started() || !wanted.typeIsKnown(sourceType)) {
            throw wanted.failure(reply, Reason.STALLED, stream.endpoint() + " sent nothing in time");
        }
        start(wanted.type(sourceType));
    }

    private void verify() throws Refusal, Abort {
        try {
            verification.finish();
        } catch (DigestMismatch e) {
            context.meters().verificationFailed(Meters.Source.ORIGIN);
            if (reply.sentBytes() > 0) {
                context.blobs().wrongBytesLeft(wanted.digest(), stream.endpoint() + ": " + e.getMessage());
            }
            context.journal().note(wanted.digest(), "proof", stream.endpoint(), 0, "failed: " + e.getMessage());
            throw wanted.failure(reply, Reason.ORIGIN_INCONSISTENT, String.valueOf(e.getMessage()));
        }
    }

    private void start(String type) throws IOException, InterruptedException {
        wanted.start(reply, type, sizeBytes, selection);
        lastByteAt = System.nanoTime();
    }

    /** Sends those of these bytes that are in the client's range. */
    private void emit(long offset, ByteBuffer bytes) throws IOException, InterruptedException {
        ByteRange range = selection.bytes();
        long from = Math.max(range.offset(), offset);
        long end = Math.min(range.end(), offset + bytes.remaining());
        if (wanted.head() || from >= end) {
            return;
        }
        if (!reply.started()) {
            start(wanted.type(sourceType));
        }
        reply.send(bytes.slice((int) (from - offset), (int) (end - from)));
        lastByteAt = System.nanoTime();
    }
}
