package ringpull.cluster.swarm.wire;

import com.google.common.util.concurrent.MoreExecutors;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmTold;

/**
 * Sends messages to one member over a long-lived gRPC call; one call per message would cost several times as much at
 * both ends. Messages that are queued while an envelope is unacknowledged are batched into the next one. An
 * acknowledgement costs as much as an envelope, so for a while after each one, envelopes are <em>quiet</em>: they
 * request no acknowledgement. Thread-safe.
 */
final class MemberStream {

    /**
     * How long envelopes are quiet after an acknowledgement. Detecting an unresponsive member takes this much longer.
     */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final Logger LOG = LoggerFactory.getLogger(MemberStream.class);

    private final MemberId to;
    private final Timeouts timeouts;
    private final Network network;
    private final LongSupplier nanoClock;
    private final MessageQueue outbox = new MessageQueue();
    private @Nullable Call call;

    /** Provides the members and the connections to them. Must be thread-safe. */
    interface Network {
        Optional<Member> find(MemberId member);

        /** Returns the current connection to a member, which may differ between calls. */
        Channel channel(Member member);

        SwarmTold envelope(List<SwarmMessage> messages);

        /** Returns whether idle calls may stay open. There may be more members than available connections. */
        boolean mayStayOpen();

        /** Reports that a call on this connection has failed. */
        void failed(Member member, Channel channel);

        /** Reports that messages to a member may have been lost. */
        void undelivered(MemberId member);
    }

    MemberStream(MemberId to, Network network, LongSupplier nanoClock, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.to = to;
        this.network = network;
        this.nanoClock = nanoClock;
    }

    /** Queues a message until {@link #flush} is called. */
    void add(SwarmMessage message, long nowNanos) {
        outbox.add(message, nowNanos);
    }

    void flush() {
        if (outbox.takeTurn()) {
            next();
        }
    }

    /**
     * Cancels a call whose acknowledgement is overdue. Returns true if the stream has been idle for too long; it is
     * then closed and must not be used again.
     */
    boolean endIfUnused(long nowNanos) {
        boolean unused = outbox.unusedFor(IDLE_NANOS * timeouts.congestion().slowdown(), nowNanos);
        Call open;
        synchronized (this) {
            open = call;
        }
        if (open != null) {
            open.giveUpIfLate(nowNanos);
        }
        if (unused) {
            endCall();
        }
        return unused;
    }

    /**
     * Sends the queued messages. Called by the thread that won {@link MessageQueue#takeTurn}, or after the previous
     * envelope was acknowledged or lost, so it never runs concurrently.
     */
    private void next() {
        List<SwarmMessage> batch = outbox.next();
        while (!batch.isEmpty() && send(batch) == Sent.QUIETLY) {
            batch = outbox.next();
        }
    }

    private enum Sent {
        /** The envelope was not sent, because the call has ended or the member is unknown. */
        NOT,
        /** The envelope was sent. An acknowledgement or the end of the call will follow. */
        ASKING,
        QUIETLY
    }

    private Sent send(List<SwarmMessage> batch) {
        Optional<Member> member = network.find(to);
        if (member.isEmpty()) {
            endCall();
            fail();
            return Sent.NOT;
        }
        Channel channel = network.channel(member.get());
        SwarmTold envelope = network.envelope(batch);
        Call open;
        synchronized (this) {
            open = call;
        }
        Sent sent = open != null && open.channel.equals(channel) ? open.send(envelope) : Sent.NOT;
        if (sent != Sent.NOT) {
            return sent;
        }
        endCall(); // any previous call has ended, or uses a connection that is being replaced
        open = new Call(member.get(), channel);
        open.begin();
        synchronized (this) {
            call = open;
        }
        sent = open.send(envelope);
        if (sent == Sent.NOT) {
            fail();
        }
        return sent;
    }

    private void fail() {
        outbox.fail();
        network.undelivered(to);
    }

    private void endCall() {
        Call open;
        synchronized (this) {
            open = call;
            call = null;
        }
        if (open != null) {
            open.end();
        }
    }

    private synchronized void forget(Call ended) {
        if (call == ended) {
            call = null;
        }
    }

