package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.v1.ChunkReply;
import ringpull.v1.ChunkRequest;
import ringpull.v1.ChunksGrpc;

/** Reads chunks again over a member's control port, which uses TLS, when its data port does not. Thread-safe. */
public final class ChunkRereads implements ChunkRereader {
    private static final Logger log = LoggerFactory.getLogger(ChunkRereads.class);

    private final RingNode ring;
    private final boolean tls;

    /**
     * @param tls whether the control ports use TLS
     */
    public ChunkRereads(RingNode ring, boolean tls) {
        this.ring = ring;
        this.tls = tls;
    }

    /** Whether the member's data port is plain text while its control port uses TLS, and so is safer to read from. */
    @Override
    public boolean isPlain(Member member) {
        return tls && PeerTransports.isPlain(member);
    }

    @Override
    public Optional<byte[]> read(Member member, Digest digest, int chunk) throws InterruptedException {
        Channel channel = ring.channel(member);
        try {
            ChunkReply reply = ChunksGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(ring.timeouts().of(Wait.REREAD))
                    .read(ChunkRequest.newBuilder()
                            .setDigest(ByteString.copyFrom(digest.readName().bytes()))
                            .setChunk(chunk)
                            .setChunkBytes(Chunk.SIZE_BYTES)
                            .build());
            return Optional.of(reply.getBytes().toByteArray());
        } catch (StatusRuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            log.debug("no chunk {} of {} from {}: {}", chunk, digest, member.name(), e.getStatus());
            return Optional.empty();
        }
    }
}
