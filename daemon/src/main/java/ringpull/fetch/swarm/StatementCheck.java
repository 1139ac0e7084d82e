package ringpull.fetch.swarm;

import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Member;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Digest;
import ringpull.core.trace.BlobTrace;
import ringpull.store.PartialBlob;

/** Checks chunks from other members against their signed statements before they are served to others. Thread-safe. */
final class StatementCheck {
    private final SwarmClient swarmClient;
    private final ArrivingChunks chunks;
    private final Reputation reputation;
    private final Evidence evidence;
    private final BlobTrace trace;

    StatementCheck(
            SwarmClient swarmClient, ArrivingChunks chunks, Reputation reputation, Evidence evidence, BlobTrace trace) {
        this.swarmClient = swarmClient;
        this.chunks = chunks;
        this.reputation = reputation;
        this.evidence = evidence;
        this.trace = trace;
    }

    /** Checks a chunk against this statement, and reports the result to the swarm. */
    void check(int chunk, @Nullable Statement statement) throws IOException, InterruptedException {
        PartialBlob partial = chunks.partial();
        Optional<ChunkClaim> claim = chunks.landed(chunk);
        ChunkClaim.Landed landed = claim.map(ChunkClaim::landed).orElse(null);
        if (landed == null || landed.member() == null) {
            return; // from before a restart, or read from the origin here: no statement is needed
        }
        if (statement == null || !counts(statement, partial)) {
            unvouched(claim.get(), partial);
            return;
        }
        evidence.stated(statement);
        boolean good = statement.reading().hash(chunk).equals(landed.hash())
                || repaired(claim.get(), partial, landed, landed.member(), statement);
        if (good) {
            chunks.vouchFor(claim.get(), partial);
        } else {
            chunks.giveUp(claim.get());
            trace.fallback(
                    landed.member().name(),
                    "chunk " + chunk + " does not match the hash from the node that downloaded it");
        }
        swarmClient.happened(new SwarmEvent.Checked(trace.digest(), chunk, good));
    }

    private boolean counts(Statement statement, PartialBlob partial) {
        return statement.reading().sizeBytes() == partial.sizeBytes() && !reputation.isQuarantined(statement.signer());
    }

    /**
     * Handles a chunk without a usable statement. It is served to other members only if the ring does not sign
     * statements; otherwise it waits for the verification of the whole blob.
     */
    private void unvouched(ChunkClaim claim, PartialBlob partial) throws IOException, InterruptedException {
        if (swarmClient.statements().areSigned()) {
            swarmClient.happened(new SwarmEvent.Unvouched(trace.digest(), claim.chunk()));
        } else {
            chunks.vouchFor(claim, partial);
            swarmClient.happened(new SwarmEvent.Checked(trace.digest(), claim.chunk(), true));
        }
    }

    /**
     * Reads a chunk that differs from its statement again over TLS, in case it was corrupted in transit. Returns
     * whether it now matches.
     */
    private boolean repaired(
            ChunkClaim claim, PartialBlob partial, ChunkClaim.Landed landed, Member from, Statement statement)
            throws IOException, InterruptedException {
        Digest right = statement.reading().hash(claim.chunk());
        boolean again = evidence.readAgain(
                claim.chunk(),
                from,
                bytes -> Digest.of(bytes).equals(right)
                        && chunks.repair(claim, partial, bytes, new ChunkClaim.Landed(right, null, from)));
        if (!again) {
            evidence.contradicted(claim.chunk(), from, landed.hash());
        }
        return again;
    }
}
