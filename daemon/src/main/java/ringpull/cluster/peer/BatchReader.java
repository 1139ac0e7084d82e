package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import io.grpc.StatusRuntimeException;
import java.util.List;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.v1.BatchRequest;
import ringpull.v1.BatchesGrpc;

/** Reads many small blobs from a member with one request. Thread-safe. */
public interface BatchReader {
    /** The limits of one request. */
    int BLOBS_MAX = 256;

    int BYTES_MAX = 1 << 20;

    BatchReader NONE = (_, _) -> List.of();

    /** Returns the unverified bytes for each digest, with none for a blob that the member does not serve. Empty if the request fails. */
    List<ByteString> read(Member member, List<Digest> digests) throws InterruptedException;

    /** Calls the members' {@link BatchService}. */
    static BatchReader of(RingNode ring) {
        return (member, digests) -> {
            BatchRequest.Builder request = BatchRequest.newBuilder();
            digests.forEach(digest ->
                    request.addDigests(ByteString.copyFrom(digest.readName().bytes())));
            try {
                return BatchesGrpc.newBlockingStub(ring.channel(member))
                        .withDeadlineAfter(ring.timeouts().of(Wait.BATCH))
                        .read(request.build())
                        .getBlobsList();
            } catch (StatusRuntimeException e) {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                return List.of();
            }
        };
    }
}
