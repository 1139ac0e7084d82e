package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Reason;
import ringpull.fetch.Fetch;

/**
 * Sends a blob to a client while it is being downloaded. Headers are delayed until bytes can follow, so that a failed
 * download has a status. At the header timeout they are sent if the size is known. At the body timeout the next piece is read
 * from the origin; if the origin does not respond, the response is aborted.
 */
final class ArrivingAnswer implements AutoCloseable {
    private final WantedBlob wanted;
    private final Fetch fetch;
    private final ResponseSink reply;
    private final ExchangeContext context;
    private final FetchChanges changes;
    private final ClientKeepAlive keepAlive;
    private @Nullable BlobFile file;
    private long receivedBytes;
    private long advancedNanos = System.nanoTime();

    /** The first bytes, if they came from the origin before the headers were sent. */
    private @Nullable ByteBuffer firstPiece;

    /** The values of the response headers. */
    record Head(long sizeBytes, RequestedRange.Selection selection, String type) {}

    ArrivingAnswer(WantedBlob wanted, Fetch fetch, ResponseSink reply, ExchangeContext context) {
        this.wanted = wanted;
        this.fetch = fetch;
        this.reply = reply;
        this.context = context;
        this.changes = new FetchChanges(fetch);
        this.keepAlive = new ClientKeepAlive(wanted, context);
    }

    void send() throws Refusal, Abort, IOException, InterruptedException {
        refuseResume();
        if (!wanted.head()) {
            fetch.willRead();
        }
        if (wanted.range().isRange()) {
            fetch.want(wanted.range().firstByte(fetch.sizeBytes().orElse(0)));
        }
        Head head = awaitHead();
        start(head);
        if (!wanted.head()) {
            sendBody(head, head.selection.bytes().offset());
        }
    }

    /** Continues a response at this offset. If no bytes were sent yet, the headers were not sent either. */
    void resume(Head head, long offset) throws Refusal, Abort, IOException, InterruptedException {
        fetch.want(offset);
        if (!reply.started()) {
            start(awaitHead());
        }
        sendBody(head, offset);
    }

    private void start(Head head) throws ClientGone, InterruptedException {
        wanted.start(reply, head.type, head.sizeBytes, head.selection);
        keepAlive.restartTimeout();
    }

    /** A client whose response was just aborted would fail its pull after a second timeout. */
    private void refuseResume() throws Refusal {
        if (!wanted.resumesAborted(context.aborted())) {
            return;
        }
        long offset = wanted.range().firstByte(fetch.sizeBytes().orElse(Long.MAX_VALUE));
        if (fetch.releasedEnd(offset) <= offset && fetch.state() != Fetch.State.VERIFIED) {
            throw wanted.refusal(
                    Reason.STALLED,
                    "no data was verified before the timeout; the download continues in the background");
        }
    }

    private Head awaitHead() throws Refusal, IOException, InterruptedException {
        boolean originTried = wanted.head();
        long extraNanos = 0;
        while (true) {
            long offset = firstByte(fetch.sizeBytes());
            changes.watch(offset);
            Fetch.State state = fetch.state(); // read first: the values of a finished download are final
            OptionalLong size = fetch.sizeBytes();
            if (firstByte(size) != offset) {
                continue;
            }
            if (size.isPresent() && isReliable(size.getAsLong())) {
                RequestedRange.Selection selection = wanted.select(size.getAsLong());
                Optional<String> type = type(state, size.getAsLong(), selection.bytes());
                if (type.isPresent()) {
                    return new Head(size.getAsLong(), selection, type.get());
                }
            }
            if (state == Fetch.State.FAILED) {
                throw wanted.refusal(fetch.failureReason(), fetch.failureDetail());
            }
            extraNanos = size.isEmpty() ? Math.max(extraNanos, context.overloadNanos(wanted)) : 0;
            long left = wanted.headersDueNanos() + extraNanos - System.nanoTime();
            refuseIfPausedBeyond(left);
            if (left <= 0) {
                // A false size aborts the body, so it needs a response that has one.
                return headAtTimeout(extraNanos > 0 && !wanted.head() ? fetch.listedSizeBytes() : size);
            }
            if (!originTried && keepAlive.leftNanos() <= 0 && size.isPresent()) {
                Optional<Head> early = earlyHead(size.getAsLong());
                if (early.isPresent()) {
                    return early.get();
                }
                originTried = true;
                continue;
            }
            changes.await(originTried || size.isEmpty() ? left : Math.min(left, Math.max(1, keepAlive.leftNanos())));
        }
    }

