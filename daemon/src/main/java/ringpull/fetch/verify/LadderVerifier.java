package ringpull.fetch.verify;

import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderProof;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.hash.HashThreads;
import ringpull.store.PartialBlob;
import ringpull.store.PartialBlob.KeptProof;

/**
 * Checks a blob's chunks against a ladder as they arrive, in any order and on all cores. The ladder comes from a
 * holder, or was stored with the partial blob. Thread-safe.
 *
 * <p>A chunk that does not match is rejected, and its holder is no longer used. A holder's ladder is trusted until a
 * chunk from its own author contradicts it, or two holders contradict it on the same chunk. A stored ladder of unknown
 * author is distrusted at the first mismatch, and this node's own ladder never. Who is at fault is certain only once
 * the whole blob is verified. Matching chunks are released to clients if another host confirms their rungs, or if the
 * ladder is this node's own.
 */
public final class LadderVerifier implements AutoCloseable {
    /** The ladder is no longer trusted once this many holders contradict it on the same chunk. */
    private static final int CONTRADICTIONS_MAX = 2;

    private final KeptProof kept;
    private final LadderProof proof;
    private final PartialBlob partial;
    private final ProofListener listener;
    private final BlobFile file;
    private final HashThreads hashing;
    private final Map<Integer, Set<Member>> contradictions = new HashMap<>();

    /** Chunks whose rungs were confirmed by a host other than the author's. */
    private final BitSet vouched = new BitSet();

    private boolean closed;

    /** The member that sent the ladder; null if the ladder was stored with the partial blob. */
    private volatile @Nullable Member author;

    private volatile boolean credible = true;

    private LadderVerifier(
            KeptProof kept, @Nullable Member author, PartialBlob partial, ProofListener listener, HashThreads hashing)
            throws IOException {
        this.kept = kept;
        this.author = author;
        this.proof = kept.proof();
        this.partial = partial;
        this.listener = listener;
        this.hashing = hashing;
        this.file = partial.open();
        proof.accept(partial.rungs());
    }

    /** Resumes from the state saved by an earlier attempt or before a restart; empty if none was saved. */
    static Optional<LadderVerifier> kept(PartialBlob partial, ProofListener listener, HashThreads hashing)
            throws IOException {
        Optional<KeptProof> kept = partial.keptProof();
        if (kept.isEmpty()) {
            return Optional.empty();
        }
        LadderVerifier links = new LadderVerifier(kept.get(), null, partial, listener, hashing);
        links.extendFront();
        links.release(links.proof.matched());
        return Optional.of(links);
    }

    /** Starts checking against the ladder that a holder sent. */
    static LadderVerifier by(LadderSearch.Found found, PartialBlob partial, ProofListener listener, HashThreads hashing)
            throws IOException {
        Ladder ladder = found.told().ladder();
        // Chunks that already matched an identical ladder are not checked again.
        KeptProof proof = partial.keptProof()
                .filter(kept -> kept.proof().ladder().equals(ladder))
                .orElseGet(() -> new KeptProof(new LadderProof(partial.digest(), ladder), false));
        partial.keep(proof);
        return new LadderVerifier(proof, found.author(), partial, listener, hashing);
    }

    /** Whether the ladder is still trusted. */
    public boolean credible() {
        return credible;
    }

    /** Whether there is no need to request a ladder, because this one is this node's own or has a known author. */
    boolean isSettled() {
        return kept.own() || author != null;
    }

    long sizeBytes() {
        return proof.ladder().sizeBytes();
    }

    /**
     * Compares the ladder with one from another host, and releases the matched chunks on which both agree.
     *
     * @return whether the ladders are identical
     */
    boolean witness(Ladder other) {
        synchronized (vouched) {
            int last = Chunk.count(sizeBytes()) - 1;
            for (int chunk = 0; chunk < last; chunk++) {
                if (proof.ladder().hasLinkOf(other, chunk)) {
                    vouched.set(chunk);
                }
            }
        }
        release(proof.matched());
        return proof.ladder().equals(other);
    }

    /**
     * Releases those of the given chunks that are present and have matched, provided that another host confirms them or
     * the ladder is this node's own.
     */
    public void release(BitSet chunks) {
        BitSet free = proof.matched();
        free.and(chunks);
        synchronized (vouched) {
            if (!kept.own()) {
                free.and(vouched);
            }
            if (closed || !credible || free.isEmpty()) {
                return;
            }
            for (int chunk = free.nextSetBit(0); chunk >= 0; chunk = free.nextSetBit(chunk + 1)) {
                free.set(chunk, partial.has(chunk));
            }
            if (kept.own()) {
                listener.releaseVerified(free);
            } else {
                listener.release(free);
            }
        }
    }

    /**
     * Checks chunks that are written but not yet marked present. Blocks until they are hashed.
     *
     * @return the chunks that do not match
     */
    public BitSet check(BitSet chunks) throws IOException, InterruptedException {
        return hashing.call(() -> proof.check(file, chunks));
    }

    /**
     * Extends the partial blob's rungs (its hash states at chunk boundaries) over the contiguous prefix of matched
     * chunks. Call it after marking these chunks present.
     */
    public synchronized void extendFront() {
        if (credible) {
            proof.extend(partial.rungs());
        }
    }

    /** Records that a chunk from this member does not match the ladder. */
    public synchronized void contradicted(int chunk, Member by) {
        Set<Member> all = contradictions.computeIfAbsent(chunk, c -> new HashSet<>());
        all.add(by);
        boolean nobodys = author == null || by.equals(author);
        if (!kept.own() && (nobodys || all.size() >= CONTRADICTIONS_MAX)) {
            credible = false;
        }
    }

    /** Checks the remaining chunks and completes the verification; empty on a mismatch. Every byte must be present. */
    Optional<VerifiedBlob> finish() throws IOException, InterruptedException {
        BitSet rest = proof.unproven();
        if (!rest.isEmpty() && !check(rest).isEmpty()) {
            synchronized (this) {
                credible = false;
            }
            return Optional.empty();
        }
        return Optional.of(proof.finish());
    }

    /**
     * Returns the members that the verified blob shows to be at fault: the author if the ladder was false, otherwise
     * the members whose chunks contradicted it.
     */
    synchronized Set<Member> liars(VerifiedBlob proven) {
        if (!proven.ladder().equals(proof.ladder())) {
            Member liar = author;
            return liar == null ? Set.of() : Set.of(liar);
        }
        return contradictions.values().stream().flatMap(Set::stream).collect(Collectors.toUnmodifiableSet());
    }

    @Override
    public void close() throws IOException {
        synchronized (vouched) {
            closed = true;
        }
        file.close();
    }
}
