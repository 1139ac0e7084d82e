package ringpull.fetch.swarm;

import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;

/** One read's claim to write a chunk. Guarded by the {@link ArrivingChunks} that issued it. */
final class ChunkClaim {
    private final int chunk;

    /** The hash and source of the chunk, set once a single read has written all of it. */
    private @Nullable Landed landed;

    /** Whether the chunk is marked present, after which its bytes never change. */
    private boolean present;

    /** The origin endpoint that sent a chunk, and whether it was authenticated. */
    record OriginSource(String endpoint, boolean authentic) {}

    /** A completely written chunk, from either an origin or a member. */
    record Landed(
            Digest hash,
            @Nullable OriginSource origin,
            @Nullable Member member) {
        From from() {
            if (origin != null) {
                return new From("origin", origin.endpoint);
            }
            return new From("peer", member == null ? "" : member.name());
        }
    }

    /**
     * A source of bytes, as the journal names it.
     *
     * @param event {@code origin} or {@code peer}
     */
    record From(String event, String name) {}

    ChunkClaim(int chunk) {
        this.chunk = chunk;
    }

    int chunk() {
        return chunk;
    }

    @Nullable
    Landed landed() {
        return landed;
    }

    void land(Landed what) {
        landed = what;
    }

    boolean isPresent() {
        return present;
    }

    void makePresent() {
        present = true;
    }
}
