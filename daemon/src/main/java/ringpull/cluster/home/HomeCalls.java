package ringpull.cluster.home;

import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.ring.wire.TimedOutPorts;
import ringpull.cluster.swarm.wire.Ping;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.SwarmGrpc;

/**
 * Sends requests to homes. If a home is silent or unreachable, the next member in rendezvous order is asked too, as its
 * <em>substitute</em>. All members choose the same one, so the origin still gets one request for the ring. Thread-safe.
 */
final class HomeCalls {
    /** The length of the order that is asked: the home and its substitutes. */
    static final int HOMES_MAX = 3;

    /** For this long after a member was silent, its substitute is asked without waiting. */
    private static final Duration SILENCE_REMEMBERED = Duration.ofSeconds(10);

    private static final Duration BUSY_PAUSE = Duration.ofMillis(50);
    /** A substitute gets this many times as long as the home, because two slow answers point to the origin. */
    private static final int SLOW_FACTOR = 4;

    private static final int SILENT_MAX = 1_024;
    private static final Logger log = LoggerFactory.getLogger(HomeCalls.class);

    private final RingNode ring;
    private final TimedOutPorts timedOut;
    private final Set<MemberId> silent;
    private final Consumer<OriginPause> paused;

    /** @param paused receives the pauses that homes pass on */
    HomeCalls(RingNode ring, LongSupplier nanoClock, Consumer<OriginPause> paused) {
        this.paused = paused;
        this.ring = ring;
        this.timedOut = new TimedOutPorts(nanoClock);
        this.silent = Caches.set(SILENT_MAX, SILENCE_REMEMBERED, nanoClock);
    }

    /** One call on a member's control port. */
    interface Call<T> {
        T on(SwarmGrpc.SwarmBlockingStub home);
    }

    /** The calls that make up a request to a home or a substitute. Returns empty if the caller should ask the origin. */
    interface Request<T> {
        Optional<T> to(Home home) throws InterruptedException;
    }

    /** Records that a member was found silent in another role. */
    void noteSilent(MemberId member) {
        silent.add(member);
    }

    /**
     * Returns the first answer of these members, which may have to read it from the origin. Returns empty if one of them responds without an answer,
     * or all are silent. A member that waits for a slow origin keeps its request, but after some time the next one is asked too.
     *
     * @param order the home, then its substitutes
     */
    <T> Optional<T> askInOrder(List<Member> order, Request<T> request) throws InterruptedException {
        return askInOrder(order, request, ring.timeouts(), ring.timeouts().nanos(Wait.HOME_CALL));
    }

    /** The same for a client whose timeout is a few seconds, whatever the load. */
    <T> Optional<T> askPromptly(List<Member> order, Request<T> request) throws InterruptedException {
        return askInOrder(order, request, ring.timeouts().fixed(), Long.MAX_VALUE / SLOW_FACTOR);
    }

    private <T> Optional<T> askInOrder(List<Member> order, Request<T> request, Timeouts timeouts, long slowNanos)
            throws InterruptedException {
        List<Hedge.Attempt<Optional<T>, RuntimeException>> attempts = new ArrayList<>();
        for (Member member : order) {
            attempts.add(new Asked<>(
                    new Home(member, !attempts.isEmpty(), timeouts),
                    request,
                    attempts.isEmpty() ? slowNanos : SLOW_FACTOR * slowNanos));
        }
        attempts.add(() -> Optional.of(Optional.empty()));
        return Hedge.first(attempts, timeouts).flatMap(answer -> answer);
    }

    /**
     * Calls one member.
     *
     * @param prompt whether a healthy member always answers in time. If so, a timeout suspends calls to the member for a while
     */
    <T> Optional<T> ask(Member member, Wait wait, boolean prompt, Call<T> call) throws InterruptedException {
        return new Home(member, false, ring.timeouts().fixed()).ask(wait, prompt, call);
    }

    /** Repeats a call that a busy member has refused, for up to half of its timeout. The origin would otherwise get all such requests. */
    static <T> T retryWhileBusy(Supplier<T> call, Duration timeout) throws InterruptedException {
        long endNanos = System.nanoTime() + timeout.toNanos() / 2;
        for (long pauseNanos = BUSY_PAUSE.toNanos(); ; pauseNanos *= 2) {
            try {
                return call.get();
            } catch (StatusRuntimeException e) {
                long leftNanos = endNanos - System.nanoTime();
                if (e.getStatus().getCode() != Status.Code.RESOURCE_EXHAUSTED || leftNanos <= 0) {
                    throw e;
                }
                TimeUnit.NANOSECONDS.sleep(
                        Math.min(leftNanos, ThreadLocalRandom.current().nextLong(pauseNanos, 2 * pauseNanos)));
            }
        }
    }

