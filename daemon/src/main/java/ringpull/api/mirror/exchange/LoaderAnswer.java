package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.range.CachedPart;

/** Sends a {@link VerifiedFile} over plain HTTP. */
final class LoaderAnswer {
    private final WantedBlob wanted;
    private final Loader loader;
    private final Exchange exchange;
    private final ExchangeContext context;
    private final VerifiedFile verified;

    /** The loader's partial file may contain unverified bytes that were wrong. */
    private static final class UnsafeResume extends IOException {}

    LoaderAnswer(WantedBlob wanted, Loader loader, Exchange exchange, ExchangeContext context) {
        this.wanted = wanted;
        this.loader = loader;
        this.exchange = exchange;
        this.context = context;
        this.verified = new VerifiedFile(wanted.blob(), loader.sizeBytes(), exchange, context);
    }

    void send() throws Refusal, Abort, IOException, InterruptedException {
        if (wanted.range() instanceof RequestedRange.Many) {
            sendMany();
            return;
        }

        if (loader.early() == Loader.Early.GIVE_UP) {
            throw Refusal.unsafeResume(
                    Reason.STALLED,
                    "the responses with this file were cut too often: see the daemon's log, and load the file again");
        }
        if (loader.early() == Loader.Early.START_OVER) {
            var _ = wanted.select(loader.sizeBytes());
            throw restart(Reason.UNPROVEN);
        }
        try (LoaderBody body = new LoaderBody(wanted, loader, exchange, context)) {
            if (!relay(body)) {
                sendFile(body);
            }
        } catch (UnsafeResume e) {
            if (loader.early() == Loader.Early.STREAM) {
                throw Refusal.unsafeResume(
                        Reason.ORIGIN_INCONSISTENT,
                        "a stream of this file has had wrong bytes: read it again from its start");
            }
            throw restart(Reason.ORIGIN_INCONSISTENT);
        } catch (LoaderBody.WrongBytes e) {
            context.blobs().wrongBytesLeft(wanted.digest(), String.valueOf(e.getMessage()));
            throw new Abort(Reason.ORIGIN_INCONSISTENT, String.valueOf(e.getMessage()));
        }
    }

    private void sendFile(LoaderBody body) throws Refusal, Abort, IOException, InterruptedException {
        try {
            verified.send(new BodySender(body), loader.mayReadPart() && !body.hasBegun());
            body.finish();
        } catch (Refusal | Abort | IOException | InterruptedException e) {
            if (loader.early() == Loader.Early.STREAM) {
                body.rememberUnverified();
                // After a status that invites a retry, datasets reads the failed stream again, and takes it as ended.
                if (e instanceof Refusal && !kept().isEmpty()) {
                    throw Refusal.unsafeResume(
                            Reason.UNPROVEN,
                            "the earlier bytes of this stream cannot be verified (" + e.getMessage()
                                    + "): read it again from its start");
                }
            }
            throw e;
        }
    }

    /** Returns whether the hub has sent all of the range. */
    private boolean relay(LoaderBody body) throws IOException, InterruptedException {
        Blobs.Need need = loader.early() == Loader.Early.RANGE ? Blobs.Need.RANGE : Blobs.Need.EVERY_RANGE;
        try {
            return (loader.early() == Loader.Early.RANGE || loader.early() == Loader.Early.EVERY_RANGE)
                    && body.rest().length() > 0
                    && context.blobs().read(wanted.blob(), loader.sizeBytes(), body.rest(), need, (bytes, _, _) -> {
                        exchange.record().relayedRange();
                        body.begin("");
                        body.send(bytes);
                    });
        } catch (FetchFailed e) {
            return false; // the download has other sources for the rest
        }
    }

    private final class BodySender implements VerifiedFile.Sender {
        private final LoaderBody body;

        BodySender(LoaderBody body) {
            this.body = body;
        }

        @Override
        public boolean intercept(Delivery delivery) throws Refusal, IOException, InterruptedException {
            body.from(delivery);
            if (!(delivery instanceof Delivery.Part(CachedPart part))) {
                return false;
            }
            try (part) {
                verified.checkSize(part.sizeBytes());
                body.begin(BlobHeaders.UNKNOWN_TYPE);
                for (ByteBuffer bytes : part.bytes()) {
                    body.send(bytes);
                }
            }
            return true;
        }

