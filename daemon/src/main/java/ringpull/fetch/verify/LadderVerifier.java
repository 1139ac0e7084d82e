package ringpull.fetch.verify;

import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.hash.HashThreads;
import ringpull.store.PartialBlob;
import ringpull.store.PartialBlob.SavedVerification;

/**
 * Checks a blob's chunks against a ladder as they arrive, in any order. The ladder comes from a holder, or was stored with
 * the partial blob. Thread-safe.
 *
 * <p>A chunk that does not match is rejected, and its sender is no longer used. A holder's ladder is trusted until a chunk
 * from the origin contradicts it, or two members contradict it on the same chunk, or its author does before another host has
 * confirmed it. A stored ladder of
 * unknown author is distrusted at the first mismatch, and this node's own ladder never. Who is at fault is certain only once
 * the whole blob is verified. Matching chunks are released to clients if another host confirms their rungs, or if the
 * ladder is this node's own.
 */
public final class LadderVerifier implements AutoCloseable {
    /** The ladder is no longer trusted once this many holders contradict it on the same chunk. */
    private static final int CONTRADICTIONS_MAX = 2;

    /** The number of chunks that one thread checks at a time when they are read back from the file. */
    private static final int BATCH_CHUNKS = LadderVerification.LANES;

    private final SavedVerification kept;
    private final LadderVerification verification;
    private final PartialBlob partial;
    private final VerificationListener listener;
    private final BlobFile file;
    private final HashThreads hashing;
    private final long fingerprint;
    private final Map<Integer, Set<Member>> contradictions = new HashMap<>();
    private final Set<Member> contradictingHolders = new HashSet<>();

    /** Chunks whose rungs were confirmed by a host other than the author's. */
    private final BitSet vouched = new BitSet();

    /** Whether a host other than the author's has signed the same ladder. */
    private volatile boolean isConfirmed;

    private boolean closed;

    /** The member that sent the ladder; null if the ladder was stored with the partial blob. */
    private volatile @Nullable Member author;

    private volatile boolean isSigned;
    private volatile boolean credible = true;

    private LadderVerifier(
            SavedVerification kept,
            @Nullable Member author,
            PartialBlob partial,
            VerificationListener listener,
            HashThreads hashing)
            throws IOException {
        this.kept = kept;
        this.author = author;
        this.verification = kept.verification();
        this.partial = partial;
        this.listener = listener;
        this.hashing = hashing;
        this.fingerprint = verification.ladder().fingerprint();
        this.file = partial.open();
        verification.accept(partial.rungs());
    }

    /** Resumes from the state saved by an earlier attempt or before a restart; empty if none was saved. */
    static Optional<LadderVerifier> kept(PartialBlob partial, VerificationListener listener, HashThreads hashing)
            throws IOException {
        Optional<SavedVerification> kept = partial.savedVerification();
        if (kept.isEmpty()) {
            return Optional.empty();
        }
        LadderVerifier links = new LadderVerifier(kept.get(), null, partial, listener, hashing);
        links.verification.extend(partial.rungs());
        links.release(links.verification.matched());
        return Optional.of(links);
    }

    /** Starts checking against the ladder that a holder sent. */
    static LadderVerifier by(
            LadderSearch.Found found, PartialBlob partial, VerificationListener listener, HashThreads hashing)
            throws IOException {
        Ladder ladder = found.offer().ladder();
        // Chunks that already matched an identical ladder are not checked again.
        SavedVerification verification = partial.savedVerification()
                .filter(kept -> kept.verification().ladder().equals(ladder))
                .orElseGet(() -> new SavedVerification(new LadderVerification(partial.digest(), ladder), false));
        partial.keep(verification);
        LadderVerifier links = new LadderVerifier(verification, found.author(), partial, listener, hashing);
        links.isSigned = found.isSigned();
        return links;
    }

    /** Whether the ladder is still trusted. */
    public boolean credible() {
        return credible;
    }

    /** Whether a false ladder could be traced to its author, or the ladder cannot be false. */
    public boolean isAccountable() {
        return isSigned || kept.own();
    }

