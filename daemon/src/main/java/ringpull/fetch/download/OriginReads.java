package ringpull.fetch.download;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Timeouts;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.source.NamedOrigins;
import ringpull.fetch.source.OriginOpener;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.transport.Transport;

/**
 * Downloads the missing bytes of a blob from the origins that clients named, trying them in order. Used by the download
 * thread.
 */
final class OriginReads implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(OriginReads.class);

    private final NamedOrigins origins;
    private final Origin origin;
    private final OriginOpener opener;
    private final PartialDownload blob;
    private final BlobTrace trace;
    private final Timeouts timeouts;

    /**
     * The number of origins that have failed since the last {@link #restart}, which is also the index of the current
     * one.
     */
    private int tried;

    private FetchFailed last = FetchFailed.notHeld();

    /** The failure of one of those origins that may pass. */
    private Optional<OriginException> temporary = Optional.empty();

    private OriginPull.Successor successor = OriginPull.Successor.NONE;

    OriginReads(
            NamedOrigins origins,
            Origin origin,
            Transport transport,
            PartialDownload blob,
            BlobTrace trace,
            Timeouts timeouts) {
        this.opener = new OriginOpener(origin, transport, timeouts);
        this.origins = origins;
        this.origin = origin;
        this.blob = blob;
        this.trace = trace;
        this.timeouts = timeouts;
    }

    /** Sets what continues a long download from the first origin. */
    void handOverTo(OriginPull.Successor next) {
        successor = next;
    }

    /** Whether no origin has failed yet. */
    boolean areFresh() {
        return tried == 0;
    }

    /**
     * Rejects the current origin's bytes or reported size. Moves on to the next origin, unless this one has other
     * endpoints to try.
     */
    void next() {
        Optional<BlobRequest> present = origins.get(tried);
        boolean hasOthers =
                present.isPresent() && origin.markSuspect(present.get().source().orElseThrow(), trace.digest());
        tried += hasOthers ? 0 : 1;
    }

    /** Makes all origins eligible again. */
    void restart() {
        tried = 0;
        last = FetchFailed.notHeld();
        temporary = Optional.empty();
    }

    /** Moves on to the next origin, because the current one has failed for this node, or for a member that read it for this node. */
    void failed(OriginException failure) {
        tried++;
        trace.fallback("origin", String.valueOf(failure.getMessage()));
        if (failure instanceof OriginException.Denied) {
            log.warn("the origin denied access to {}: {}", trace.digest(), failure.getMessage());
        }
        last = new FetchFailed(failure.reason(), String.valueOf(failure.getMessage()));
        if (blob.originWait().isTemporary(failure)) {
            temporary = Optional.of(failure);
        }
    }

    /**
     * Waits if all origins have failed, and one may recover. Returns whether they should be tried again.
     *
     * @param hasNewHolder ends the wait early
     */
    boolean awaitRecovery(BooleanSupplier hasNewHolder) throws InterruptedException {
        BooleanSupplier hasOther = () -> origins.get(tried).isPresent();
        if (temporary.isEmpty()
                || hasOther.getAsBoolean()
                || !blob.originWait()
                        .await(temporary.get(), () -> hasOther.getAsBoolean() || hasNewHolder.getAsBoolean())) {
            return false;
        }
        restart();
        return true;
    }

    /** Returns whether all origins have been tried, and if so stops further clients from joining the download. */
    boolean endIfNoneIsLeft() {
        return origins.endUnlessMoreThan(tried);
    }

    /** Requests the missing bytes for a later {@link #download}, and returns whether the origin answers within the timeout. */
    boolean openAhead(Duration timeout) throws InterruptedException {
        Optional<BlobRequest> request = origins.get(tried);
        long offset = blob.partial().map(PartialBlob::presentPrefixBytes).orElse(0L);
        return request.isPresent() && opener.openAhead(request.get(), offset, timeout);
    }

    /**
     * @param holders supplies the holders that may take over from a silent origin
     * @throws FetchFailed with the last origin's error, if no origin delivers the blob
     * @throws OriginOpener.HolderIsFaster if one of the holders should take over
     */
    void download(Supplier<List<Holder>> holders) throws FetchFailed, StoreFull, IOException, InterruptedException {
        for (var request = origins.get(tried); request.isPresent(); request = origins.get(tried)) {
            try {
                downloadFrom(request.get(), holders);
                return;
            } catch (OriginException e) {
                failed(e);
            }
        }
        throw last;
    }

    private void downloadFrom(BlobRequest request, Supplier<List<Holder>> holders)
            throws OriginException, StoreFull, IOException, InterruptedException {
        new OriginPull(request, origin, blob, trace, areFresh() ? successor : OriginPull.Successor.NONE, timeouts)
                .run(rest -> opener.open(request, rest.offset(), holders));
    }

    /** Cancels a request that was made ahead and not used. */
    @Override
    public void close() {
        opener.close();
    }
}
