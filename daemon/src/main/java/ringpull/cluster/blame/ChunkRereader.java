package ringpull.cluster.blame;

import java.util.Optional;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;

/** Rereads a chunk from a member over TLS, when it may have been altered in transit. Thread-safe. */
public interface ChunkRereader {
    /** The implementation for rings without TLS. */
    ChunkRereader NONE = new ChunkRereader() {
        @Override
        public boolean isPlain(Member member) {
            return false;
        }

        @Override
        public Optional<byte[]> read(Member member, Digest digest, int chunk) {
            return Optional.empty();
        }
    };

    /**
     * Whether chunks from this member arrive over an unprotected transport while a TLS connection is also available.
     */
    boolean isPlain(Member member);

    /** Returns the chunk's bytes exactly as the member sent them, or empty if it does not provide them. */
    Optional<byte[]> read(Member member, Digest digest, int chunk) throws InterruptedException;
}