        @Override
        public boolean readAlong(Fetch fetch, Duration timeout) throws IOException, InterruptedException {
            boolean mayBegin = (loader.early() == Loader.Early.DOWNLOAD || loader.early() == Loader.Early.STREAM)
                    && !wanted.range().isRange()
                    && !body.hasBegun()
                    && !fetch.isVerified();
            if (!mayBegin && !body.isUnverified()) {
                return false;
            }
            ByteRange rest = body.rest();
            try (FetchChanges changes = new FetchChanges(fetch)) {
                changes.watch(rest.offset());
                ByteRange released =
                        rest.upTo(Math.min(fetch.releasedEnd(rest.offset()), rest.offset() + StoredBody.STEP_BYTES));
                if (released.length() > 0) {
                    return sendReleased(fetch, released);
                }
                if (fetch.state() == Fetch.State.RUNNING) {
                    changes.await(timeout.toNanos());
                }
                return true;
            }
        }

        private boolean sendReleased(Fetch fetch, ByteRange released) throws ClientGone, InterruptedException {
            try (BlobFile file = fetch.open()) {
                if (file.sizeBytes() != loader.sizeBytes() || !fetch.handOff()) {
                    return false;
                }
                body.beginUnverified(fetch.mediaType());
                var _ = StoredBody.sendCopies(file, released, body, () -> false);
                return true;
            } catch (ClientGone e) {
                throw e;
            } catch (IOException e) {
                return false; // the download has discarded its file, and reports why
            }
        }

        /** Keep-alive bytes of the body need the download. */
        @Override
        public boolean mayQueue(Duration waited) {
            return loader.early() == Loader.Early.NOTHING
                    && !body.hasBegun()
                    && (loader.keepAlive() == Loader.KeepAlive.HEADERS || waited.compareTo(wanted.maxWait()) < 0);
        }

        @Override
        public boolean hasSentUnverified() {
            return body.isUnverified();
        }

        @Override
        public boolean sendStored(BlobFile file, String mediaType) throws Abort, IOException, InterruptedException {
            for (UnconfirmedBytes.Sent sent : kept()) {
                if (!file.hash(sent.bytes()).equals(sent.hash())) {
                    throw new UnsafeResume();
                }
            }
            ByteRange rest = body.rest();
            return new StoredBody(file, Optional.empty(), rest, context).copy(body, () -> body.begin(mediaType))
                    == rest.end();
        }

        @Override
        public boolean sendUnstored() throws FetchFailed, IOException, InterruptedException {
            for (UnconfirmedBytes.Sent sent : kept()) {
                MessageDigest hash = Digest.hasher();
                if (!verified.readUnstored(sent.bytes(), (bytes, _, _) -> hash.update(bytes))) {
                    return false;
                }
                if (!Digest.ofBytes(hash.digest()).equals(sent.hash())) {
                    throw new UnsafeResume();
                }
            }
            return verified.readUnstored(body.rest(), (bytes, _, _) -> {
                exchange.record().unstored();
                body.begin("");
                body.send(bytes);
            });
        }
    }

    /** Several ranges in one response come only from the store. */
    private void sendMany() throws Refusal, Abort, IOException, InterruptedException {
        Delivery delivery = context.blobs().deliver(wanted.blob().whole());
        delivery.release();
        if (!(delivery instanceof Delivery.Complete
                || (delivery instanceof Delivery.Arriving(Fetch fetch)
                        && verified.awaitStored(fetch, Optional.empty())))) {
            throw Refusal.manyRanges();
        }
        new BlobAnswer(context).send(wanted, exchange.reply());
    }

    /** The unverified bytes that the loader may have from earlier responses. */
    private List<UnconfirmedBytes.Sent> kept() {
        return loader.keepAlive() == Loader.KeepAlive.HEADERS && loader.early() != Loader.Early.STREAM
                ? List.of()
                : context.unconfirmed().before(wanted.digest(), wanted.range().firstByte(loader.sizeBytes()));
    }

    /**
     * Answers with 200 and the full length, and then no body. A downloader discards its partial file on the 200, and retries from the
     * first byte. A client that ignores the status has nothing to append, and fails on the truncated body.
     */
    private Abort restart(Reason reason) throws ClientGone, InterruptedException {
        if (!exchange.reply().started()) {
            wanted.start(
                    exchange.reply(),
                    BlobHeaders.UNKNOWN_TYPE,
                    loader.sizeBytes(),
                    RequestedRange.Selection.whole(loader.sizeBytes()));
        }
        return new Abort(
                reason,
                "the client may have kept wrong bytes of this file, so it must download it from the first byte");
    }
}
