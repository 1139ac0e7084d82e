package ringpull.cluster.ring.wire;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.MoreExecutors;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.RingEvent;
import ringpull.core.limits.Congestion;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

/** Sends ring requests over gRPC. Tries a member's addresses in turn until one responds or the timeout expires. */
final class RingCaller {
    private final Channels channels;
    private final SenderVerifier senders;
    private final Consumer<RingEvent> events;
    private final LongSupplier nanoClock;
    private final Congestion congestion;

    RingCaller(
            Channels channels,
            SenderVerifier senders,
            Consumer<RingEvent> events,
            LongSupplier nanoClock,
            Congestion congestion) {
        this.congestion = congestion;
        this.channels = channels;
        this.senders = senders;
        this.events = events;
        this.nanoClock = nanoClock;
    }

    void call(long call, List<Address> to, RingMessage question, long timeoutNanos) {
        new Attempt(call, channels.addresses().order(to), question, nanoClock.getAsLong() + timeoutNanos, 0).start();
    }

    /** Makes the next call to this address open a new connection. */
    void disconnect(Address address) {
        channels.discard(address);
    }

    private final class Attempt implements StreamObserver<RingMessage> {
        private final long call;
        private final List<Address> to;
        private final RingMessage question;
        private final long deadlineNanos;
        private final int index;
        private final ManagedChannel channel;
        private final ClientCall<RingMessage, RingMessage> exchange;
        private final long startNanos = nanoClock.getAsLong();
        private final boolean wasConnected;
        private @Nullable RingEvent answer;

        private Attempt(long call, List<Address> to, RingMessage question, long deadlineNanos, int index) {
            this.call = call;
            this.to = to;
            this.question = question;
            this.deadlineNanos = deadlineNanos;
            this.index = index;
            channel = question.hasFind() ? channels.retain(to.get(index)) : channels.to(to.get(index));
            wasConnected = channel.getState(false) == ConnectivityState.READY;
            boolean takesAll = index + 1 == to.size() || channels.addresses().isAnswering(to.get(index));
            long shareNanos = (deadlineNanos - nanoClock.getAsLong()) / (takesAll ? 1 : 2);
            exchange = channel.newCall(
                    RingGrpc.getExchangeMethod(),
                    CallOptions.DEFAULT
                            .withExecutor(MoreExecutors.directExecutor())
                            .withDeadlineAfter(Math.max(1, shareNanos), TimeUnit.NANOSECONDS));
        }

        private void start() {
            ClientCalls.asyncUnaryCall(exchange, question, this);
        }

        @Override
        public void onNext(RingMessage wire) {
            try {
                GossipMessage message = RingCodec.decode(wire);
                senders.check(exchange, message);
                answer = new RingEvent.Answered(call, message);
                if (question.hasPing()) {
                    congestion.responded(to.get(index), nanoClock.getAsLong() - startNanos, wasConnected);
                }
                if (to.size() > 1) {
                    channels.addresses().answered(to.get(index), true);
                }
            } catch (IllegalArgumentException e) {
                answer = new RingEvent.Failed(call, "sent an invalid response: " + e.getMessage());
            } catch (SenderVerifier.Impostor e) {
                answer = new RingEvent.Failed(call, "failed the identity check: " + e.getMessage());
            }
        }

        @Override
        public void onCompleted() {
            events.accept(answer == null ? new RingEvent.Failed(call, "sent an empty response") : answer);
        }

        @Override
        public void onError(Throwable failure) {
            Status status = Status.fromThrowable(failure);
            boolean unreachable = switch (status.getCode()) {
                case UNAVAILABLE, DEADLINE_EXCEEDED, INTERNAL, UNKNOWN -> true;
                default -> false;
            };
            if (unreachable) {
                channels.discard(to.get(index), channel);
                channels.addresses().answered(to.get(index), false);
            }
            if (unreachable && index + 1 < to.size()) {
                new Attempt(call, to, question, deadlineNanos, index + 1).start();
            } else {
                events.accept(new RingEvent.Failed(call, SeedCheck.of(status).why()));
            }
        }
    }

    /** Returns a human-readable reason for a failed call. */
    static String reason(Status status) {
        if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
            return "no answer in time (timeout)";
        }
        Throwable cause = status.getCause();

        String why = cause == null
                ? status.getDescription()
                : Throwables.getRootCause(cause).getMessage();
        return why == null ? status.getCode().toString() : why;
    }
}
