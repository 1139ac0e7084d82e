package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Chunk;
import ringpull.store.PartialBlob;
import ringpull.transport.Landing;

/** Writes a sequential stream into the chunks of a blob, and hashes each chunk in the receive buffer. Not thread-safe. */
final class ChunkWriter implements Landing {
    private final ArrivingChunks chunks;
    private final PartialBlob partial;
    private Written written;
    private ChunkClaim claim;
    private final Plain plain;
    private @Nullable Chain chain;
    private ChunkClaim.@Nullable ByLadder byLadder;
    private long offset;

    /** When to compute a chunk's own SHA-256, besides checking it against the ladder. */
    enum Plain {
        /** For a chunk that gets a statement or has one. */
        ALWAYS,
        /** For a chunk from a neighbour, whose statement may still arrive. */
        WITHOUT_LADDER,
        NEVER
    }

    /** Notified when a chunk has been received completely. */
    interface Written {
        void written(ChunkClaim claim, ChunkClaim.Hashes hashes) throws IOException;
    }

    /** @param chunk the index of the chunk at which the stream starts */
    ChunkWriter(ArrivingChunks chunks, PartialBlob partial, int chunk, Plain plain, Written written) {
        this.plain = plain;
        this.chunks = chunks;
        this.partial = partial;
        this.written = written;
        this.claim = begin(chunk);
        this.offset = (long) chunk * Chunk.SIZE_BYTES;
    }

    private ChunkClaim begin(int chunk) {
        byLadder = chunks.ladder()
                .map(ladder -> new ChunkClaim.ByLadder(ladder, ladder.link(chunk)))
                .orElse(null);
        if (plain == Plain.ALWAYS || (plain == Plain.WITHOUT_LADDER && byLadder == null)) {
            chain = chain == null ? new Chain() : chain;
        } else {
            chain = null;
        }
        return chunks.claim(partial, chunk);
    }

    /** Replaces the listener for completed chunks. */
    void tell(Written of) {
        written = of;
    }

    /** Whether this writer's claim on its current chunk is still valid. */
    boolean mayGoOn() {
        return chunks.holds(claim);
    }

    /** The blob offset of the next byte. */
    long offset() {
        return offset;
    }

    /** The index of the chunk that contains the next byte. */
    int chunk() {
        return (int) (offset / Chunk.SIZE_BYTES);
    }

    @Override
    public void write(long at, ByteBuffer bytes) throws IOException {
        if (at != offset) {
            throw new IOException("bytes at " + at + " instead of " + offset);
        }
        int limit = bytes.limit();
        while (bytes.position() < limit) {
            int chunk = chunk();
            if (claim.chunk() != chunk) {
                claim = begin(chunk);
            }
            long end = Math.min((chunk + 1L) * Chunk.SIZE_BYTES, partial.sizeBytes());
            int length = (int) Math.min(limit - bytes.position(), end - offset);
            if (length <= 0) {
                throw new IOException("more bytes than the blob has");
            }
            bytes.limit(bytes.position() + length);
            if (chain != null) {
                chain.update(bytes.duplicate());
            }
            if (byLadder != null) {
                byLadder.link().update(bytes.duplicate());
            }
            chunks.write(claim, partial, offset, bytes);
            bytes.limit(limit);
            offset += length;
            if (offset == end) {
                written.written(claim, new ChunkClaim.Hashes(chain == null ? null : chain.finish(), byLadder));
            }
        }
    }
}
