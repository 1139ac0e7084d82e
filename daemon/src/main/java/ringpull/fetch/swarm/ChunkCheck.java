package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.store.PartialBlob;

/**
 * Checks chunks from members before they are served to others: against the ladder and the chunk's statement, as far as these
 * exist. Thread-safe.
 */
final class ChunkCheck {
    private final SwarmEngine engine;
    private final ArrivingChunks chunks;
    private final PullEvents events;
    private final Evidence evidence;
    private final BlobTrace trace;

    /** The chunks that the swarm counted as received, and that were found missing. */
    private final Set<Integer> missed = ConcurrentHashMap.newKeySet();

    ChunkCheck(SwarmEngine engine, ArrivingChunks chunks, PullEvents events, Evidence evidence, BlobTrace trace) {
        this.engine = engine;
        this.chunks = chunks;
        this.events = events;
        this.evidence = evidence;
        this.trace = trace;
    }

    /**
     * Accepts a chunk that has just been written, if it matches. Does not block, so the receiving thread can call it.
     *
     * @return whether the chunk may be served; if not, the swarm will request {@link #check}
     */
    boolean accept(ChunkClaim claim, PartialBlob partial, List<Statement> statements) throws IOException {
        int chunk = claim.chunk();
        ChunkClaim.ReceivedChunk received = claim.received();
        Statement statement = statements.stream()
                .filter(about ->
                        about.run().first() <= chunk && chunk < about.run().end() && counts(about, partial))
                .findFirst()
                .orElse(null);
        if (statement != null) {
            evidence.stated(statement);
        }
        if (received != null) {
            Expected expected = expected(chunk, received.hashes(), statement);
            if (expected.isMetBy(received.hashes())) {
                pass(claim, expected, partial);
            }
        }
        return chunks.vouchesFor(Chunk.range(chunk, partial.sizeBytes()));
    }

    /** What a chunk is compared with: a trusted ladder, the hash from its statement, both or neither. */
    private record Expected(
            @Nullable LadderVerifier ladder, @Nullable Digest hash) {
        boolean isNothing() {
            return ladder == null && hash == null;
        }

        boolean contradictsLadder(ChunkClaim.Hashes hashes) {
            return ladder != null
                    && (hashes.byLadder() == null || !hashes.byLadder().link().matches());
        }

        boolean isMetBy(ChunkClaim.Hashes hashes) {
            return !isNothing() && !contradictsLadder(hashes) && (hash == null || hash.equals(hashes.plain()));
        }
    }

    /** A signed statement about bytes from an authenticated origin outweighs a holder's ladder. */
    private Expected expected(int chunk, ChunkClaim.Hashes hashes, @Nullable Statement statement) {
        Digest hash = statement == null || hashes.plain() == null ? null : statement.hash(chunk);
        ChunkClaim.ByLadder byLadder = hashes.byLadder();
        boolean isAttested = statement != null && statement.reading().authentic() && statement.signature().length > 0;
        if (byLadder != null && byLadder.isRejected() && isAttested && hash != null && hash.equals(hashes.plain())) {
            byLadder.ladder().contradictedByOrigin();
        }
        return new Expected(byLadder != null && byLadder.ladder().credible() ? byLadder.ladder() : null, hash);
    }

    /** Accepts a chunk that matches. Returns whether it is served to others. */
    private boolean pass(ChunkClaim claim, Expected expected, PartialBlob partial) throws IOException {
        boolean isServed = expected.hash != null || (expected.ladder != null && engine.mayRelayBy(expected.ladder));
        if (isServed) {
            chunks.vouchFor(claim, partial);
        } else {
            chunks.keep(claim, partial);
        }
        return isServed;
    }

    private boolean counts(Statement statement, PartialBlob partial) {
        return statement.reading().sizeBytes() == partial.sizeBytes()
                && !engine.reputation().isQuarantined(statement.signer());
    }

