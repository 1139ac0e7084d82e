package ringpull.swarm.wire;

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
import ringpull.ring.Member;
import ringpull.ring.MemberId;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmTold;

/**
 * Sends messages to one member, on one call that stays open: a call for each message costs several times as much at both
 * ends. What comes while the last envelope is unanswered goes together in the next. An answer costs as much as an envelope, so
 * for a while after one, envelopes are quiet: they ask for none. Safe for many threads.
 */
final class MemberStream {
    /** How long a member may take to answer an envelope. */
    private static final long ANSWER_WAIT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** How long after an answer envelopes are quiet. So much later a member is missed that falls silent. */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final Logger LOG = LoggerFactory.getLogger(MemberStream.class);

    private final MemberId to;
    private final Network network;
    private final LongSupplier nanoClock;
    private final MessageQueue outbox = new MessageQueue();
    private @Nullable Call call;

    /** The members and the connections to them. For any thread. */
    interface Network {
        Optional<Member> find(MemberId member);

        /** The connection to a member, which may be another one than before. */
        Channel channel(Member member);

        SwarmTold envelope(List<SwarmMessage> messages);

        /** Whether calls may stay open while there is nothing to send; there may be more members than connections. */
        boolean mayStayOpen();

        /** Calls on this connection fail. */
        void failed(Member member, Channel channel);

        /** Messages to a member may have been lost. */
        void undelivered(MemberId member);
    }

    MemberStream(MemberId to, Network network, LongSupplier nanoClock) {
        this.to = to;
        this.network = network;
        this.nanoClock = nanoClock;
    }

    /** Keeps a message until {@link #flush}. */
    void add(SwarmMessage message, long nowNanos) {
        outbox.add(message, nowNanos);
    }

    void flush() {
        if (outbox.takeTurn()) {
            next();
        }
    }

    /** Ends a call that hangs. True if nothing was sent for long: then the stream is over, and not to be used again. */
    boolean endIfUnused(long nowNanos) {
        boolean unused = outbox.unusedFor(IDLE_NANOS, nowNanos);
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

    /** Sends what waits. Called by whom the outbox chose, or when the last envelope was answered: never twice at a time. */
    private void next() {
        List<SwarmMessage> batch = outbox.next();
        while (!batch.isEmpty() && send(batch) == Sent.QUIETLY) {
            batch = outbox.next();
        }
    }

    private enum Sent {
        /** The call has ended. */
        NOT,
        /** An answer will come, or the end of the call. */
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
        endCall(); // its connection is on its way out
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

    /** One call. Its callbacks come on the event loop of its connection. */
    private final class Call implements ClientResponseObserver<SwarmTold, SwarmHeard> {
        private final Member member;
        private final Channel channel;
        private @Nullable ClientCallStreamObserver<SwarmTold> sending;
        private boolean isUnanswered;

        /** It was cancelled, and only its end counts: an answer that comes all the same is late. */
        private boolean givenUp;

        private boolean closed;
        private long sentAtNanos;
        private boolean takesQuiet;
        private long answeredAtNanos;

        /** Whether quiet envelopes were sent since the last answer. */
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

        /** Where the connection has no room left the envelope asks for an answer, so that no more follow it. */
        Sent send(SwarmTold envelope) {
            boolean mayBeQuiet = sending().isReady() && network.mayStayOpen();
            boolean quiet;
            synchronized (this) {
                if (closed) {
                    return Sent.NOT;
                }
                sentAtNanos = nanoClock.getAsLong();
                quiet = mayBeQuiet && takesQuiet && sentAtNanos - answeredAtNanos < QUIET_NANOS;
                isUnanswered = !quiet;
                isUnconfirmed |= quiet;
            }
            sending().onNext(quiet ? envelope.toBuilder().setQuiet(true).build() : envelope);
            return quiet ? Sent.QUIETLY : Sent.ASKING;
        }

        void giveUpIfLate(long nowNanos) {
            synchronized (this) {
                if (givenUp || !isUnanswered || nowNanos - sentAtNanos <= ANSWER_WAIT_NANOS) {
                    return;
                }
                givenUp = true;
            }
            sending().cancel("does not answer", null);
        }

        /** True once for each envelope, here or in {@link #close}. */
        private synchronized boolean takeAnswer(SwarmHeard heard) {
            takesQuiet = heard.getTakesQuiet();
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
            if (takeAnswer(heard)) {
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
                next(); // the last envelope is lost, as any may be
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
