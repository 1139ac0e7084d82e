package ringpull.fetch;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.blob.Digest;
import ringpull.blob.ProofFailed;
import ringpull.blob.ProvenBlob;
import ringpull.fetch.proof.Verdict;
import ringpull.fetch.swarm.SizeDiffers;
import ringpull.limits.FoldedLog;
import ringpull.ring.Holders.Holder;
import ringpull.ring.Member;
import ringpull.ring.MemberId;
import ringpull.store.AlreadyComplete;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.trace.BlobTrace;

/**
 * One blob's journey: neighbours first, the origin for what they lack, and a proof of the whole. Bytes that do not
 * prove are forgotten and fetched again elsewhere: from the origin alone, then from each holder alone, so that one liar
 * among many is found and harms nobody.
 *
 * <p>Owned by the one virtual thread that calls {@link #run}.
 */
final class Journey {
    private static final FoldedLog log = FoldedLog.of(Journey.class);

    private final BlobFetch fetch;
    private final BlobArrival blob;
    private final HolderChoice choice;
    private final HolderPull holders;
    private final SwarmAttempt swarm;
    private final OriginReads origins;
    private final BlobCase blame;
    private final BlobTrace trace;
    private final Digest digest;

    Journey(
            BlobFetch fetch,
            BlobArrival blob,
            HolderChoice choice,
            HolderPull holders,
            SwarmAttempt swarm,
            OriginReads origins,
            BlobCase blame,
            BlobTrace trace) {
        this.fetch = fetch;
        this.blob = blob;
        this.choice = choice;
        this.holders = holders;
        this.swarm = swarm;
        this.origins = origins;
        this.blame = blame;
        this.trace = trace;
        this.digest = trace.digest();
    }

