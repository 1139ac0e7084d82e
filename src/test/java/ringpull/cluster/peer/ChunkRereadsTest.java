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
import org.junit.jupiter.api.Test;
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
    private final ChunkRereads rereads = new ChunkRereads(_ -> new SlowMember(), Timeouts.STRETCHED, true);
    private final Member member = TestRing.member("a", 'a', "", "");

    /** A member that answers is asked for all 24 chunks, and one that is silent or busy is asked only for the first four. */
    @ParameterizedTest
    @CsvSource({"NOT_FOUND, 24", "DEADLINE_EXCEEDED, 4", "RESOURCE_EXHAUSTED, 4", "UNAVAILABLE, 4"})
    void aBurstWaitsBeforeItsDeadlinesBegin(Status.Code code, int allRequests) throws Exception {
        List<Thread> callers = burst(member);

        assertThat(requests).hasValue(ChunkService.READS_MAX);

        end(callers, code.toStatus());

        assertThat(requests).hasValue(allRequests);
    }

    @Test
    void aMemberThatHasFailedIsAskedForTheNextChunk() throws Exception {
        end(burst(member), Status.DEADLINE_EXCEEDED);

        assertThat(rereads.read(member, Digest.of(new byte[1]), 0)).isEmpty();

        assertThat(requests).hasValue(ChunkService.READS_MAX + 1);
    }

    @Test
    void aSilentMemberDoesNotDelayAnother() throws Exception {
        List<Thread> first = burst(member);
        List<Thread> second = burst(TestRing.member("b", 'b', "", ""));

        assertThat(requests).hasValue(2 * ChunkService.READS_MAX);

        end(first, Status.DEADLINE_EXCEEDED);
        end(second, Status.DEADLINE_EXCEEDED);
    }

    /** Asks a member for 24 chunks at once, and returns the callers when all of them wait. */
    private List<Thread> burst(Member holder) throws Exception {
        int expected = requests.get() + ChunkService.READS_MAX;
        List<Thread> callers = IntStream.range(0, 24)
                .mapToObj(chunk -> new FutureTask<>(() -> rereads.read(holder, Digest.of(new byte[0]), chunk)))
                .map(Thread::startVirtualThread)
                .toList();
        Await.until(
                "all callers to wait",
                () -> requests.get() >= expected
                        && callers.stream().noneMatch(caller -> caller.getState() == Thread.State.RUNNABLE));
        return callers;
    }

    private void end(List<Thread> callers, Status status) throws Exception {
        answer.complete(status);
        Await.until("all callers to return", () -> callers.stream().noneMatch(Thread::isAlive));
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
