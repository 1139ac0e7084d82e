package ringpull.cluster.attest;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.PublicContent.Subject;
import ringpull.v1.AttestGrpc;
import ringpull.v1.AttestQuestion;
import ringpull.v1.AttestReceipt;
import ringpull.v1.AttestReply;
import ringpull.v1.AttestReport;

/** Answers as the home of subjects. Only live members with a certificate may call it, and none that is quarantined. */
public final class AttestService extends AttestGrpc.AttestImplBase {
    private static final int QUESTIONS_MAX = 8_192;

    private final Attestations attestations;
    private final Predicate<MemberId> isTrusted;
    private final Timeouts timeouts;
    private final Semaphore questions = new Semaphore(QUESTIONS_MAX);

    public AttestService(Attestations attestations, Predicate<MemberId> isTrusted, Timeouts timeouts) {
        this.attestations = attestations;
        this.isTrusted = isTrusted;
        this.timeouts = timeouts;
    }

    @Override
    public void ask(AttestQuestion question, StreamObserver<AttestReply> responses) {
        admit(responses, () -> {
            Subject subject = AttestCodec.decode(question.getSubject());
            Duration ageMax = AttestCodec.age(question.getAgeMillisMax());
            if (!questions.tryAcquire()) {
                responses.onError(Status.RESOURCE_EXHAUSTED
                        .withDescription("too many requests")
                        .asException());
                return;
            }
            var _ = CompletableFuture.supplyAsync(
                            () -> refresh(subject, ageMax), Thread.ofVirtual().name("attest")::start)
                    .completeOnTimeout(AttestReply.newBuilder(), timeouts.nanos(Wait.ATTESTATION), TimeUnit.NANOSECONDS)
                    .thenAccept(reply -> {
                        attestations
                                .answers
                                .find(subject)
                                .map(AttestCodec::encode)
                                .ifPresent(reply::setLast);
                        responses.onNext(reply.build());
                        responses.onCompleted();
                    });
        });
    }

    private AttestReply.Builder refresh(Subject subject, Duration ageMax) {
        AttestReply.Builder reply = AttestReply.newBuilder();
        try {
            if (ageMax.compareTo(Answer.ANY_AGE) < 0
                    && attestations
                            .answers
                            .find(subject)
                            .filter(last -> last.isWithin(last.isServed() ? ageMax : Attestations.CURRENT))
                            .isEmpty()) {
                var _ = attestations.askRegistry(subject, ageMax);
            }
            reply.setCurrent(true);
        } catch (OriginException e) {
            // The caller asks the registry by itself.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            questions.release();
        }
        return reply;
    }

    @Override
    public void report(AttestReport report, StreamObserver<AttestReceipt> responses) {
        admit(responses, () -> {
            Subject subject = AttestCodec.decode(report.getSubject());
            // A report may be as old as its deadline allows, and must not undo a refusal in that time.
            attestations.answers.put(
                    subject, AttestCodec.decode(subject, report.getAnswer(), timeouts.of(Wait.HOME_CALL)));
            responses.onNext(AttestReceipt.getDefaultInstance());
            responses.onCompleted();
        });
    }

    private void admit(StreamObserver<?> responses, Runnable work) {
        if (ControlPort.caller().map(MemberId::new).filter(isTrusted).isEmpty()) {
            responses.onError(Status.PERMISSION_DENIED
                    .withDescription("this member does not know or trust the sender")
                    .asException());
            return;
        }
        try {
            work.run();
        } catch (IllegalArgumentException e) {
            responses.onError(CallFailures.PEER.of(e));
        }
    }
}
