package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Wait;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.range.PartStream;

/**
 * Sends a file to a model loader after the whole file is verified. A loader checks no hash, and many keep what they have received
 * and append to it later, so an aborted response would not protect them. The response waits for as long as the download advances.
 */
final class LoaderAnswer {
    /** A blob is requested again if it is wrong, damaged, was evicted, or does not fit into the store. */
    private static final int DELIVERIES_MAX = 4;

    private final WantedBlob wanted;
    private final Loader loader;
    private final Exchange exchange;
    private final ExchangeContext context;

    /** Whether a download has failed verification. It is repeated once. */
    private boolean wasWrong;

    /** The loader's partial file may contain keep-alive bytes that were wrong. */
    private static final class UnsafeResume extends IOException {}

    LoaderAnswer(WantedBlob wanted, Loader loader, Exchange exchange, ExchangeContext context) {
        this.wanted = wanted;
        this.loader = loader;
        this.exchange = exchange;
        this.context = context;
    }

    void send() throws Refusal, Abort, IOException, InterruptedException {
        if (loader.sizeBytes() > Chunk.BLOB_BYTES_MAX) {
            throw Refusal.tooLarge(
                    "the file has " + loader.sizeBytes() + " bytes, and the limit is " + Chunk.BLOB_BYTES_MAX);
        }
        if (wanted.range() instanceof RequestedRange.Many) {
            sendMany();
            return;
        }

        try (LoaderBody body = new LoaderBody(wanted, loader, exchange, context)) {
            Optional<Refusal> failure = attempt(body, loader.mayReadPart());
            for (int count = 1; failure.isPresent(); count++) {
                if (count == DELIVERIES_MAX) {
                    throw failure.get();
                }
                failure = attempt(body, false);
            }
        } catch (UnsafeResume e) {
            throw restart();
        } catch (LoaderBody.WrongBytes e) {
            context.blobs().wrongBytesLeft(wanted.digest(), String.valueOf(e.getMessage()));
            throw new Abort(Reason.ORIGIN_INCONSISTENT, String.valueOf(e.getMessage()));
        } catch (Refusal e) {
            if (exchange.reply().started()) {
                throw new Abort(e.reason(), e.detail());
            }
            throw e;
        }
    }

    /** Sends as much as one delivery allows. Returns the cause if that is not all, and another may help. */
    private Optional<Refusal> attempt(LoaderBody body, boolean mayReadPart)
            throws Refusal, Abort, IOException, InterruptedException {
        try {
            if (!mayReadPart && sendUnstored(body)) {
                return Optional.empty();
            }
        } catch (FetchFailed e) {
            return retryOrFail(e.reason(), e.detail());
        }
        Delivery delivery = context.blobs()
                .deliver(mayReadPart ? wanted.blob() : wanted.blob().whole());
        body.from(delivery);
        switch (delivery) {
            case Delivery.Complete(BlobFile file, String mediaType) -> {
                try (file) {
                    return sendStored(file, Optional.empty(), mediaType, body);
                }
            }
            case Delivery.Arriving(Fetch fetch) -> {
                if (!awaitStored(fetch)) {
                    return retryOrFail(fetch.failureReason(), fetch.failureDetail());
                }
                BlobFile file;
                try {
                    file = fetch.open();
                } catch (IOException e) {
                    return Optional.of(wanted.unknown(Reason.STORE_FAILED, FileProblem.describe(e)));
                }
                try (file) {
                    return sendStored(file, fetch.storedVersion(), fetch.mediaType(), body);
                }
            }
            case Delivery.PassThrough(PartStream part) -> {
                try (part) {
                    checkSize(part.sizeBytes());
                    body.begin(part.mediaType());
                    for (ByteBuffer bytes : part.bytes()) {
                        body.send(bytes);
                    }
                    return Optional.empty();
                }
            }
            case Delivery.PassThrough(var stream) -> {
                stream.close();
                return retryOrFail(Reason.STORE_FULL, "the store is full");
            }
            case Delivery.Nowhere(Reason reason, String detail) -> {
                return retryOrFail(reason, detail);
            }
        }
    }

    private Optional<Refusal> retryOrFail(Reason reason, String detail) throws Refusal {
        boolean isWrong = reason == Reason.ORIGIN_INCONSISTENT || reason == Reason.UNPROVEN;
        if (isWrong && !wasWrong) {
            wasWrong = true;
        } else if (reason != Reason.STORE_FULL) {
            throw wanted.unknown(reason, detail);
        }
        return Optional.of(wanted.unknown(reason, detail));
    }