    /** A client that cannot outlast the origin's pause learns the cause at once. */
    private void refuseIfPausedBeyond(long leftNanos) throws Refusal {
        Optional<Fetch.Pause> pause = fetch.pause();
        if (pause.isPresent() && (leftNanos <= 0 || pause.get().untilNanos() - System.nanoTime() > leftNanos)) {
            throw wanted.refusal(pause.get().reason(), pause.get().detail());
        }
    }

    /** The offset of the first requested byte, which may depend on the blob's size. */
    private long firstByte(OptionalLong size) {
        return size.isPresent() ? Math.min(wanted.range().firstByte(size.getAsLong()), size.getAsLong()) : 0;
    }

    /**
     * Whether a response may rely on this size. Members may report a false size, and an empty body or a 416 could not be
     * corrected.
     */
    private boolean isReliable(long size) {
        return fetch.isSizeSure() || (size > 0 && wanted.range().firstByte(size) < size);
    }

    /** Returns the Content-Type if headers may be sent: the requested bytes are all available, or are arriving. */
    private Optional<String> type(Fetch.State state, long size, ByteRange bytes) throws Refusal, IOException {
        long released = fetch.releasedEnd(bytes.offset());
        boolean verified = fetch.isVerified();
        String sourceType = fetch.mediaType();
        if (!wanted.typeIsKnown(sourceType)) {
            return verified ? Optional.of(wanted.type(sourceType, file(size))) : Optional.empty();
        }
        boolean running = state != Fetch.State.FAILED;
        if (wanted.head()) {
            return verified || (running && fetch.isSizeSure())
                    ? Optional.of(wanted.type(sourceType))
                    : Optional.empty();
        }
        boolean isAll = released >= bytes.end() && (bytes.length() > 0 || verified);
        if (!isAll && !(running && released > bytes.offset())) {
            return Optional.empty();
        }
        file(size); // a file that cannot be opened is an error status, too
        return Optional.of(wanted.type(sourceType));
    }

    /** Starts the response with a keep-alive piece, for a client that would time out before any bytes are released. */
    private Optional<Head> earlyHead(long size) throws Refusal, InterruptedException {
        String sourceType = fetch.mediaType();
        RequestedRange.Selection selection = wanted.select(size);
        if (!wanted.typeIsKnown(sourceType)) {
            return Optional.empty();
        }
        ByteRange bytes = selection.bytes();
        Optional<ByteBuffer> piece = keepAlive.originPiece(size, bytes.offset(), bytes.end());
        firstPiece = piece.orElse(null);
        return piece.map(any -> new Head(size, selection, wanted.type(sourceType)));
    }

    /** Handles the header timeout when no bytes are available. */
    private Head headAtTimeout(OptionalLong size) throws Refusal {
        String sourceType = fetch.mediaType();
        if (size.isEmpty() || !isReliable(size.getAsLong()) || !wanted.typeIsKnown(sourceType)) {
            throw wanted.refusal(
                    Reason.STALLED,
                    "timeout while waiting for the blob's size and type; the download continues in the background");
        }
        return new Head(size.getAsLong(), wanted.select(size.getAsLong()), wanted.type(sourceType));
    }

