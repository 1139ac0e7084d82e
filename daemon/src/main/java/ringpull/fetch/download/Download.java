package ringpull.fetch.download;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.OriginReason;
import ringpull.core.blob.Reason;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.limits.FoldedLog;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.OriginCause;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.origin.SizeDiffers;
import ringpull.fetch.source.HolderChoice;
import ringpull.fetch.source.OriginOpener;
import ringpull.fetch.source.SourceOrder;
import ringpull.fetch.unstored.StoreBypass;
import ringpull.fetch.verify.VerificationResult;
import ringpull.store.AlreadyComplete;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;

/**
 * Downloads one blob, verifies it and stores it, unless it is stored already or can be rebuilt from a base.
 *
 * <p>The bytes come from many sources, but the digest covers only the whole blob. A mismatch does not show which source was wrong, so a
 * plain retry could fail forever on one dishonest holder. Even the size that a holder announces may be false.
 *
 * <p>A download is therefore a series of <em>attempts</em>, which {@link SourceOrder} supplies. An attempt reads through the swarm,
 * from holders that agree on the size. If it includes the origin, it then reads the rest directly from there. When a source only fails,
 * the next attempt can use the chunks received so far. After a digest mismatch they are discarded, and the blob is downloaded from the
 * origin alone and then from each holder alone, which isolates the wrong source. An attempt that has resumed a partial file is first
 * repeated, because the earlier bytes may be the only cause.
 *
 * <p>Clients may read during the download, which restricts the retries. Once bytes are released to clients, only an origin may
 * continue, because another holder might disagree with them. If a client has received bytes of an attempt that ends in a mismatch, the
 * download fails, so that no response combines them with those of another attempt.
 *
 * <p>Owned by the virtual thread that calls {@link #run}, the <em>download thread</em>. It reports a failure to the {@link BlobFetch}
 * after it has left the swarm and closed the file, because another download of the blob may then start. See docs/design/downloads.md.
 */
final class Download {
    private static final FoldedLog log = FoldedLog.of(Download.class);

    private final BlobFetch fetch;
    private final PartialDownload blob;
    private final Rebuild rebuild;
    private final HolderChoice choice;

    private final SwarmAttempt swarm;
    private final OriginReads origins;
    private final DownloadEvidence blame;
    private final BlobTrace trace;
    private final Digest digest;

    Download(BlobFetch fetch, Rebuild rebuild, Downloads.Components parts) {
        this.fetch = fetch;
        this.rebuild = rebuild;
        this.blob = parts.blob();
        this.choice = parts.choice();
        this.swarm = parts.swarm();
        this.origins = parts.reads();
        this.blame = parts.blame();
        this.trace = parts.trace();
        this.digest = trace.digest();
    }

