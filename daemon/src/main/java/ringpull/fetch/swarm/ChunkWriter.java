package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.store.PartialBlob;
import ringpull.transport.Landing;

/** Writes a sequential stream into the chunks of a blob, and hashes each chunk in the same pass. Not thread-safe. */
final class ChunkWriter implements Landing {
    private final ArrivingChunks chunks;
    private final PartialBlob partial;
    private Written written;
    private ChunkClaim claim;
    private final Chain chain = new Chain();
    private long offset;

    /** Notified when a chunk has been received completely. */
    interface Written {
        void written(ChunkClaim claim, Digest hash) throws IOException;
    }

    /** @param chunk the index of the chunk at which the stream starts */
    ChunkWriter(ArrivingChunks chunks, PartialBlob partial, int chunk, Written written) {
        this.chunks = chunks;
        this.partial = partial;
        this.written = written;
        this.claim = chunks.claim(partial, chunk);
        this.offset = (long) chunk * Chunk.SIZE_BYTES;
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
                claim = chunks.claim(partial, chunk);
            }
            long end = Math.min((chunk + 1L) * Chunk.SIZE_BYTES, partial.sizeBytes());
            int length = (int) Math.min(limit - bytes.position(), end - offset);
            if (length <= 0) {
                throw new IOException("more bytes than the blob has");
            }
            bytes.limit(bytes.position() + length);
            chain.update(bytes.duplicate());
            chunks.write(claim, partial, offset, bytes);
            bytes.limit(limit);
            offset += length;
            if (offset == end) {
                written.written(claim, chain.finish());
            }
        }
    }
}