    private void sendBody(Head head, long from) throws Abort, IOException, InterruptedException {
        ByteRange bytes = head.selection.bytes();
        long offset = from;
        ByteBuffer first = firstPiece;
        if (first != null) {
            offset += send(first);
        }
        while (offset < bytes.end()) {
            changes.watch(offset);
            Fetch.State state = fetch.state();
            if (state == Fetch.State.VERIFIED) {
                sendStored(file(head.sizeBytes), bytes.from(from), offset);
                return;
            }
            // The blob may be stored during a long write, and its file must then be checked before the last byte.
            long limit = bytes.end() - offset <= StoredBody.SMALL_BYTES
                    ? bytes.end()
                    : Math.min(offset + StoredBody.STEP_BYTES, bytes.end() - 1);
            long released = Math.min(fetch.releasedEnd(offset), limit);
            if (keepAlive.hasSent() && fetch.releasedEnd(0) < head.sizeBytes) {
                released = Math.min(released, Chunk.lastOffset(head.sizeBytes)); // held back until the comparison
            }
            if (released > offset && fetch.handOff()) {
                BlobFile open = file(head.sizeBytes);
                compare(open, released);
                reply.send(open, new ByteRange(offset, released - offset));
                offset = released;
                keepAlive.restartTimeout();
                continue;
            }
            if (state == Fetch.State.FAILED) {
                throw new Abort(fetch.failureReason(), fetch.failureDetail());
            }
            long left = keepAlive.leftNanos();
            if (left > 0) {
                changes.await(left);
                continue;
            }
            Optional<ByteBuffer> piece = keepAlive.originPiece(head.sizeBytes, offset, bytes.end());
            if (piece.isPresent()) {
                offset += send(piece.get());
            } else if (waitsLonger()) {
                keepAlive.restartTimeout();
            } else if (fetch.releasedEnd(offset) <= offset) {
                String waited = TimeUnit.NANOSECONDS.toSeconds(wanted.maxWait().toNanos()) + " s";
                throw new Abort(
                        Reason.STALLED,
                        "no data was verified for " + waited
                                + ", and no registry sent any over TLS; the download continues");
            }
        }
    }

    /** A client without a fallback waits for as long as the download advances. */
    private boolean waitsLonger() {
        long now = System.nanoTime();
        if (fetch.receivedBytes() != receivedBytes) {
            receivedBytes = fetch.receivedBytes();
            advancedNanos = now;
        }
        return now - advancedNanos < wanted.patience().toNanos();
    }

    private void sendStored(BlobFile open, ByteRange bytes, long offset)
            throws Abort, IOException, InterruptedException {
        compare(open, bytes.end());
        if (new StoredBody(open, fetch.storedVersion(), bytes, context).send(reply, offset, () -> {}) < bytes.end()) {
            throw new Abort(Reason.DAMAGED, "a chunk on disk is damaged");
        }
    }

    private int send(ByteBuffer piece) throws ClientGone, InterruptedException {
        int length = piece.remaining();
        reply.send(piece);
        keepAlive.restartTimeout();
        return length;
    }

    /** Checks, before the last chunk is sent, that the keep-alive pieces match the verified blob. */
    private void compare(BlobFile open, long end) throws Abort, IOException {
        if (end <= Chunk.lastOffset(open.sizeBytes())) {
            return;
        }
        if (!keepAlive.matches(open)) {
            String why = "the keep-alive bytes sent to a client differ from the verified blob";
            context.blobs().wrongBytesLeft(wanted.digest(), why);
            throw new Abort(Reason.ORIGIN_INCONSISTENT, why);
        }
    }

    /**
     * Opens the file. Call this only after bytes are released: until then, a download that detects a false size starts a
     * new file.
     */
    private BlobFile file(long sizeBytes) throws IOException {
        BlobFile open = file;
        if (open == null) {
            open = fetch.open();
            file = open;
        }
        if (open.sizeBytes() != sizeBytes) {
            throw new IOException(wanted.digest() + " has " + open.sizeBytes() + " bytes, not " + sizeBytes);
        }
        return open;
    }

    @Override
    public void close() throws IOException {
        changes.close();
        BlobFile open = file;
        if (open != null) {
            open.close();
        }
    }
}
