package ringpull.cluster.blame;

import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.trace.Journal;

/**
 * Keeps the evidence for blobs that have not passed verification yet. A failed download ends if a client has already
 * received some of its bytes, and the next download may succeed and reveal who was at fault. Thread-safe.
 */
public final class PendingEvidence {
    private static final int OPEN_MAX = 8;

    private final Reputation reputation;
    private final ChunkRereader rereader;
    private final Journal journal;
    private final Suspects suspects = new Suspects();
    private final Map<Digest, Evidence> open = Caches.map(OPEN_MAX);

    public PendingEvidence(Reputation reputation, ChunkRereader rereader, Journal journal) {
        this.reputation = reputation;
        this.rereader = rereader;
        this.journal = journal;
    }

    public Reputation reputation() {
        return reputation;
    }

    /** Returns the members that are excluded as sources of particular blobs. */
    public Suspects suspects() {
        return suspects;
    }

    /** Removes and returns the evidence kept for this blob, or returns new, empty evidence. */
    public Evidence of(Digest digest) {
        Evidence evidence = open.remove(digest);
        return evidence == null ? new Evidence(digest, reputation, rereader, journal) : evidence;
    }

    /** Keeps the evidence of a blob that failed verification for its next download. */
    public void keep(Digest digest, Evidence evidence) {
        open.put(digest, evidence);
    }
}
