package ringpull.fetch.proof;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ProofFailed;
import ringpull.core.blob.ProvenBlob;
import ringpull.core.hash.HashThreads;
import ringpull.store.PartialBlob;

/**
 * Verifies one blob during its download: against a ladder while a trusted one is available, otherwise sequentially. The
 * download thread starts and ends the verification; other threads may also call {@link #landed}.
 */
public final class Proving {
    private final ProofListener listener;
    private final LadderSearch ladders;
    private final HashThreads hashing;
    private final LongSupplier nanoTime;
    private final BlockingQueue<Verdict> verdicts = new ArrayBlockingQueue<>(1);

    private volatile @Nullable ProofTrail trail;
    private volatile @Nullable LinkProof links;

    /** @param listener notified of chunks that may be sent to clients, and of successful verification */
    public Proving(ProofListener listener, LadderSearch ladders, HashThreads hashing, LongSupplier nanoTime) {
        this.listener = listener;
        this.ladders = ladders;
        this.hashing = hashing;
        this.nanoTime = nanoTime;
    }

    /** Starts or restarts the verification, resuming after the part of the blob that is already hashed. */
    public void begin(PartialBlob blob) throws IOException {
        close();
        verdicts.clear();
        links = LinkProof.kept(blob, listener, hashing).orElse(null);
        trail = new ProofTrail(blob, blob.digest(), hashing, new ProofTrail.Outcome() {
            @Override
            public void proven(ProvenBlob proof) {
                Proving.this.proven(proof);
            }

            @Override
            public void refuted(ProofFailed failure) {
                verdicts.add(new Verdict.Refuted(failure));
            }

            @Override
            public void unreadable(IOException failure) {
                verdicts.add(new Verdict.Unreadable(failure));
            }
        });
    }

    /**
     * Switches to a ladder from one of these holders, if one is needed and available.
     *
     * @return the checker for the chunks that the holders send; null if there is no ladder
     */
    public @Nullable LinkProof byLadder(PartialBlob blob, List<Member> holders)
            throws IOException, InterruptedException {
        LinkProof known = links;
        if (known != null && known.isSettled()) {
            return known;
        }
        Optional<LadderSearch.Found> found = ladders.first(holders, blob.sizeBytes());
        if (found.isPresent()) {
            LinkProof fresh = LinkProof.by(found.get(), blob, listener, hashing);
            links = fresh;
            if (found.get().told().isSigned()) {
                ladders.seekAgreement(fresh, found.get().author(), holders);
            }
            if (known != null) {
                known.close();
            }
        }
        return links;
    }

    private void proven(ProvenBlob proof) {
        listener.proven();
        verdicts.add(new Verdict.Proven(proof));
    }

    /** Signals that more bytes are present. */
    public void landed() {
        ProofTrail inOrder = trail;
        if (inOrder != null && !byLinks()) {
            inOrder.advance();
        }
        listener.progressed();
    }

    private boolean byLinks() {
        LinkProof byLadder = links;
        return byLadder != null && byLadder.credible();
    }

    /**
     * Waits for the verification result. Every byte must be present.
     *
     * @param waited receives the waiting time in nanoseconds
     */
    public Verdict verdict(LongConsumer waited) throws IOException, InterruptedException {
        long whole = nanoTime.getAsLong();
        LinkProof byLadder = links;
        if (byLadder != null && byLadder.credible()) {
            try {
                byLadder.finish().ifPresent(this::proven);
            } catch (IOException e) {
                return new Verdict.Unreadable(e);
            }
        }
        landed();
        Verdict verdict = verdicts.take();
        waited.accept(nanoTime.getAsLong() - whole);
        return verdict;
    }

    /** Returns the members that the verified blob shows to have sent wrong chunks or a false ladder. */
    public Set<Member> liars(ProvenBlob proven) {
        LinkProof byLadder = links;
        return byLadder == null ? Set.of() : byLadder.liars(proven);
    }

    public void close() throws IOException {
        ProofTrail inOrder = trail;
        LinkProof byLadder = links;
        trail = null;
        links = null;
        if (byLadder != null) {
            byLadder.close();
        }
        if (inOrder != null) {
            inOrder.close();
        }
    }
}
