package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.ChunkReply;
import ringpull.v1.ChunkRequest;
import ringpull.v1.ChunksGrpc;

/** Reads chunks again over a member's control port, which uses TLS, when its data port does not. Thread-safe. */
public final class ChunkRereads implements ChunkRereader {
    private static final Logger log = LoggerFactory.getLogger(ChunkRereads.class);
    private static final int MEMBERS_MAX = 1_024;

    private final Function<Member, Channel> channels;
    private final Timeouts timeouts;
    private final boolean tls;
    private final Map<MemberId, Queue> queues = Caches.map(MEMBERS_MAX);

    /** A bad path corrupts many chunks at once. They wait here, because at the member the wait would count against their deadline. */
    private static final class Queue {
        final Semaphore reads = new Semaphore(ChunkService.READS_MAX, true);

        /** A failure also ends the reads that are waiting at that moment, because each of them would take as long to fail. */
        final AtomicInteger failures = new AtomicInteger();
    }

    /**
     * @param tls whether the control ports use TLS
     */
    public ChunkRereads(Function<Member, Channel> channels, Timeouts timeouts, boolean tls) {
        this.channels = channels;
        this.timeouts = timeouts;
        this.tls = tls;
    }

    /** Whether the member's data port is plain text while its control port uses TLS, and so is safer to read from. */
    @Override
    public boolean isPlain(Member member) {
        return tls && PeerTransports.isPlain(member);
    }

    @Override
    public Optional<byte[]> read(Member member, Digest digest, int chunk) throws InterruptedException {
        Queue queue = queues.computeIfAbsent(member.id(), _ -> new Queue());
        int failures = queue.failures.get();
        queue.reads.acquire();
        try {
            if (queue.failures.get() != failures) {
                return Optional.empty();
            }
            ChunkReply reply = ChunksGrpc.newBlockingStub(channels.apply(member))
                    .withDeadlineAfter(timeouts.of(Wait.REREAD))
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
            if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
                queue.failures.incrementAndGet();
            }
            log.debug("no chunk {} of {} from {}: {}", chunk, digest, member.name(), e.getStatus());
            return Optional.empty();
        } finally {
            queue.reads.release();
        }
    }
}
