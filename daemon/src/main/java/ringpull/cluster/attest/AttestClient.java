package ringpull.cluster.attest;

import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.Ping;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Wait;
import ringpull.origin.PublicContent.Subject;
import ringpull.v1.AttestGrpc;
import ringpull.v1.AttestQuestion;
import ringpull.v1.AttestReply;
import ringpull.v1.AttestReport;

/** Calls the home of a subject. Thread-safe. */
public final class AttestClient {
    private static final Logger log = LoggerFactory.getLogger(AttestClient.class);

    /** The home and its substitutes. */
    private static final int HOMES_MAX = 3;

    private static final int REPORTS_MAX = 1_024;

    private final RingNode ring;
    private final BooleanSupplier hasPeers;
    private final Predicate<MemberId> isTrusted;
    private final Semaphore reports = new Semaphore(REPORTS_MAX);

    /** See {@link AttestReply}. */
    record Reply(Optional<Answer> last, boolean isCurrent) {
        static final Reply NONE = new Reply(Optional.empty(), false);
    }

    /** @param hasPeers whether there are other members, and they are authenticated */
    public AttestClient(RingNode ring, BooleanSupplier hasPeers, Predicate<MemberId> isTrusted) {
        this.ring = ring;
        this.hasPeers = hasPeers;
        this.isTrusted = isTrusted;
    }

    boolean hasPeers() {
        return hasPeers.getAsBoolean();
    }

    /** The members that rank before this node. All manifests of a repository have one home, which so learns of each refusal. */
    private List<Member> homes(Subject subject) {
        if (!hasPeers()) {
            return List.of();
        }
        Digest key = subject.kind() == ContentKind.BLOB
                ? Digest.parse(subject.reference())
                : Digest.of(subject.repository().wireName().getBytes(StandardCharsets.UTF_8));
        return ring.orderOfEquals(key, HOMES_MAX).stream()
                .takeWhile(home -> !home.id().equals(ring.self().id()))
                .filter(home -> isTrusted.test(home.id()))
                .toList();
    }

    Reply ask(Subject subject, Duration ageMax) throws InterruptedException {
        List<Hedge.Attempt<Reply, RuntimeException>> attempts = new ArrayList<>();
        for (Member home : homes(subject)) {
            attempts.add(Hedge.Attempt.pinged(
                    () -> Ping.isAnswered(ring.channel(home), ring.timeouts()), () -> ask(home, subject, ageMax)));
        }
        attempts.add(() -> Optional.of(Reply.NONE));
        return Hedge.first(attempts, ring.timeouts()).orElseThrow();
    }

    private Optional<Reply> ask(Member home, Subject subject, Duration ageMax) {
        AttestQuestion question = AttestQuestion.newBuilder()
                .setSubject(AttestCodec.encode(subject))
                .setAgeMillisMax(ageMax.toMillis())
                .build();
        long startNanos = System.nanoTime();
        return call(home, ring.timeouts().of(Wait.ATTESTATION), stub -> {
            AttestReply reply = stub.ask(question);
            Duration delay = Duration.ofNanos(System.nanoTime() - startNanos);
            Optional<Answer> last = reply.hasLast()
                    ? Optional.of(AttestCodec.decode(subject, reply.getLast(), delay))
                    : Optional.empty();
            return new Reply(last, reply.getCurrent());
        });
    }

    /** Does not block. A home that misses the report asks the registry when it needs the answer. */
    void report(Subject subject, Answer answer) {
        List<Member> homes = homes(subject);
        if (homes.isEmpty() || !reports.tryAcquire()) {
            return;
        }
        AttestReport report = AttestReport.newBuilder()
                .setSubject(AttestCodec.encode(subject))
                .setAnswer(AttestCodec.encode(answer))
                .build();
        Thread.ofVirtual().name("attest").start(() -> {
            try {
                var _ = homes.stream()
                        .anyMatch(home -> call(home, Duration.ZERO, stub -> stub.report(report))
                                .isPresent());
            } finally {
                reports.release();
            }
        });
    }

    /** Empty if the member fails. */
    private <T> Optional<T> call(Member home, Duration work, Function<AttestGrpc.AttestBlockingStub, T> call) {
        Channel channel = ring.channel(home);
        try {
            return Optional.of(call.apply(AttestGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(ring.timeouts().of(Wait.HOME_CALL).plus(work))));
        } catch (StatusRuntimeException | IllegalArgumentException | RejectedExecutionException e) {
            if (Status.fromThrowable(e).getCode() == Status.Code.UNAVAILABLE) {
                ring.discard(channel);
            }
            log.debug("request to {} failed: {}", home.name(), e.getMessage());
            return Optional.empty();
        }
    }
}