    /** One gRPC call. Its callbacks run on the event loop of its connection. */
    private final class Call implements ClientResponseObserver<SwarmTold, SwarmHeard> {
        private final Member member;
        private final Channel channel;
        private @Nullable ClientCallStreamObserver<SwarmTold> sending;
        private boolean isUnanswered;

        /** Whether the call was cancelled. A late acknowledgement is then ignored; only the end of the call matters. */
        private boolean givenUp;

        private boolean closed;
        private long sentAtNanos;
        private boolean hasAnswered;
        private long answeredAtNanos;

        /** Whether quiet envelopes were sent since the last acknowledgement. */
        private boolean isUnconfirmed;

        Call(Member member, Channel channel) {
            this.member = member;
            this.channel = channel;
        }

        void begin() {
            var _ = SwarmGrpc.newStub(channel)
                    .withExecutor(MoreExecutors.directExecutor())
                    .tell(this);
        }

        @Override
        public void beforeStart(ClientCallStreamObserver<SwarmTold> stream) {
            sending = stream;
        }

        private ClientCallStreamObserver<SwarmTold> sending() {
            return Objects.requireNonNull(sending, "it was started");
        }

        /** Sends an envelope. If the connection is congested, it requests an acknowledgement to apply backpressure. */
        Sent send(SwarmTold envelope) {
            boolean mayBeQuiet = sending().isReady() && network.mayStayOpen();
            boolean quiet;
            synchronized (this) {
                if (closed) {
                    return Sent.NOT;
                }
                sentAtNanos = nanoClock.getAsLong();
                quiet = mayBeQuiet
                        && hasAnswered
                        && sentAtNanos - answeredAtNanos
                                < QUIET_NANOS * timeouts.congestion().factor();
                isUnanswered = !quiet;
                isUnconfirmed |= quiet;
            }
            sending().onNext(quiet ? envelope.toBuilder().setQuiet(true).build() : envelope);
            return quiet ? Sent.QUIETLY : Sent.ASKING;
        }

        void giveUpIfLate(long nowNanos) {
            synchronized (this) {
                if (givenUp || !isUnanswered || nowNanos - sentAtNanos <= timeouts.nanos(Wait.SWARM_ACKNOWLEDGEMENT)) {
                    return;
                }
                givenUp = true;
            }
            sending().cancel("does not answer", null);
        }

        /**
         * Records an acknowledgement. Per unacknowledged envelope, either this or {@link #close} returns true, once.
         */
        private synchronized boolean takeAnswer() {
            if (isUnanswered) {
                timeouts.congestion()
                        .responded(
                                new Address(member.addresses().getFirst(), member.controlPort()),
                                nanoClock.getAsLong() - sentAtNanos,
                                answeredAtNanos != 0);
            }
            hasAnswered = true;
            answeredAtNanos = nanoClock.getAsLong();
            isUnconfirmed = false;
            boolean counts = isUnanswered && !givenUp;
            isUnanswered &= givenUp;
            return counts;
        }

        private synchronized boolean close() {
            closed = true;
            boolean wasUnanswered = isUnanswered;
            isUnanswered = false;
            return wasUnanswered;
        }

        private synchronized boolean isUnconfirmed() {
            return isUnconfirmed;
        }

        void end() {
            sending().onCompleted();
        }

        @Override
        public void onNext(SwarmHeard heard) {
            if (takeAnswer()) {
                if (!network.mayStayOpen()) {
                    endCall();
                }
                next();
            }
        }

        @Override
        public void onCompleted() {
            forget(this);
            if (close()) {
                next(); // the last envelope is lost, which the protocol tolerates
            }
        }

        @Override
        public void onError(Throwable failure) {
            forget(this);
            Status status = Status.fromThrowable(failure);
            LOG.debug("swarm messages to {}: {}", member.name(), status);
            boolean refused = switch (status.getCode()) {
                case RESOURCE_EXHAUSTED, INVALID_ARGUMENT -> true;
                default -> false;
            };
            if (!refused) {
                network.failed(member, channel);
            }
            if (close()) {
                if (refused) {
                    next();
                } else {
                    fail();
                }
            } else if (!refused && isUnconfirmed()) {
                network.undelivered(to);
            }
        }
    }
}