    /** Handles a chunk that was not accepted at once, and reports the result to the swarm. Blocks. */
    void check(int chunk, @Nullable Statement statement) throws IOException, InterruptedException {
        ChunkClaim claim = chunks.received(chunk).orElse(null);
        ChunkClaim.ReceivedChunk received = claim == null ? null : claim.received();
        ChunkClaim.Sender from = received == null ? null : received.sender();
        Optional<Boolean> isGood = claim == null || received == null || from == null
                ? Optional.empty() // from before a restart, from the origin, or checked already
                : check(claim, received.hashes(), from, statement);
        // Another check may have discarded the chunk after a second read reported it. It is requested again only once,
        // because a
        // read of the whole blob would report it for ever. After that, the download reads it when the swarm has ended.
        if (isGood.orElse(true) && !chunks.isComplete(chunk)) {
            isGood = missed.add(chunk) ? Optional.of(false) : Optional.empty();
        }
        events.post(
                isGood.isPresent()
                        ? new SwarmEvent.Checked(trace.digest(), chunk, isGood.get())
                        : new SwarmEvent.Unvouched(trace.digest(), chunk));
    }

    /** Returns whether the chunk is good; empty if there is nothing to compare it with. */
    private Optional<Boolean> check(
            ChunkClaim claim, ChunkClaim.Hashes hashes, ChunkClaim.Sender from, @Nullable Statement stated)
            throws IOException, InterruptedException {
        PartialBlob partial = chunks.partial();
        int chunk = claim.chunk();
        Statement statement = stated != null && counts(stated, partial) ? stated : null;
        if (statement != null) {
            evidence.stated(statement);
        }
        Expected expected = expected(chunk, hashes, statement);
        if (expected.isNothing()) {
            return unchecked(claim, from, partial);
        }
        if (expected.isMetBy(hashes) || repaired(claim, expected, from)) {
            return pass(claim, expected, partial) ? Optional.of(true) : Optional.empty();
        }
        if (!from.isHolder()) {
            Digest wrong = hashes.plain() == null ? hash(partial, chunk) : hashes.plain();
            if (chunks.holds(claim)) { // otherwise the file may have another read's bytes
                evidence.contradicted(chunk, from.member(), wrong);
            }
        }
        LadderVerifier ladder = expected.contradictsLadder(hashes) ? expected.ladder : null;
        String what = ladder != null ? "the ladder" : "the hash from the node that downloaded it";
        if (ladder != null) {
            ladder.contradicted(chunk, from.member(), from.isHolder());
        }
        trace.fallback(from.member().name(), "chunk " + chunk + " does not match " + what);
        if (ladder != null) {
            if (ladder.credible()) {
                events.post(new SwarmEvent.Distrusted(
                        trace.digest(), List.of(from.member().id())));
            } else if (from.isHolder()) {
                return unchecked(claim, from, partial);
            }
        }
        chunks.giveUp(claim);
        return Optional.of(false);
    }

    /**
     * Handles a chunk that cannot be checked, and waits for the verification of the whole blob. A neighbour's chunk may
     * still get a statement. In a ring that does not sign statements, it is served without one.
     */
    private Optional<Boolean> unchecked(ChunkClaim claim, ChunkClaim.Sender from, PartialBlob partial)
            throws IOException {
        if (from.isHolder()) {
            chunks.keep(claim, partial);
        } else if (!engine.client().statements().areSigned()) {
            chunks.vouchFor(claim, partial);
            return Optional.of(true);
        }
        return Optional.empty();
    }

    /** Reads a chunk again over TLS, in case it was corrupted in transit. Returns whether it now matches. */
    private boolean repaired(ChunkClaim claim, Expected expected, ChunkClaim.Sender from)
            throws IOException, InterruptedException {
        PartialBlob partial = chunks.partial();
        int chunk = claim.chunk();
        boolean isRepaired = evidence.readAgain(chunk, from.member(), bytes -> {
            ChunkClaim.ByLadder byLadder = null;
            LadderVerifier ladder = expected.ladder;
            if (ladder != null) {
                byLadder = new ChunkClaim.ByLadder(ladder, ladder.link(chunk));
                byLadder.link().update(ByteBuffer.wrap(bytes));
            }
            ChunkClaim.Hashes again = new ChunkClaim.Hashes(Digest.of(bytes), byLadder);
            return expected.isMetBy(again)
                    && chunks.repair(claim, partial, bytes, new ChunkClaim.ReceivedChunk(again, null, from));
        });
        if (isRepaired) {
            engine.transport().reportCorruption(from.member().dataAddress());
        }
        return isRepaired;
    }

    private static Digest hash(PartialBlob partial, int chunk) throws IOException {
        try (BlobFile file = partial.open()) {
            return Digest.of(file.read(Chunk.range(chunk, partial.sizeBytes())));
        }
    }
}
