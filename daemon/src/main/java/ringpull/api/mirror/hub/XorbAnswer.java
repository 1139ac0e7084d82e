package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.BlobHeaders;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.exchange.FetchChanges;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.Reply;
import ringpull.api.mirror.exchange.StoredBody;
import ringpull.api.mirror.hub.XetDownloads.EarlyXorbs;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.CheckedRead;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.MemoryBudget;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;

/**
 * Sends frames of one xorb, as soon as all of them are released. The client uses a response only if it is complete, and otherwise
 * repeats the request a few times. The end of the file waits for the blob's verification, and for that of {@link EarlyXorbs}.
 */
final class XorbAnswer {
    private static final FoldedLog log = FoldedLog.of(XorbAnswer.class);

    /** Clients wait two minutes or more for a byte. */
    private static final Duration KEEP_ALIVE_INTERVAL = Duration.ofMinutes(1);

    /** At most this many bytes are queued in the event loop at a time. */
    private static final int BATCH_BYTES = 4 << 20;

    /** A damaged blob is requested again, which joins its repair. */
    private static final int DELIVERIES_MAX = 3;

    private final BlobRequest blob;
    private final long sizeBytes;
    private final ByteRange bytes;
    private final EarlyXorbs early;
    private final Reply reply;
    private final ExchangeContext context;
    private final XetDownloads downloads;
    private long lastSentNanos;

    /** The number of bytes that were sent only to keep the client waiting: the first header, and then zeros. */
    private int paddedBytes;

    /** @param bytes whole frames of one xorb */
    XorbAnswer(
            BlobRequest blob,
            long sizeBytes,
            ByteRange bytes,
            EarlyXorbs early,
            Reply reply,
            ExchangeContext context,
            XetDownloads downloads) {
        this.blob = blob;
        this.sizeBytes = sizeBytes;
        this.bytes = bytes;
        this.early = early;
        this.reply = reply;
        this.context = context;
        this.downloads = downloads;
        this.lastSentNanos = System.nanoTime();
    }

    void send() throws Refusal, Abort, IOException, InterruptedException {
        try {
            for (int attempt = 0; attempt < DELIVERIES_MAX; attempt++) {
                if (send(context.blobs().deliver(blob))) {
                    return;
                }
            }
            throw failed(Reason.DAMAGED, "a chunk on disk is damaged, and could not be repaired");
        } catch (Refusal e) {
            if (e.reason() == Reason.STORE_FULL) {
                downloads.storeIsFull();
            }
            if (reply.started()) {
                throw new Abort(e.reason(), e.detail());
            }
            throw e;
        }
    }

    /** Returns false if the stored blob is damaged. */
    private boolean send(Delivery delivery) throws Refusal, Abort, IOException, InterruptedException {
        reply.from(delivery);
        switch (delivery) {
            case Delivery.Complete(BlobFile file, String _) -> {
                try (file) {
                    return sendVerified(checked(file), Optional.empty());
                }
            }
            case Delivery.Arriving(Fetch fetch) -> {
                return sendArriving(fetch);
            }
            case Delivery.PassThrough(var stream) -> {
                stream.close();
                throw failed(Reason.STORE_FULL, "the store is full: check [store] quota and min_free, and the pins");
            }
            case Delivery.Nowhere(Reason reason, String detail) -> throw failed(reason, detail);
        }
    }

    private boolean sendArriving(Fetch fetch) throws Refusal, Abort, IOException, InterruptedException {
        downloads.keepGrant(context.blobs(), blob, fetch);
        fetch.willRead();
        boolean mayBeEarly = bytes.end() < sizeBytes && downloads.mayRecordMore();
        try (FetchChanges changes = new FetchChanges(fetch)) {
            while (true) {
                changes.watch(bytes.offset());
                Fetch.State state = fetch.state(); // read first: the values of a finished download are final
                if (state == Fetch.State.VERIFIED) {
                    try (BlobFile file = fetch.open()) {
                        return sendVerified(checked(file), fetch.storedVersion());
                    }
                }
                if (state == Fetch.State.FAILED) {
                    throw failed(fetch.failureReason(), fetch.failureDetail());
                }
                if (mayBeEarly
                        && early.isOpen()
                        && fetch.releasedEnd(bytes.offset()) >= bytes.end()
                        && fetch.handOff()) {
                    try (BlobFile file = fetch.open()) {
                        sendEarly(checked(file), fetch);
                    }
                    return true;
                }
                changes.await(keepAlive());
            }
        }
    }

    private BlobFile checked(BlobFile file) throws Refusal {
        if (file.sizeBytes() != sizeBytes) {
            throw failed(
                    Reason.SIZE_DIFFERS,
                    "the file has " + file.sizeBytes() + " bytes, but the hub reports " + sizeBytes);
        }
        return file;
    }

    private boolean sendVerified(BlobFile file, Optional<FileVersion> downloaded)
            throws Refusal, Abort, IOException, InterruptedException {
        CheckedRead read = context.verifier().open(file, downloaded);
        var _ = read.refresh();
        if (!read.isIntact(bytes)) {
            read.repair();
            return false;
        }
        if (bytes.end() == sizeBytes) {
            confirmEarlyBytes(file);
        }
        startBody();
        long last = bytes.end() - 1;
        for (long batch = bytes.offset(); batch < bytes.end(); batch += BATCH_BYTES) {
            List<Reply.Frame> frames = new ArrayList<>();
            for (long at = batch; at < Math.min(bytes.end(), batch + BATCH_BYTES); at += Xorbs.FRAME_BYTES) {
                frames.add(new Reply.Frame(header(at), frame(at).upTo(last)));
            }
            reply.send(file, frames);
        }
        byte[] end = file.read(bytes.from(last));
        var _ = StoredBody.confirm(read, blob.digest(), bytes, context);
        reply.send(ByteBuffer.wrap(end));
        return true;
    }

