package ringpull.fetch.download;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.Fault;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Suspects;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.FoldedLog;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;

/** Determines which sources are at fault when a blob fails verification. Used by the download thread. */
final class DownloadEvidence {
    private static final FoldedLog log = FoldedLog.of(DownloadEvidence.class);

    private final PendingEvidence cases;
    private final Suspects suspects;
    private final Reputation reputation;
    private final HashThreads threads;
    private final BlobStore store;
    private final BlobTrace trace;
    private final Evidence evidence;
    private final Digest digest;

    DownloadEvidence(PendingEvidence cases, HashThreads threads, BlobStore store, BlobTrace trace) {
        this.cases = cases;
        this.suspects = cases.suspects();
        this.reputation = cases.reputation();
        this.threads = threads;
        this.store = store;
        this.trace = trace;
        this.digest = trace.digest();
        this.evidence = cases.of(digest);
    }

    /** The record of which source delivered which bytes. */
    Evidence evidence() {
        return evidence;
    }

    /**
     * Records a digest mismatch, and blames the source if there was only one.
     *
     * @param used the members that delivered bytes; empty if everything came from the origin
     * @param resumed whether some bytes are from an earlier attempt or from before a restart; if so, no source is
     *     blamed
     */
    void unverified(Set<MemberId> used, boolean resumed) {
        trace.meters().verificationFailed(used.isEmpty() ? Meters.Source.ORIGIN : Meters.Source.PEER);
        if (used.isEmpty() && !resumed) {
            reputation.report(new Fault.OriginWrong(digest));
        }
        if (used.size() == 1 && !resumed) {
            suspects.add(digest, used);
        }
    }

    /**
     * Records that bytes were released from a download that failed verification, which disables early release for this
     * blob.
     */
    void releasedTooEarly() {
        suspects.neverEarly(digest);
    }

    /** Saves evidence of the bytes that failed verification, before they are discarded. */
    void refuted(PartialBlob blob) throws IOException, InterruptedException {
        try (BlobFile file = blob.open()) {
            threads.call(() -> {
                evidence.refuted(file);
                return true;
            });
        }
    }

    /**
     * Blames the members whose chunks, ladder or announced size contradict the verified blob.
     *
     * @param holders the members that announce the blob
     */
    void verified(VerifiedBlob verified, Set<Member> liars, List<Holder> holders) {
        evidence.compareWithVerified(verified.ladder());
        long sizeBytes = verified.sizeBytes();
        for (Member liar : liars) {
            suspects.add(digest, Set.of(liar.id()));
            reputation.report(new Fault.FalseLadder(liar.id(), digest));
            trace.meters().verificationFailed(Meters.Source.PEER);
            trace.note("proof", liar.name(), 0, "failed: it sent wrong data or a wrong ladder");
            log.warn("{} sent wrong data or a wrong ladder for {}", liar.name(), digest);
        }
        for (Holder holder : holders) {
            if (holder.sizeBytes() != sizeBytes) {
                suspects.add(digest, Set.of(holder.member().id()));
                trace.fallback(
                        holder.member().name(),
                        "announces " + holder.sizeBytes() + " bytes, and the blob has " + sizeBytes);
            }
        }
    }

    /**
     * Compares the evidence of earlier mismatches with the verified blob, to find the sources at fault. Runs in the
     * background on a hash thread, because it is CPU-intensive.
     */
    void judge() {
        if (!evidence.hasSuspects()) {
            return;
        }
        var task = trace.meters().beginTask();
        try {
            threads.execute(() -> {
                try (task;
                        BlobFile file = store.open(digest).orElse(null)) {
                    if (file != null) {
                        evidence.compareWithVerified(file);
                    }
                } catch (ClosedByInterruptException | InterruptedException e) {
                    Thread.currentThread().interrupt(); // the daemon is shutting down
                } catch (IOException | RuntimeException e) {
                    log.warn("cannot determine which source sent wrong data for {}", digest, e);
                }
            });
        } catch (RejectedExecutionException e) {
            task.close();
            log.debug("the daemon stopped before the sources of {} were checked", digest);
        }
    }

    /**
     * Called when the download fails. Keeps the evidence of a mismatch, so that a later download can find who was at
     * fault.
     */
    void ended() {
        if (evidence.isRefuted()) {
            cases.keep(digest, evidence);
        }
    }
}
