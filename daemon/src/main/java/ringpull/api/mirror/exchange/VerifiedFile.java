package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Reason;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Wait;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;

/**
 * Gets a file for a model loader, and passes it on after all of it is verified. A loader checks no hash, and many keep what they have
 * received, so an aborted response would not protect them. Only a sender that can
 * take bytes back reads along. This waits for as long as the download advances.
 */
public final class VerifiedFile {
    /** A blob is requested again if it is wrong, damaged, was evicted, or cannot be stored or read. */
    private static final int DELIVERIES_MAX = 4;

    private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(1);
    private static final Duration TURN_INTERVAL = Duration.ofMillis(25);

    private final BlobRequest blob;
    private final long sizeBytes;
    private final Exchange exchange;
    private final ExchangeContext context;

    /** Whether a download has failed verification. It is repeated once. */
    private boolean wasWrong;

    private Optional<ShardTurns.Turn> turn = Optional.empty();

    /** Sends the client's bytes of the file. After a failure it is called again, and continues. */
    public interface Sender {
        /** Returns false if the file is damaged. */
        boolean sendStored(BlobFile file, String mediaType) throws Abort, IOException, InterruptedException;

        /** Calls {@link #readUnstored}, and returns its result. */
        boolean sendUnstored() throws FetchFailed, IOException, InterruptedException;

        /** Sends some bytes of a running download, or waits up to this time for them. Returns false if it has done neither. */
        default boolean readAlong(Fetch fetch, Duration timeout) throws IOException, InterruptedException {
            return false;
        }

        /** Whether {@link #readAlong} has sent anything. */
        default boolean hasSentUnverified() {
            return false;
        }

        /** Whether the client, which has waited this long, can be kept alive while other shards are downloaded first. */
        default boolean mayQueue(Duration waited) {
            return false;
        }

        /** Sees each delivery first. Returns true if it has sent and released it. */
        default boolean intercept(Delivery delivery) throws Refusal, IOException, InterruptedException {
            return false;
        }
    }

    /** @param sizeBytes as the hub reports it */
    public VerifiedFile(BlobRequest blob, long sizeBytes, Exchange exchange, ExchangeContext context) {
        this.blob = blob;
        this.sizeBytes = sizeBytes;
        this.exchange = exchange;
        this.context = context;
    }

    /** @param mayReadPart whether the first delivery may be a {@link Delivery.Part} */
    public void send(Sender sender, boolean mayReadPart) throws Refusal, Abort, IOException, InterruptedException {
        try {
            Optional<Refusal> failure = attempt(sender, mayReadPart);
            for (int count = 1; failure.isPresent(); count++) {
                if (count == DELIVERIES_MAX) {
                    throw failure.get();
                }
                endTurn();
                failure = attempt(sender, false);
            }
        } finally {
            endTurn();
        }
    }

    /** Starts the download for a client that is about to request the file. A shard must wait for its turn instead. */
    public void startUnlessShard() throws InterruptedException {
        turn = context.turns().join(blob, sizeBytes);
        if (turn.isEmpty()) {
            context.blobs().startEarly(blob);
        }
        endTurn();
    }

    /** A file that a member has does not use the link to the hub. */
    private void awaitTurn(Sender sender) throws InterruptedException {
        turn = context.turns().join(blob, sizeBytes);
        if (turn.isPresent() && context.blobs().isHeld(blob.digest())) {
            endTurn();
        }
        long startNanos = System.nanoTime();
        boolean mayStart = turn.isEmpty();
        while (!mayStart) {
            mayStart = context.blobs().isStored(blob.digest())
                    || turn.orElseThrow().await(TURN_INTERVAL)
                    || !sender.mayQueue(Duration.ofNanos(System.nanoTime() - startNanos));
        }
    }

    private void endTurn() {
        turn.ifPresent(ShardTurns.Turn::close);
        turn = Optional.empty();
    }