    private void confirmEarlyBytes(BlobFile verified) throws Refusal, IOException, InterruptedException {
        for (var sent = early.closeAndPeek(); sent.isPresent(); sent = early.closeAndPeek()) {
            if (!sent.get().matches(verified)) {
                String detail = "a Xet client has received bytes of " + blob.digest()
                        + " that differ from the verified file, so its download cannot finish: load the file again";
                log.warn("{}", detail);
                throw HubRefusals.startOver(Reason.ORIGIN_INCONSISTENT, detail);
            }
            early.confirm(sent.get());
            var _ = keepAlive();
        }
    }

    /** Copies the bytes, so that the hash is that of what the client gets, even if the download rewrites its file. */
    private void sendEarly(BlobFile file, Fetch fetch) throws Abort, IOException, InterruptedException {
        int bufferBytes = Xorbs.HEADER_BYTES + Xorbs.FRAME_BYTES;
        try (var _ = MemoryBudget.current().reserve(bufferBytes, KEEP_ALIVE_INTERVAL)) {
            ByteBuffer buffer = ByteBuffer.allocate(bufferBytes);
            MessageDigest hasher = Digest.hasher();
            startBody();
            for (long at = bytes.offset(); at < bytes.end(); at += Xorbs.FRAME_BYTES) {
                int start = buffer.clear().put(header(at)).position();
                buffer.limit(start + (int) frame(at).length());
                while (buffer.hasRemaining()) {
                    if (file.channel().read(buffer, at + buffer.position() - start) < 0) {
                        throw new EOFException("the file of " + blob.digest() + " ends early");
                    }
                }
                hasher.update(buffer.array(), start, buffer.limit() - start);
                if (frame(at).end() == bytes.end() && fetch.state() == Fetch.State.VERIFIED) {
                    var _ = StoredBody.confirm(
                            context.verifier().open(file, fetch.storedVersion()), blob.digest(), bytes, context);
                }
                if (frame(at).end() == bytes.end()
                        && !early.add(new EarlyXorbs.Sent(bytes, Digest.ofBytes(hasher.digest()), fetch))) {
                    throw new Abort(
                            Reason.UNPROVEN, "the client has the end of the file, so it must wait for verified bytes");
                }
                reply.send(buffer.flip());
            }
        }
    }

    private ByteRange frame(long at) {
        return new ByteRange(at, Math.min(Xorbs.FRAME_BYTES, bytes.end() - at));
    }

    /** The part of a frame's header that is still to be sent. */
    private ByteBuffer header(long at) {
        return Xorbs.header(frame(at).length()).position(at == bytes.offset() ? paddedBytes : 0);
    }

    /**
     * Sends the headers or one byte, if the client has waited long. Verification can take hours, and a response without bytes would
     * use up the client's retries. Returns the time until the next byte is due.
     */
    private long keepAlive() throws ClientGone, InterruptedException {
        long intervalNanos = Math.min(
                KEEP_ALIVE_INTERVAL.toNanos(), context.handoff().bodyWait().toNanos());
        long leftNanos = lastSentNanos + intervalNanos - System.nanoTime();
        if (leftNanos > 0) {
            return leftNanos;
        }
        ByteRange first = frame(bytes.offset());
        if (!reply.started()) {
            start();
        } else if (paddedBytes + 1 < Xorbs.framed(first.length())) {
            byte next =
                    paddedBytes < Xorbs.HEADER_BYTES ? header(first.offset()).get() : 0;
            reply.send(ByteBuffer.wrap(new byte[] {next}));
            paddedBytes++;
        }
        lastSentNanos = System.nanoTime();
        return intervalNanos;
    }

    private void startBody() throws Abort, ClientGone, InterruptedException {
        if (paddedBytes > Xorbs.HEADER_BYTES) {
            throw new Abort(
                    Reason.STALLED, "the client has waited for minutes; its next request gets the bytes at once");
        }
        if (!reply.started()) {
            start();
        }
    }

    private void start() throws ClientGone, InterruptedException {
        ByteRange framed = Xorbs.inXorb(bytes);
        long xorbOffset = bytes.offset() / Xorbs.XORB_BYTES * Xorbs.XORB_BYTES;
        long xorbBytes = Xorbs.framed(Math.min(Xorbs.XORB_BYTES, sizeBytes - xorbOffset));
        HttpHeaders headers = new DefaultHttpHeaders()
                .set(HttpHeaderNames.CONTENT_TYPE, BlobHeaders.UNKNOWN_TYPE)
                .set(HttpHeaderNames.CONTENT_LENGTH, framed.length())
                .set(HttpHeaderNames.CONTENT_RANGE, BlobHeaders.contentRange(framed, xorbBytes));
        reply.start(HttpResponseStatus.PARTIAL_CONTENT, headers);
    }

    private static Refusal failed(Reason reason, String detail) {
        return Refusal.unknown(ContentKind.BLOB, reason, detail);
    }
}
