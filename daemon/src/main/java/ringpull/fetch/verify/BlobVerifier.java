package ringpull.fetch.verify;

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
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.hash.HashThreads;
import ringpull.store.PartialBlob;

/**
 * Verifies one blob during its download: against a ladder while a trusted one is available, otherwise sequentially. The
 * download thread starts and ends the verification; other threads may also call {@link #landed}.
 */
public final class BlobVerifier {
    private final ProofListener listener;
    private final LadderSearch ladders;
    private final HashThreads hashing;
    private final LongSupplier nanoTime;
    private final BlockingQueue<Verdict> verdicts = new ArrayBlockingQueue<>(1);

    private volatile @Nullable SequentialVerifier trail;
    private volatile @Nullable LadderVerifier links;

    /** @param listener notified of chunks that may be sent to clients, and of successful verification */
    public BlobVerifier(ProofListener listener, LadderSearch ladders, HashThreads hashing, LongSupplier nanoTime) {
        this.listener = listener;
        this.ladders = ladders;
        this.hashing = hashing;
        this.nanoTime = nanoTime;
    }

    /** Starts or restarts the verification, resuming after the part of the blob that is already hashed. */
    public void begin(PartialBlob blob) throws IOException {
        close();
        verdicts.clear();
        links = LadderVerifier.kept(blob, listener, hashing).orElse(null);
        trail = new SequentialVerifier(blob, blob.digest(), hashing, new SequentialVerifier.Outcome() {
            @Override
            public void proven(VerifiedBlob proof) {
                BlobVerifier.this.proven(proof);
            }

            @Override
            public void refuted(DigestMismatch failure) {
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
    public @Nullable LadderVerifier byLadder(PartialBlob blob, List<Member> holders)
            throws IOException, InterruptedException {
        LadderVerifier known = links;
        if (known != null && known.isSettled()) {
            return known;
        }
        Optional<LadderSearch.Found> found = ladders.first(holders, blob.sizeBytes());
        if (found.isPresent()) {
            LadderVerifier fresh = LadderVerifier.by(found.get(), blob, listener, hashing);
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

    private void proven(VerifiedBlob proof) {
        listener.proven();
        verdicts.add(new Verdict.Proven(proof));
    }

    /** Signals that more bytes are present. */
    public void landed() {
        SequentialVerifier inOrder = trail;
        if (inOrder != null && !byLinks()) {
            inOrder.advance();
        }
        listener.progressed();
    }

    private boolean byLinks() {
        LadderVerifier byLadder = links;
        return byLadder != null && byLadder.credible();
    }

    /**
     * Waits for the verification result. Every byte must be present.
     *
     * @param waited receives the waiting time in nanoseconds
     */
    public Verdict verdict(LongConsumer waited) throws IOException, InterruptedException {
        long whole = nanoTime.getAsLong();
        LadderVerifier byLadder = links;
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
    public Set<Member> liars(VerifiedBlob proven) {
        LadderVerifier byLadder = links;
        return byLadder == null ? Set.of() : byLadder.liars(proven);
    }

    public void close() throws IOException {
        SequentialVerifier inOrder = trail;
        LadderVerifier byLadder = links;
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
