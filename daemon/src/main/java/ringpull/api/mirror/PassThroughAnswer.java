package ringpull.api.mirror;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Proof;
import ringpull.core.blob.Reason;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.ManifestType;
import ringpull.core.metrics.Meters;
import ringpull.fetch.Delivery;
import ringpull.fetch.range.PartStream;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamThreads;

/**
 * Streams a blob from an authenticated origin to a client without storing it, and verifies it on the way. The last chunk
 * of a blob, and all of a manifest, is sent only after the digest matches.
 */
final class PassThroughAnswer {
    private static final int STEP_BYTES = 256 << 10;

    private final WantedBlob wanted;
    private final Delivery.PassThrough delivery;
    private final Output reply;
    private final MirrorContext parts;
    private final long sizeBytes;
    private final RequestedRange.Selection selection;
    private final String statedType;
    private final Proof proof;
    private final long withheldFrom;
    private long lastByteAt;

    PassThroughAnswer(WantedBlob wanted, Delivery.PassThrough delivery, Output reply, MirrorContext parts)
            throws Refusal {
        this.wanted = wanted;
        this.delivery = delivery;
        this.reply = reply;
        this.parts = parts;
        boolean manifest = wanted.blob().kind() == ContentKind.MANIFEST;
        sizeBytes = delivery.stream().sizeBytes();
        long limitBytes = manifest ? ManifestJson.BYTES_MAX : Chunk.BLOB_BYTES_MAX;
        if (sizeBytes > limitBytes && wanted.isHubs()) {
            throw Refusal.tooLarge("the file has " + sizeBytes + " bytes, and the limit is " + limitBytes);
        }
        if (sizeBytes < 0 || sizeBytes > limitBytes) {
            throw wanted.unknown(
                    Reason.MALFORMED,
                    delivery.stream().endpoint() + " reports a size of " + sizeBytes + " bytes, and the limit is "
                            + limitBytes);
        }
        selection = wanted.select(sizeBytes);
        statedType = delivery.stream().mediaType();
        proof = new Proof(wanted.digest());
        boolean part = delivery.stream() instanceof PartStream;
        withheldFrom = part ? sizeBytes : manifest ? 0 : Chunk.lastOffset(sizeBytes);
    }