    /**
     * Brings the blob, or ends the fetch with the reason why not.
     *
     * @param noRoom told if the store has none, before the clients hear of it
     * @param wrongBytes told if a client has bytes that are not the blob's
     */
    void run(NoRoom noRoom, WrongBytes wrongBytes) {
        try {
            Optional<StoredBlob> stored = blob.stored();
            if (stored.isPresent()) {
                fetch.foundStored(stored.get());
            } else {
                travel(wrongBytes);
            }
            blob.close();
        } catch (AlreadyComplete e) {
            swarm.leave(true);
            blob.close();
            blob.stored().ifPresentOrElse(fetch::foundStored, () -> end(new FetchFailed("defect", e.toString())));
        } catch (FetchFailed e) {
            end(e);
        } catch (StoreFull e) {
            log.warn("no room in the store for {}: the pull goes on past it. {}", digest, e.getMessage());
            noRoom.add(digest);
            end(new FetchFailed("store_full", String.valueOf(e.getMessage())));
        } catch (IOException e) {
            log.warn("the store failed while {} arrived: {}", digest, e.toString());
            end(new FetchFailed("store_failed", e.toString()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            end(new FetchFailed("stopped", "the daemon stops"));
        } catch (RuntimeException | Error e) {
            log.error("fetching {} met a defect", digest, e);
            end(new FetchFailed("defect", e.toString()));
        }
    }

    private void travel(WrongBytes wrongBytes) throws FetchFailed, StoreFull, IOException, InterruptedException {
        AskingOrder order = choice.order();
        boolean doubted = false;
        FetchFailed last = new FetchFailed("not_held", "no source is left to ask");
        while (true) {
            if (doubted && fetch.isHandedOff()) {
                throw last; // a client has bytes of it and must not get others behind them
            }
            AskingOrder.Attempt attempt = next(order, last);
            if (doubted) {
                swarm.leave(false);
                blob.forget();
            }
            try {
                Set<MemberId> used = bring(attempt);
                Optional<ProofFailed> refuted = proveAndStore();
                if (refuted.isEmpty()) {
                    return;
                }
                last = doubt(refuted.get(), attempt, used, wrongBytes);
                blame.refuted(blob.partial().orElseThrow());
                doubted = true;
                if (blob.isResumed()) {
                    order.again(attempt); // it may all come from what was there before
                } else if (used.isEmpty()) {
                    origins.next();
                } else {
                    order.refuted(attempt, choice::isSuspect);
                    origins.beginAnew();
                }
            } catch (SizeDiffers e) {
                last = new FetchFailed("size_differs", String.valueOf(e.getMessage()));
                trace.fallback("origin", last.detail());
                doubted = true;
                blob.discard();
                if (!order.originSays(e.sizeBytes())) {
                    origins.next();
                }
            } catch (FetchFailed e) {
                last = e;
                blob.goOnWithOthers();
            }
        }
    }

    /** Throws why it failed last when nobody is left to ask; a client may yet have named another origin. */
    private AskingOrder.Attempt next(AskingOrder order, FetchFailed last) throws FetchFailed {
        // Where a client has bytes from an origin, another origin may go on behind them, but no holder that disagrees.
        Optional<AskingOrder.Attempt> attempt = fetch.hasReleased() ? Optional.empty() : order.next();
        if (attempt.isPresent()) {
            return attempt.get();
        }
        if (origins.endIfNoneIsLeft()) {
            throw last;
        }
        order.origin();
        return order.next().orElseThrow();
    }

    /**
     * Brings every byte that is absent.
     *
     * @return the members that delivered some
     */
    private Set<MemberId> bring(AskingOrder.Attempt attempt)
            throws FetchFailed, StoreFull, IOException, InterruptedException {
        if (blob.openIfWhole()) {
            return Set.of();
        }
        Set<MemberId> used = attempt.holders().isEmpty() ? Set.of() : bringFromHolders(attempt);
        if (!blob.isWhole()) {
            if (!attempt.origin()) {
                throw FetchFailed.notHeld();
            }
            if (used.isEmpty()) { // also where the holders are gone: all who want it find that out together
                used = swarm.bring(origins.areFresh(), blob);
            }
            if (!blob.isWhole()) {
                origins.bring();
            }
        }
        return used;
    }

    private Set<MemberId> bringFromHolders(AskingOrder.Attempt attempt)
            throws FetchFailed, IOException, InterruptedException {
        PartialBlob partial;
        try {
            partial = blob.openAsSaid(attempt.holders().getFirst().sizeBytes());
        } catch (StoreFull e) {
            // The size is only what peers say: a false one must not pass for a full disk.
            String why = "no room for the size that peers announce: " + e.getMessage();
            trace.fallback("", why);
            if (!attempt.origin() || fetch.origins().isEmpty()) {
                throw new FetchFailed("store_full", why);
            }
            return Set.of();
        }
        List<Member> members = attempt.holders().stream().map(Holder::member).toList();
        return holders.read(partial, members, blob.byLadder(partial, members), fetch::wanted, blob::landed);
    }

    /** Empty if the blob is in the store. */
    private Optional<ProofFailed> proveAndStore() throws FetchFailed, IOException, InterruptedException {
        return switch (blob.verdict(trace.meters()::waitedForProof)) {
            case Verdict.Refuted(ProofFailed failure) -> Optional.of(failure);
            case Verdict.Unreadable(IOException failure) -> throw failure;
            case Verdict.Proven(ProvenBlob proof) -> {
                if (blob.hasPrivateTail()) {
                    swarm.leave(false);
                    blob.discard();
                    origins.next();
                    throw new FetchFailed(
                            "not_held", "private blobs are served only by their own digest, with credentials");
                }
                blob.complete(proof, fetch.origins().repositories());
                swarm.leave(true);
                blame.proven(proof, blob.liars(proof), choice.announced());
                trace.note("proof", "", proof.sizeBytes(), "proven and stored");
                blob.learnFromManifest();
                fetch.stored();
                blame.judge();
                yield Optional.empty();
            }
        };
    }

    private FetchFailed doubt(
            ProofFailed failure, AskingOrder.Attempt attempt, Set<MemberId> used, WrongBytes wrongBytes) {
        String names = attempt.holders().stream()
                .filter(holder -> used.contains(holder.member().id()))
                .map(holder -> holder.member().name())
                .collect(Collectors.joining(" "));
        String from = used.isEmpty() ? "origin" : names;
        boolean believedEarly = fetch.hasReleased();
        fetch.refuted();
        if (believedEarly) {
            blame.believedTooEarly();
        }
        if (fetch.isHandedOff()) {
            wrongBytes.left(digest, from + ": " + failure.getMessage());
        }
        trace.note("proof", from, 0, "failed: " + failure.getMessage());
        log.warn("proof failed: {}, received from {}", failure.getMessage(), from);
        blame.unproven(used, blob.isResumed());
        return new FetchFailed(
                used.isEmpty() ? "origin_inconsistent" : "unproven", String.valueOf(failure.getMessage()));
    }

    /** Clients hear of it last: then another fetch of the blob may begin. */
    private void end(FetchFailed why) {
        fetch.origins().end();
        blame.ended();
        swarm.leave(false);
        blob.close();
        trace.note("failed", "", 0, String.valueOf(why.getMessage()));
        fetch.failed(why);
    }
}
