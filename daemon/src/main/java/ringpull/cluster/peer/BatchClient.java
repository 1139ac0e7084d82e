package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import io.grpc.StatusRuntimeException;
import java.util.List;
import ringpull.cluster.ring.BatchReader;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.v1.BatchRequest;
import ringpull.v1.BatchesGrpc;

/** Calls the members' {@link BatchService}. */
public record BatchClient(RingNode ring) implements BatchReader {
    @Override
    public List<ByteString> read(Member member, List<Digest> digests) throws InterruptedException {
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
    }
}