    /** Sends as much as one delivery allows. Returns the cause if that is not all, and another may help. */
    private Optional<Refusal> attempt(Sender sender, boolean mayReadPart)
            throws Refusal, Abort, IOException, InterruptedException {
        try {
            if (!mayReadPart && sender.sendUnstored()) {
                return Optional.empty();
            }
        } catch (FetchFailed e) {
            return retryOrFail(e.reason(), e.detail());
        }
        if (!mayReadPart && sender.mayQueue(Duration.ZERO)) {
            awaitTurn(sender);
        }
        Delivery delivery = context.blobs().deliver(mayReadPart ? blob : blob.whole());
        exchange.reply().from(delivery);
        if (sender.intercept(delivery)) {
            return Optional.empty();
        }
        return switch (delivery) {
            case Delivery.Complete(BlobFile file, String mediaType) -> sendAndClose(file, mediaType, sender);
            case Delivery.Arriving(Fetch fetch) -> {
                turn.ifPresent(own -> own.started(fetch));
                if (!awaitStored(fetch, Optional.of(sender))) {
                    wasWrong |= sender.hasSentUnverified(); // a second download would not correct those bytes

                    yield retryOrFail(fetch.failureReason(), fetch.failureDetail());
                }
                BlobFile file;
                try {
                    file = fetch.open();
                } catch (IOException e) {
                    yield Optional.of(failed(Reason.STORE_FAILED, FileProblem.describe(e)));
                }
                yield sendAndClose(file, fetch.mediaType(), sender);
            }
            case Delivery.PassThrough pass -> {
                pass.stream().close();
                yield retryOrFail(pass.reason(), pass.detail());
            }
            case Delivery.Part _, Delivery.Manifest _ -> {
                delivery.release();
                yield retryOrFail(Reason.STORE_FULL, "the store cannot take it");
            }
            case Delivery.Nowhere(Reason reason, String detail) -> retryOrFail(reason, detail);
        };
    }

    private Optional<Refusal> retryOrFail(Reason reason, String detail) throws Refusal {
        boolean isWrong = reason == Reason.ORIGIN_INCONSISTENT || reason == Reason.UNPROVEN;
        if (isWrong && !wasWrong) {
            wasWrong = true;
        } else if (!reason.isOfStore()) {
            throw failed(reason, detail);
        }
        return Optional.of(failed(reason, detail));
    }

    boolean awaitStored(Fetch fetch, Optional<Sender> sender) throws Refusal, IOException, InterruptedException {
        fetch.willRead();
        CountDownLatch ended = new CountDownLatch(1);
        try (var _ = FetchChanges.onEnd(fetch, ended::countDown)) {
            long received = -1;
            long advancedNanos = 0;
            while (fetch.state() == Fetch.State.RUNNING) {
                boolean hasRead = sender.isPresent() && sender.get().readAlong(fetch, PROGRESS_INTERVAL);
                if (ended.await(hasRead ? 0 : PROGRESS_INTERVAL.toNanos(), TimeUnit.NANOSECONDS)) {
                    break;
                }
                long now = context.timeouts().clock().getAsLong();
                // A complete file is being verified, which has no time limit.
                if (fetch.receivedBytes() != received || received == sizeBytes) {
                    received = fetch.receivedBytes();
                    advancedNanos = now;
                } else if (now - advancedNanos > context.timeouts().nanos(Wait.LOADER_STALL)) {
                    throw failed(
                            Reason.STALLED, "no source has sent data for minutes: see ringpull trace " + blob.digest());
                }
                exchange.reply().downloadStalled(now - advancedNanos);
                refuseIfLimited(fetch);
            }
        } finally {
            exchange.reply().downloadStalled(0);
        }
        return fetch.state() == Fetch.State.VERIFIED;
    }

    /** A loader is told of a long rate limit, because it can wait for that itself, or use its own token. */
    private void refuseIfLimited(Fetch fetch) throws Refusal {
        long longNanos = 2 * Retry.longestPause(context.timeouts()).toNanos();
        Optional<Fetch.Pause> limit = fetch.pause()
                .filter(pause -> pause.reason() == Reason.BUSY && pause.untilNanos() - System.nanoTime() > longNanos);
        if (limit.isPresent() && !exchange.reply().started()) {
            throw failed(Reason.BUSY, limit.get().detail());
        }
    }

    private Optional<Refusal> sendAndClose(BlobFile file, String mediaType, Sender sender)
            throws Refusal, Abort, IOException, InterruptedException {
        endTurn();
        try (file) {
            checkSize(file.sizeBytes());
            return sender.sendStored(file, mediaType)
                    ? Optional.empty()
                    : Optional.of(failed(Reason.DAMAGED, "a chunk on disk is damaged, and could not be repaired"));
        } catch (BlobFile.Unreadable e) {
            return Optional.of(failed(Reason.STORE_FAILED, FileProblem.describe(e)));
        }
    }

    /** Reads verified bytes past a full or failing store. Returns false, and reads nothing, if the store may take the file. */
    public boolean readUnstored(ByteRange bytes, Blobs.Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        return context.blobs().read(blob.whole(), sizeBytes, bytes, Blobs.Need.VERIFIED, sink);
    }

    void checkSize(long actualBytes) throws Refusal {
        if (actualBytes != sizeBytes) {
            throw failed(
                    Reason.SIZE_DIFFERS, "the file has " + actualBytes + " bytes, but the hub reports " + sizeBytes);
        }
    }

    private Refusal failed(Reason reason, String detail) {
        return Refusal.of(blob.kind(), reason, detail);
    }
}
