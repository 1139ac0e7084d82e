package ringpull.cluster.swarm.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmProbe;
import ringpull.v1.SwarmTold;

class MemberStreamTest {
    private static final MemberId ID = new MemberId("a".repeat(32));
    private static final Member MEMBER = new Member(ID, 1, "n", List.of("127.0.0.1"), 1, 2, "", "", List.of());
    private static final long MESSAGES = 500;
    private static final long WAIT_SECONDS = 30;

    private final BlockingQueue<Long> heard = new LinkedBlockingQueue<>();
    private final BlockingQueue<MemberId> undelivered = new LinkedBlockingQueue<>();
    private final BlockingQueue<SwarmTold> envelopes = new LinkedBlockingQueue<>();
    private final AtomicLong nanos = new AtomicLong();
    private final AtomicInteger calls = new AtomicInteger();
    private final AtomicInteger failed = new AtomicInteger();
    private volatile Optional<Status> refusal = Optional.empty();
    private volatile boolean mute;
    private volatile boolean open = true;
    private Server server;
    private ManagedChannel connection;
    private Channel channel;

    @BeforeEach
    void start() throws IOException {
        server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new Hearing())
                .build()
                .start();
        connection = NettyChannelBuilder.forAddress(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), server.getPort()))
                .usePlaintext()
                .build();
        channel = connection;
    }

    @AfterEach
    void stop() {
        connection.shutdownNow();
        server.shutdownNow();
    }

    private final class Hearing extends SwarmGrpc.SwarmImplBase {
        @Override
        public StreamObserver<SwarmTold> tell(StreamObserver<SwarmHeard> responses) {
            calls.incrementAndGet();
            return new StreamObserver<>() {
                @Override
                public void onNext(SwarmTold batch) {
                    if (refusal.isPresent()) {
                        responses.onError(refusal.get().asRuntimeException());
                        return;
                    }
                    envelopes.add(batch);
                    batch.getMessagesList().forEach(m -> heard.add(m.getProbe().getNonce()));
                    if (!mute && !batch.getQuiet()) {
                        responses.onNext(SwarmHeard.getDefaultInstance());
                    }
                }

                @Override
                public void onError(Throwable gone) {}

                @Override
                public void onCompleted() {
                    responses.onCompleted();
                }
            };
        }
    }

    private final class Ring implements MemberStream.Network {
        @Override
        public Optional<Member> find(MemberId member) {
            return Optional.of(MEMBER);
        }

        @Override
        public Channel channel(Member member) {
            return channel;
        }

        @Override
        public SwarmTold envelope(List<SwarmMessage> messages) {
            return SwarmTold.newBuilder().addAllMessages(messages).build();
        }

        @Override
        public boolean mayStayOpen() {
            return open;
        }

        @Override
        public void failed(Member member, Channel on) {
            failed.incrementAndGet();
        }

        @Override
        public void undelivered(MemberId member) {
            undelivered.add(member);
        }
    }

    private static SwarmMessage message(long nonce) {
        return SwarmMessage.newBuilder()
                .setProbe(SwarmProbe.newBuilder().setNonce(nonce))
                .build();
    }

    private static void send(MemberStream stream, SwarmMessage message, long nowNanos) {
        stream.add(message, nowNanos);
        stream.flush();
    }

    private void hear(long from, long end) throws InterruptedException {
        for (long next = from; next < end; next++) {
            assertThat(heard.poll(WAIT_SECONDS, TimeUnit.SECONDS)).isEqualTo(next);
        }
    }

    @Test
    void saysAllInOrderOnOneCall() throws InterruptedException {
        MemberStream stream = new MemberStream(ID, new Ring(), System::nanoTime, Timeouts.STANDARD);
        LongStream.range(0, MESSAGES).forEach(n -> send(stream, message(n), System.nanoTime()));
        hear(0, MESSAGES);
        assertThat(calls).hasValue(1);
        assertThat(undelivered).isEmpty();
    }

    private void sendOneByOne(MemberStream stream, long from, long end) throws InterruptedException {
        for (long n = from; n < end; n++) {
            send(stream, message(n), nanos.get());
            hear(n, n + 1);
        }
    }

    @Test
    void forTwoSecondsAfterAnAnswerNoneIsAskedFor() throws InterruptedException {
        MemberStream stream = new MemberStream(ID, new Ring(), nanos::get, Timeouts.STANDARD);
        sendOneByOne(stream, 0, 3);
        nanos.addAndGet(TimeUnit.SECONDS.toNanos(2));
        sendOneByOne(stream, 3, 5);

        assertThat(envelopes).extracting(SwarmTold::getQuiet).containsExactly(false, true, true, false, true);
    }

    @Test
    void reportsPossibleLossOfQuietEnvelopesWithTheirConnection() throws InterruptedException {
        sendOneByOne(new MemberStream(ID, new Ring(), nanos::get, Timeouts.STANDARD), 0, 2);

        server.shutdownNow();

        assertThat(undelivered.poll(WAIT_SECONDS, TimeUnit.SECONDS)).isEqualTo(ID);
    }

    @Test
    void whatIsAddedBeforeAFlushGoesInOneEnvelope() throws InterruptedException {
        MemberStream stream = new MemberStream(ID, new Ring(), nanos::get, Timeouts.STANDARD);
        stream.add(message(0), 0);
        send(stream, message(1), 0);
        hear(0, 2);

        assertThat(envelopes).hasSize(1);
    }

    @Test
    void whereMembersAreManyNoCallStaysOpen() throws InterruptedException {
        open = false;
        MemberStream stream = new MemberStream(ID, new Ring(), System::nanoTime, Timeouts.STANDARD);
        for (long n = 0; n < 3; n++) {
            send(stream, message(n), System.nanoTime());
            hear(n, n + 1);
        }
        LongStream.range(3, MESSAGES).forEach(n -> send(stream, message(n), System.nanoTime()));
        hear(3, MESSAGES);
        assertThat(calls.get()).isGreaterThan(1);
    }

    @Test
    void refusalIsReportedAndNextMessageStartsNewCall() throws InterruptedException {
        refusal = Optional.of(Status.FAILED_PRECONDITION);
        MemberStream stream = new MemberStream(ID, new Ring(), System::nanoTime, Timeouts.STANDARD);
        send(stream, message(0), System.nanoTime());
        assertThat(undelivered.poll(WAIT_SECONDS, TimeUnit.SECONDS)).isEqualTo(ID);
        assertThat(failed).hasValue(1);
        refusal = Optional.empty();
        send(stream, message(1), System.nanoTime());
        hear(1, 2);
        assertThat(calls).hasValue(2);
    }

    @Test
    void aMemberThatDoesNotHearIsGivenUpAfterAWhile() throws InterruptedException {
        mute = true;
        MemberStream stream = new MemberStream(ID, new Ring(), System::nanoTime, Timeouts.STANDARD);
        send(stream, message(0), System.nanoTime());
        hear(0, 1);
        assertThat(stream.endIfUnused(System.nanoTime())).isFalse();
        assertThat(undelivered).isEmpty();
        assertThat(stream.endIfUnused(System.nanoTime() + TimeUnit.SECONDS.toNanos(6)))
                .isFalse();
        assertThat(undelivered.poll(WAIT_SECONDS, TimeUnit.SECONDS)).isEqualTo(ID);
    }

    /** As after a long pause of this process. */
    @Test
    void anAnswerToACallThatWasGivenUpIsNone() throws InterruptedException {
        open = false;
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        channel = ClientInterceptors.intercept(connection, new Held(callbacks));
        MemberStream stream = new MemberStream(ID, new Ring(), System::nanoTime, Timeouts.STANDARD);
        send(stream, message(0), System.nanoTime());
        Runnable answer = callbacks.poll(WAIT_SECONDS, TimeUnit.SECONDS);
        stream.endIfUnused(System.nanoTime() + TimeUnit.SECONDS.toNanos(6));
        Runnable end = callbacks.poll(WAIT_SECONDS, TimeUnit.SECONDS);

        answer.run();
        assertThat(undelivered).isEmpty();
        end.run();
        assertThat(undelivered).containsExactly(ID);

        channel = connection;
        send(stream, message(1), System.nanoTime());
        hear(0, 2);
    }

    /** Answers and ends of calls wait until they are told. */
    private record Held(BlockingQueue<Runnable> callbacks) implements ClientInterceptor {
        @Override
        public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                @Override
                public void start(Listener<A> listener, Metadata headers) {
                    super.start(
                            new SimpleForwardingClientCallListener<>(listener) {
                                @Override
                                public void onMessage(A answer) {
                                    callbacks.add(() -> super.onMessage(answer));
                                }

                                @Override
                                public void onClose(Status status, Metadata trailers) {
                                    callbacks.add(() -> super.onClose(status, trailers));
                                }
                            },
                            headers);
                }
            };
        }
    }

    @Test
    void emptyLineEndsItsCall() throws InterruptedException {
        MemberStream stream = new MemberStream(ID, new Ring(), System::nanoTime, Timeouts.STANDARD);
        send(stream, message(0), System.nanoTime() - TimeUnit.SECONDS.toNanos(31));
        hear(0, 1);
        Await.until("the answer", () -> stream.endIfUnused(System.nanoTime()));
        assertThat(undelivered).isEmpty();
    }
}