    /**
     * Downloads the blob, or marks the fetch as failed with a reason.
     *
     * @param bypass notified if the store is full, before clients see the failure
     * @param wrongBytes notified if a client has received bytes of a download that failed verification
     * @param mismatch called for each attempt that fails verification
     */
    void run(StoreBypass bypass, WrongBytes wrongBytes, Runnable mismatch) {
        try {
            Optional<StoredBlob> stored = blob.stored();
            if (stored.isPresent()) {
                fetch.foundStored(stored.get());
            } else if (!isRebuilt()) {
                downloadWithRetries(wrongBytes, mismatch);
            }
            blob.close();
        } catch (AlreadyComplete e) {
            swarm.leave(true);
            blob.close();
            blob.stored().ifPresentOrElse(fetch::foundStored, () -> end(new FetchFailed(Reason.DEFECT, e.toString())));
        } catch (FetchFailed e) {
            end(e);
        } catch (StoreFull e) {
            endAsFull(bypass, e);
        } catch (IOException e) {
            if (StoreFull.isCause(e)) {
                endAsFull(bypass, e);
            } else {
                log.warn("store error while downloading {}: {}", digest, e.toString());
                end(new FetchFailed(Reason.STORE_FAILED, blob.reportFault(e)));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            end(new FetchFailed(Reason.STOPPED, "the daemon is stopping, or rm has cancelled the download"));
        } catch (RuntimeException | Error e) {
            log.error("internal error while downloading {}", digest, e);
            end(new FetchFailed(Reason.DEFECT, e.toString()));
        }
    }

    private void endAsFull(StoreBypass bypass, Exception cause) {
        log.warn("store is full; streaming {} without caching it. {}", digest, cause.getMessage());
        bypass.noteFull(digest);
        end(new FetchFailed(Reason.STORE_FULL, String.valueOf(cause.getMessage())));
    }

    private boolean isRebuilt() throws FetchFailed, IOException, InterruptedException {
        try (rebuild) {
            Optional<VerifiedBlob> verified = rebuild.run();
            if (verified.isPresent()) {
                store(verified.get());
            }
            return verified.isPresent();
        }
    }

    private void downloadWithRetries(WrongBytes wrongBytes, Runnable mismatch)
            throws FetchFailed, StoreFull, IOException, InterruptedException {
        var _ = choice.search();
        SourceOrder order = choice.order();
        trace.originBecause(choice.whyNone());
        boolean hadMismatch = false;
        FetchFailed last = new FetchFailed(Reason.NOT_HELD, "all sources failed");
        while (true) {
            if (hadMismatch && fetch.isHandedOff()) {
                throw last; // a client has bytes of the failed attempt; do not append others
            }
            SourceOrder.Attempt attempt = next(order, last, hadMismatch);
            if (hadMismatch) {
                swarm.leave(false);
                blob.forget();
            }
            try {
                Set<MemberId> used = download(attempt, order, !hadMismatch);
                Optional<DigestMismatch> refuted = verifyAndStore();
                if (refuted.isEmpty()) {
                    return;
                }
                mismatch.run();
                last = mismatchFailure(refuted.get(), attempt, used, wrongBytes);
                blame.refuted(blob.partial().orElseThrow());
                hadMismatch = true;
                if (blob.isResumed()) {
                    order.again(attempt); // the bytes from before this attempt may be the only cause
                } else if (used.isEmpty()) {
                    origins.next();
                } else {
                    trace.originBecause(choice.avoided());
                    order.refuted(attempt, choice::isSuspect);
                    origins.restart();
                }
            } catch (SizeDiffers e) {
                last = new FetchFailed(Reason.SIZE_DIFFERS, String.valueOf(e.getMessage()));
                trace.fallback("origin", last.detail());
                hadMismatch = true;
                trace.originBecause(choice.avoided());
                blob.discard();
                if (!order.originReports(e.sizeBytes())) {
                    origins.next();
                }
            } catch (OriginOpener.HolderIsFaster e) {
                trace.fallback("origin", String.valueOf(e.getMessage()));
                order.again(new SourceOrder.Attempt(List.of(e.holder()), true));
                blob.goOnWithOthers();
            } catch (FetchFailed e) {
                last = e;
                blob.goOnWithOthers();
            }
        }
    }

    /**
     * Returns the next attempt, which may use an origin that a client has named in the meantime, or one whose pause has ended. Throws the last
     * failure if no source is left.
     */
    private SourceOrder.Attempt next(SourceOrder order, FetchFailed last, boolean hadMismatch)
            throws FetchFailed, InterruptedException {
        // Once bytes are released to clients, only an origin may continue the download: another holder might disagree
        // with them.
        Optional<SourceOrder.Attempt> attempt = fetch.hasReleased() ? Optional.empty() : order.next();
        if (attempt.isPresent()) {
            return attempt.get();
        }
        boolean mayUseHolders = !hadMismatch && !fetch.hasReleased();
        List<Holder> tried = holdersOfThisSize();
        if (origins.awaitRecovery(() -> mayUseHolders && !tried.containsAll(holdersOfThisSize()))) {
            swarm.startOver();
            List<Holder> holders = mayUseHolders ? holdersOfThisSize() : List.of();
            return new SourceOrder.Attempt(
                    holders.stream()
                            .filter(holder ->
                                    holder.sizeBytes() == holders.getFirst().sizeBytes())
                            .toList(),
                    true);
        }
        if (origins.endIfNoneIsLeft()) {
            throw last;
        }
        order.origin();
        return order.next().orElseThrow();
    }

    /**
     * Downloads all missing bytes.
     *
     * @param mayUseAnyHolder whether holders outside the attempt may take over from a silent origin
     * @return the members that delivered any of them
     */
    private Set<MemberId> download(SourceOrder.Attempt attempt, SourceOrder order, boolean mayUseAnyHolder)
            throws FetchFailed, StoreFull, IOException, InterruptedException {
        if (blob.openIfWhole()) {
            return Set.of();
        }
        try (origins) {
            Set<MemberId> used = swarm.download(openFor(attempt), attempt.origin() && origins.areFresh());
            if (!blob.isWhole()) {
                if (!attempt.origin()) {
                    throw FetchFailed.notHeld();
                }
                order.last(swarm.wereHoldersLeft() ? attempt.holders() : List.of());
                origins.download(() -> mayUseAnyHolder && !fetch.hasReleased() ? holdersOfThisSize() : List.of());
            }
            return used;
        }
    }

    private List<Holder> holdersOfThisSize() {
        Optional<Long> size = blob.partial().map(PartialBlob::sizeBytes);
        return choice.withSpared().stream()
                .filter(holder -> holder.sizeBytes() == size.orElse(holder.sizeBytes()))
                .toList();
    }

    /** Opens the file with the size that the attempt's holders announce. Returns the holders, or none if it does not fit. */
    private List<Holder> openFor(SourceOrder.Attempt attempt) throws FetchFailed, IOException, InterruptedException {
        try {
            if (!attempt.holders().isEmpty()) {
                blob.openWithAnnouncedSize(attempt.holders().getFirst().sizeBytes());
            }
            return attempt.holders();
        } catch (StoreFull e) {
            // The size is only announced by members, and a false size must not be mistaken for a full disk.
            String why = "not enough space for the size that peers announce: " + e.getMessage();
            trace.fallback("", why);
            trace.originBecause(new OriginCause(OriginReason.STORE_FULL));
            if (!attempt.origin() || fetch.origins().isEmpty()) {
                throw new FetchFailed(Reason.STORE_FULL, why);
            }
            return List.of();
        }
    }

    /** Verifies the blob and stores it. Returns empty on success, or the digest mismatch. */
    private Optional<DigestMismatch> verifyAndStore() throws FetchFailed, IOException, InterruptedException {
        VerificationHook.await(digest);
        return switch (blob.verdict(trace.meters()::waitedForVerification)) {
            case VerificationResult.Refuted(DigestMismatch failure) -> Optional.of(failure);
            case VerificationResult.Unreadable(IOException failure) -> throw failure;
            case VerificationResult.Verified(VerifiedBlob verified) -> {
                store(verified);
                yield Optional.empty();
            }
        };
    }

    private void store(VerifiedBlob verified) throws IOException {
        blob.complete(verified, fetch.origins().repositories());
        swarm.leave(true);
        blame.verified(verified, blob.liars(verified), choice.announced());
        trace.note("proof", "", verified.sizeBytes(), "verified and stored");
        blob.learnFromManifest();
        fetch.stored();
        blame.judge();
        rebuild.stored();
    }

    private FetchFailed mismatchFailure(
            DigestMismatch failure, SourceOrder.Attempt attempt, Set<MemberId> used, WrongBytes wrongBytes) {
        String names = attempt.holders().stream()
                .filter(holder -> used.contains(holder.member().id()))
                .map(holder -> holder.member().name())
                .collect(Collectors.joining(" "));
        String from = used.isEmpty() ? "origin" : names;
        boolean releasedEarly = fetch.hasReleased();
        fetch.refuted();
        if (releasedEarly) {
            blame.releasedTooEarly();
        }
        if (fetch.isHandedOff()) {
            wrongBytes.left(digest, from + ": " + failure.getMessage());
        }
        trace.note("proof", from, 0, "failed: " + failure.getMessage());
        log.warn("verification failed: {}, received from {}", failure.getMessage(), from);
        blame.unverified(used, blob.isResumed());
        return new FetchFailed(
                used.isEmpty() ? Reason.ORIGIN_INCONSISTENT : Reason.UNPROVEN, String.valueOf(failure.getMessage()));
    }

    /** Cleans up after a failure. Clients are notified last, because another download of the blob may then start. */
    private void end(FetchFailed why) {
        fetch.origins().end();
        blame.ended();
        swarm.leave(false);
        blob.close();
        trace.note("failed", "", 0, String.valueOf(why.getMessage()));
        fetch.failed(why);
    }
}
