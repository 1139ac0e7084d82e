package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.files.FileProblem;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.range.PartStream;

/**
 * Sends a file to a model loader after the whole file is verified. A loader checks no hash, and many keep what they have received
 * and append to it later, so an aborted response would not protect them. The response waits for as long as the download runs.
 */
final class LoaderAnswer {
    /** A blob is requested again if it is damaged, was evicted, or does not fit into the store. */
    private static final int DELIVERIES_MAX = 4;

    private final WantedBlob wanted;
    private final Loader loader;
    private final Exchange exchange;
    private final ExchangeContext context;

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
        if (isUnsafeResume()) {
            throw restart();
        }
        try (LoaderBody body = new LoaderBody(wanted, loader, exchange, context)) {
            Optional<Refusal> failure = attempt(body, loader.mayReadPart());
            for (int count = 1; failure.isPresent(); count++) {
                if (count == DELIVERIES_MAX) {
                    throw failure.get();
                }
                failure = attempt(body, false);
            }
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
        if (!mayReadPart && sendUnstored(body)) {
            return Optional.empty();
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
                    return retryIfFull(fetch.failureReason(), fetch.failureDetail());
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
                return retryIfFull(Reason.STORE_FULL, "the store is full");
            }
            case Delivery.Nowhere(Reason reason, String detail) -> {
                return retryIfFull(reason, detail);
            }
        }
    }

    private Optional<Refusal> retryIfFull(Reason reason, String detail) throws Refusal {
        if (reason != Reason.STORE_FULL) {
            throw wanted.unknown(reason, detail);
        }
        return Optional.of(wanted.unknown(reason, detail));
    }

    private static boolean awaitStored(Fetch fetch) throws InterruptedException {
        fetch.willRead();
        CountDownLatch ended = new CountDownLatch(1);
        try (var _ = FetchChanges.onEnd(fetch, ended::countDown)) {
            ended.await();
        }
        return fetch.state() == Fetch.State.VERIFIED;
    }

    private Optional<Refusal> sendStored(
            BlobFile file, Optional<FileVersion> downloaded, String mediaType, LoaderBody body)
            throws Refusal, Abort, IOException, InterruptedException {
        checkSize(file.sizeBytes());
        if (isUnsafeResume()) {
            throw Abort.unsafeResume();
        }
        ByteRange rest = body.rest();
        long end = new StoredBody(file, downloaded, rest, context).copy(body, () -> body.begin(mediaType));
        return end == rest.end()
                ? Optional.empty()
                : Optional.of(wanted.unknown(Reason.DAMAGED, "a chunk on disk is damaged, and could not be repaired"));
    }

    private boolean sendUnstored(LoaderBody body) throws Refusal, IOException, InterruptedException {
        try {
            return context.blobs()
                    .streamVerified(wanted.blob().whole(), loader.sizeBytes(), body.rest(), (bytes, _, _) -> {
                        exchange.record().unstored();
                        body.begin("");
                        body.send(bytes);
                    });
        } catch (FetchFailed e) {
            throw wanted.unknown(e.reason(), e.detail());
        }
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

    /** Whether the loader's partial file may contain wrong keep-alive bytes. */
    private boolean isUnsafeResume() {
        return loader.keepAlive() != Loader.KeepAlive.HEADERS
                && wanted.range().isResume()
                && context.blobs().isRefuted(wanted.digest());
    }

    /**
     * Answers with 200 and the full length, and then no body. A downloader discards its partial file on the 200, and retries from the
     * first byte. A client that ignores the status has nothing to append, and fails on the truncated body.
     */
    private Abort restart() throws ClientGone, InterruptedException {
        wanted.start(
                exchange.reply(),
                BlobHeaders.UNKNOWN_TYPE,
                loader.sizeBytes(),
                RequestedRange.Selection.whole(loader.sizeBytes()));
        return Abort.unsafeResume();
    }
}