    /** One member during one request. */
    final class Home {
        private final Member member;
        private final boolean isSubstitute;
        private final Timeouts timeouts;

        /** Whether the member has responded to a ping or to the last call. Its lack of an answer is then final. */
        private volatile boolean responds;

        /** Whether a pause applies to this member alone. Its own address or proxy may be the cause, so a substitute is asked too. */
        private volatile boolean isFailing;

        private Home(Member member, boolean isSubstitute, Timeouts timeouts) {
            this.timeouts = timeouts;
            this.member = member;
            this.isSubstitute = isSubstitute;
        }

        boolean isSubstitute() {
            return isSubstitute;
        }

        /** Records the pause that keeps the member from answering. */
        void passedOn(OriginPause pause) {
            paused.accept(pause);
            isFailing = !pause.isRingWide();
        }

        /** As {@link HomeCalls#ask}. A call that has timed out because this node was delayed is repeated once. */
        <T> Optional<T> ask(Wait wait, boolean prompt, Call<T> call) throws InterruptedException {
            Address port = new Address(member.addresses().getFirst(), member.controlPort());
            for (boolean isRetry = false; !timedOut.contains(port); isRetry = true) {
                Channel channel = ring.channel(member);
                RunningTime.Stopwatch watch = ring.timeouts().clock().start();
                try {

                    T answer = retryWhileBusy(
                            () -> call.on(SwarmGrpc.newBlockingStub(channel).withDeadlineAfter(timeouts.of(wait))),
                            timeouts.of(wait));
                    responded();
                    return Optional.of(answer);
                } catch (IllegalArgumentException e) {
                    log.warn("invalid response from {}: {}", member.name(), e.getMessage());
                    responded();
                    break;
                } catch (StatusRuntimeException e) {
                    failed(e.getStatus(), channel);
                    PauseCalls.in(e).ifPresent(this::passedOn);
                    boolean isTimeout = e.getStatus().getCode() == Status.Code.DEADLINE_EXCEEDED;
                    if (isTimeout && prompt) {
                        responds = false;
                        timedOut.add(port, watch);
                    }
                    if (!isTimeout || isRetry || !watch.wasDelayed()) {
                        break;
                    }
                }
            }
            return Optional.empty();
        }

        private void failed(Status status, Channel channel) throws InterruptedException {
            if (Thread.interrupted()) {
                throw new InterruptedException("while " + member.name() + " was asked");
            }
            log.debug("request to {} failed: {}", member.name(), status);
            switch (status.getCode()) {
                case DEADLINE_EXCEEDED -> {}
                case UNAVAILABLE -> {
                    ring.discard(channel);
                    responds = false;
                }
                default -> responded();
            }
        }

        private void responded() {
            responds = true;
            silent.remove(member.id());
        }
    }

    private final class Asked<T> implements Hedge.Attempt<Optional<T>, RuntimeException> {
        private final Home home;
        private final Request<T> request;
        private final long slowNanos;
        private volatile RunningTime.@Nullable Stopwatch watch;

        Asked(Home home, Request<T> request, long slowNanos) {
            this.slowNanos = slowNanos;
            this.home = home;
            this.request = request;
        }

        @Override
        public Optional<Optional<T>> call() throws InterruptedException {
            watch = ring.timeouts().clock().start();
            Optional<T> answer = request.to(home);
            boolean isFinal = home.responds && (home.isSubstitute || !home.isFailing);
            return answer.isPresent() || isFinal ? Optional.of(answer) : Optional.empty();
        }

        @Override
        public boolean ping() {
            boolean isAnswered = Ping.isAnswered(ring.channel(home.member), ring.timeouts());
            if (isAnswered) {
                home.responded();
            }
            return isAnswered;
        }

        @Override
        public boolean isSilent(boolean hasTimedOut) {
            if (hasTimedOut) {
                home.responds = false;
                noteSilent(home.member.id());
            }
            RunningTime.Stopwatch running = watch;
            return silent.contains(home.member.id())
                    || (running != null && running.elapsed().toNanos() > slowNanos);
        }
    }
}