    void send() throws Refusal, BreakOff, IOException, InterruptedException {
        if (delivery.stream() instanceof PartStream part) {
            sendPart(part);
            return;
        }
        if (!wanted.head()
                && parts.brokenOff().mayResume(wanted.digest(), wanted.range().isRange())) {
            throw wanted.unknown(Reason.STALLED, "a response for this blob was just aborted");
        }
        if (wanted.head() && wanted.typeIsKnown(statedType)) {
            start(wanted.type(statedType));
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
    private boolean sendEarlyBytes() throws Refusal, BreakOff, IOException, InterruptedException {
        ByteBuffer step = ByteBuffer.allocate(STEP_BYTES);
        while (proof.hashedBytes() < withheldFrom) {
            long offset = proof.hashedBytes();
            read(step.clear().limit((int) Math.min(STEP_BYTES, withheldFrom - offset)));
            proof.update(step.flip().duplicate());
            emit(offset, step);
            if (reply.started() && selection.bytes().end() <= proof.hashedBytes()) {
                return false;
            }
        }
        return true;
    }

    private void sendWithheldBytes() throws Refusal, BreakOff, IOException, InterruptedException {
        byte[] bytes = new byte[(int) (sizeBytes - withheldFrom)];
        ByteBuffer withheld = ByteBuffer.wrap(bytes);
        while (withheld.hasRemaining()) {
            read(withheld);
        }
        proof.update(withheld.flip().duplicate());
        prove();
        if (!reply.started()) {
            start(wanted.typeIsKnown(statedType) ? wanted.type(statedType) : typeOf(bytes));
        }
        emit(withheldFrom, withheld);
    }

    private MemoryBudget.Reservation reserve(long bytes) throws Refusal, BreakOff, InterruptedException {
        try {
            return MemoryBudget.current().reserve(bytes, Duration.ofNanos(maxWaitNanos()));
        } catch (MemoryBudget.Exhausted e) {
            throw broken(Reason.BUSY, String.valueOf(e.getMessage()), e);
        }
    }

    /** Sends a part that is already in memory, and needs no further verification. */
    private void sendPart(PartStream part) throws IOException, InterruptedException {
        start(wanted.type(statedType));
        if (!wanted.head()) {
            for (ByteBuffer bytes : part.bytes()) {
                reply.send(bytes);
            }
        }
    }

    /** Reads some bytes. While it waits, it sends the headers at the header timeout, and fails at the body timeout. */
    private void read(ByteBuffer step) throws Refusal, BreakOff, IOException, InterruptedException {
        OriginStream stream = delivery.stream();
        BackgroundCall<Integer> reading = new BackgroundCall<>(
                "mirror-origin", () -> StreamThreads.call(stream, () -> stream.read(step)), length -> {});
        try {
            Optional<Integer> length = Optional.empty();
            while (length.isEmpty()) {
                long left = maxWaitNanos();
                if (left <= 0) {
                    onTimeout();
                }
                length = reading.await(left);
            }
            if (length.get() <= 0) {
                throw broken(Reason.UNREACHABLE, delivery.stream().endpoint() + " ended the blob early", null);
            }
            parts.meters().received(Meters.Source.ORIGIN, length.get());
        } catch (ExecutionException e) {
            throw broken(
                    Reason.UNREACHABLE,
                    delivery.stream().endpoint() + " interrupted the transfer: " + e.getCause(),
                    e.getCause());
        } finally {
            reading.giveUp();
        }
    }

    private long maxWaitNanos() {
        long now = parts.nanoTime().getAsLong();
        return reply.started()
                ? parts.handoff().bodyWait().toNanos() - (now - lastByteAt)
                : wanted.headersDueNanos() - now;
    }

    private void onTimeout() throws Refusal, BreakOff, IOException, InterruptedException {
        if (reply.started() || !wanted.typeIsKnown(statedType)) {
            throw broken(Reason.STALLED, delivery.stream().endpoint() + " sent nothing in time", null);
        }
        start(wanted.type(statedType));
    }

    private void prove() throws Refusal, BreakOff {
        try {
            proof.finish();
        } catch (DigestMismatch e) {
            parts.meters().proofFailed(Meters.Source.ORIGIN);
            if (reply.sentBytes() > 0) {
                parts.blobs().wrongBytesLeft(wanted.digest(), delivery.stream().endpoint() + ": " + e.getMessage());
            }
            parts.journal()
                    .note(wanted.digest(), "proof", delivery.stream().endpoint(), 0, "failed: " + e.getMessage());
            throw broken(Reason.ORIGIN_INCONSISTENT, String.valueOf(e.getMessage()), e);
        }
    }

    private String typeOf(byte[] manifest) throws Refusal {
        return ManifestType.of(manifest)
                .orElseThrow(() -> wanted.unknown(Reason.NOT_MANIFEST, wanted.digest() + " is not a manifest"));
    }

    private void start(String type) throws IOException, InterruptedException {
        reply.start(wanted.status(selection), wanted.headers(type, sizeBytes, selection));
        lastByteAt = parts.nanoTime().getAsLong();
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
            start(wanted.type(statedType));
        }
        reply.send(bytes.slice((int) (from - offset), (int) (end - from)));
        lastByteAt = parts.nanoTime().getAsLong();
    }

    /** Throws a 404 if no headers were sent yet. Otherwise returns the exception that aborts the body. */
    private BreakOff broken(Reason reason, String detail, @Nullable Throwable cause) throws Refusal {
        if (!reply.started()) {
            throw wanted.unknown(reason, detail);
        }
        BreakOff breakOff = new BreakOff(reason, detail);
        if (cause != null) {
            breakOff.initCause(cause);
        }
        return breakOff;
    }
}
