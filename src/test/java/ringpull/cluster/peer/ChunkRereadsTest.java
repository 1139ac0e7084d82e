package ringpull.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.control.TestRing;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;

class ChunkRereadsTest {
    private final AtomicInteger requests = new AtomicInteger();
    private final CompletableFuture<Status> answer = new CompletableFuture<>();

    /** A member that answers is asked for all 24 chunks, and one that does not is asked only for the first. */
    @ParameterizedTest
    @CsvSource({"NOT_FOUND, 24", "DEADLINE_EXCEEDED, 4"})
    void aBurstWaitsBeforeItsDeadlinesBegin(Status.Code code, int allRequests) throws Exception {
        ChunkRereads rereads = new ChunkRereads(_ -> new SlowMember(), Timeouts.STRETCHED, true);
        Member member = TestRing.member("a", 'a', "", "");
        List<Thread> callers = IntStream.range(0, 24)
                .mapToObj(chunk -> new FutureTask<>(() -> rereads.read(member, Digest.of(new byte[0]), chunk)))
                .map(Thread::startVirtualThread)
                .toList();
        Await.until(
                "all callers to wait",
                () -> requests.get() >= ChunkService.READS_MAX
                        && callers.stream().noneMatch(caller -> caller.getState() == Thread.State.RUNNABLE));

        assertThat(requests).hasValue(ChunkService.READS_MAX);

        answer.complete(code.toStatus());

        Await.until("all callers to return", () -> callers.stream().noneMatch(Thread::isAlive));
        assertThat(requests).hasValue(allRequests);
    }

    /** Ends each call when {@link #answer} is known. */
    private final class SlowMember extends Channel {
        @Override
        public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
            return new ClientCall<>() {
                @Override
                public void start(Listener<A> listener, Metadata headers) {
                    requests.incrementAndGet();
                    var _ = answer.thenAcceptAsync(
                            status -> listener.onClose(status, new Metadata()),
                            Objects.requireNonNull(options.getExecutor()));
                }

                @Override
                public void request(int messages) {}

                @Override
                public void cancel(@Nullable String message, @Nullable Throwable cause) {}

                @Override
                public void halfClose() {}

                @Override
                public void sendMessage(Q message) {}
            };
        }

        @Override
        public String authority() {
            return "a";
        }
    }
}