    /** Whether there is no need to request a ladder, because this one is this node's own or has a known author. */
    boolean isSettled() {
        return kept.own() || author != null;
    }

    public long fingerprint() {
        return fingerprint;
    }

    long sizeBytes() {
        return verification.ladder().sizeBytes();
    }

    /**
     * Compares the ladder with one from another host, and releases the matched chunks on which both agree.
     *
     * @return whether the ladders are identical
     */
    boolean witness(Ladder other) {
        boolean isSame = verification.ladder().equals(other);
        isConfirmed |= isSame;
        synchronized (vouched) {
            int last = Chunk.count(sizeBytes()) - 1;
            for (int chunk = 0; chunk < last; chunk++) {
                if (verification.ladder().hasLinkOf(other, chunk)) {
                    vouched.set(chunk);
                }
            }
        }
        release(verification.matched());
        return isSame;
    }

    /**
     * Releases those of these matched chunks that are present, provided that another host confirms them or
     * the ladder is this node's own.
     */
    private void release(BitSet free) {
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

    /** Starts to check a chunk as it is received. */
    public LadderVerification.Link link(int chunk) {
        return verification.link(chunk);
    }

    /** Records that a chunk has matched and is present, and releases it if that is allowed. */
    public void matched(int chunk, LadderVerification.Link link) {
        link.record();
        if (credible && verification.isVerified(chunk)) {
            synchronized (vouched) {
                if (!closed) { // the next attempt must hash its own bytes
                    verification.extend(partial.rungs());
                }
            }
            BitSet one = new BitSet();
            one.set(chunk);
            release(one);
        }
    }

    /** Records that a chunk from the origin, or one that its signed statement confirms, does not match the ladder. */
    public void contradictedByOrigin() {
        if (!kept.own()) {
            credible = false;
        }
    }

    /** Records that a chunk from this member does not match the ladder. */
    public synchronized void contradicted(int chunk, Member by, boolean isHolder) {
        if (isHolder) {
            contradictingHolders.add(by);
        }
        Set<Member> all = contradictions.computeIfAbsent(chunk, c -> new HashSet<>());
        all.add(by);
        boolean isUnsupported = author == null || (by.equals(author) && !isConfirmed);
        if (!kept.own() && (isUnsupported || all.size() >= CONTRADICTIONS_MAX)) {
            credible = false;
        }
    }

    /** Checks the remaining chunks in parallel and completes the verification; empty on a mismatch. Every byte must be present. */
    Optional<VerifiedBlob> finish() throws IOException, InterruptedException {
        BitSet rest = verification.unverified();
        List<Callable<BitSet>> batches = new ArrayList<>();
        for (int from = rest.nextSetBit(0); from >= 0; from = rest.nextSetBit(from + BATCH_CHUNKS)) {
            int first = from;
            batches.add(() -> check(rest, first));
        }
        if (!hashing.callAll(batches).stream().allMatch(BitSet::isEmpty)) {
            synchronized (this) {
                credible = false;
            }
            return Optional.empty();
        }
        return Optional.of(verification.finish());
    }

    /** Checks the wanted chunks of the batch that starts at {@code first}, and returns those that do not match. */
    private BitSet check(BitSet wanted, int first) throws IOException {
        BitSet batch = new BitSet();
        batch.set(first, first + BATCH_CHUNKS);
        batch.and(wanted);
        return verification.check(file, batch);
    }

    /**
     * Returns the members that the verified blob shows to be at fault: the author if the ladder was false, otherwise
     * the holders whose chunks contradicted it.
     */
    synchronized Set<Member> liars(VerifiedBlob verified) {
        if (!verified.ladder().equals(verification.ladder())) {
            Member liar = author;
            return liar == null ? Set.of() : Set.of(liar);
        }
        return Set.copyOf(contradictingHolders);
    }

    @Override
    public void close() throws IOException {
        synchronized (vouched) {
            closed = true;
        }
        file.close();
    }
}