    private boolean awaitStored(Fetch fetch) throws Refusal, InterruptedException {
        fetch.willRead();
        CountDownLatch ended = new CountDownLatch(1);
        try (var _ = FetchChanges.onEnd(fetch, ended::countDown)) {
            long received = -1;
            long advancedNanos = 0;
            while (!ended.await(1, TimeUnit.SECONDS)) {
                long now = context.timeouts().clock().getAsLong();
                // A complete file is being verified, which has no time limit.
                if (fetch.receivedBytes() != received || received == loader.sizeBytes()) {
                    received = fetch.receivedBytes();
                    advancedNanos = now;
                } else if (now - advancedNanos > context.timeouts().nanos(Wait.LOADER_STALL)) {
                    throw wanted.unknown(
                            Reason.STALLED,
                            "no source has sent data for minutes: see ringpull trace " + wanted.digest());
                }
            }
        }
        return fetch.state() == Fetch.State.VERIFIED;
    }

    private Optional<Refusal> sendStored(
            BlobFile file, Optional<FileVersion> downloaded, String mediaType, LoaderBody body)
            throws Refusal, Abort, IOException, InterruptedException {
        checkSize(file.sizeBytes());
        for (UnconfirmedBytes.Sent sent : kept()) {
            if (!file.hash(sent.bytes()).equals(sent.hash())) {
                throw new UnsafeResume();
            }
        }
        ByteRange rest = body.rest();
        long end = new StoredBody(file, downloaded, rest, context).copy(body, () -> body.begin(mediaType));
        return end == rest.end()
                ? Optional.empty()
                : Optional.of(wanted.unknown(Reason.DAMAGED, "a chunk on disk is damaged, and could not be repaired"));
    }

    /** Returns false if the file may fit into the store. */
    private boolean sendUnstored(LoaderBody body) throws FetchFailed, IOException, InterruptedException {
        for (UnconfirmedBytes.Sent sent : kept()) {
            MessageDigest hash = Digest.hasher();
            if (!readUnstored(sent.bytes(), (bytes, _, _) -> hash.update(bytes))) {
                return false;
            }
            if (!Digest.ofBytes(hash.digest()).equals(sent.hash())) {
                throw new UnsafeResume();
            }
        }
        return readUnstored(body.rest(), (bytes, _, _) -> {
            exchange.record().unstored();
            body.begin("");
            body.send(bytes);
        });
    }

    private boolean readUnstored(ByteRange bytes, Blobs.Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        return context.blobs().streamVerified(wanted.blob().whole(), loader.sizeBytes(), bytes, sink);
    }

    private void checkSize(long sizeBytes) throws Refusal {
        if (sizeBytes != loader.sizeBytes()) {
            throw wanted.unknown(
                    Reason.SIZE_DIFFERS,
                    "the file has " + sizeBytes + " bytes, but the hub reports " + loader.sizeBytes());
        }
    }

    /** Several ranges in one response come only from the store. */
    private void sendMany() throws Refusal, Abort, IOException, InterruptedException {
        Delivery delivery = context.blobs().deliver(wanted.blob().whole());
        BlobAnswer.release(delivery);
        if (!(delivery instanceof Delivery.Complete
                || (delivery instanceof Delivery.Arriving(Fetch fetch) && awaitStored(fetch)))) {
            throw Refusal.manyRanges();
        }
        new BlobAnswer(context).send(wanted, exchange.reply());
    }

    /** The unverified bytes that the loader may have from earlier responses. */
    private List<UnconfirmedBytes.Sent> kept() {
        return loader.keepAlive() == Loader.KeepAlive.HEADERS
                ? List.of()
                : context.unconfirmed().before(wanted.digest(), wanted.range().firstByte(loader.sizeBytes()));
    }

    /**
     * Answers with 200 and the full length, and then no body. A downloader discards its partial file on the 200, and retries from the
     * first byte. A client that ignores the status has nothing to append, and fails on the truncated body.
     */
    private Abort restart() throws ClientGone, InterruptedException {
        if (!exchange.reply().started()) {
            wanted.start(
                    exchange.reply(),
                    BlobHeaders.UNKNOWN_TYPE,
                    loader.sizeBytes(),
                    RequestedRange.Selection.whole(loader.sizeBytes()));
        }
        return new Abort(
                Reason.ORIGIN_INCONSISTENT,
                "the client may have kept wrong bytes of this file, so it must download it from the first byte");
    }
}
