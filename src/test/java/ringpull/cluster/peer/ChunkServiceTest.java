package ringpull.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;
import ringpull.v1.ChunkReply;
import ringpull.v1.ChunkRequest;

class ChunkServiceTest {
    private final Queue<Status.Code> answers = new ConcurrentLinkedQueue<>();

    @Test
    void aBurstOfRereadsWaitsForASlowDisk() throws Exception {
        CompletableFuture<Boolean> disk = new CompletableFuture<>();
        ChunkService service = new ChunkService(
                _ -> {
                    disk.join();
                    return Optional.empty();
                },
                Timeouts.STRETCHED);
        ChunkRequest request = ChunkRequest.newBuilder()
                .setDigest(ByteString.copyFrom(new byte[Digest.SIZE_BYTES]))
                .setChunkBytes(Chunk.SIZE_BYTES)
                .build();
        List<Thread> callers = Stream.generate(
                        () -> Thread.startVirtualThread(() -> service.read(request, new Caller())))
                .limit(24)
                .toList();
        Await.until(
                "all requests to arrive",
                () -> callers.stream().allMatch(caller -> caller.getState() != Thread.State.RUNNABLE));

        disk.complete(true);

        Await.until("all answers", () -> answers.size() == callers.size());
        assertThat(answers).as("each request reached the store").containsOnly(Status.Code.NOT_FOUND);
    }

    private final class Caller implements StreamObserver<ChunkReply> {
        @Override
        public void onNext(ChunkReply reply) {}

        @Override
        public void onError(Throwable failure) {
            answers.add(Status.fromThrowable(failure).getCode());
        }

        @Override
        public void onCompleted() {
            answers.add(Status.Code.OK);
        }
    }
}
