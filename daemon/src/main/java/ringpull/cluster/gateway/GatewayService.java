package ringpull.cluster.gateway;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.v1.GatewayGrpc;
import ringpull.v1.GatewayOffers;
import ringpull.v1.GatewayQuestion;
import ringpull.v1.GatewayReply;
import ringpull.v1.GatewayRequest;

/** Downloads from origins for other members, within a {@link GatewayPolicy}. Only members with a certificate may call it. */
public final class GatewayService extends GatewayGrpc.GatewayImplBase {
    private static final int NAME_CHARS_MAX = Source.WIRE_CHARS_MAX + 256;

    /** The limits for open calls. A call that waits for a stream counts. */
    private static final int CALLS_MAX = 4_096;

    private static final int CALLS_PER_MEMBER_MAX = 48;

    /** The streams that a member opens to one origin through one gateway. The other calls are left for manifests and other origins. */
    static final int STREAMS_PER_MEMBER = 32;

    /** The limit for bodies that are sent at the same time. Each has a thread, a connection to the origin and buffers. */
    private static final int STREAMS_MAX = 64;

    private final GatewayRing ring;
    private final GatewaySearch search;
    private final GatewayPolicy policy;
    private final RateLimiter upload;
    private final LongConsumer sentBytes;
    private final Multiset<MemberId> callers = ConcurrentHashMultiset.create();
    private final Semaphore calls = new Semaphore(CALLS_MAX);
    private final Semaphore streams = new Semaphore(STREAMS_MAX, true);

    /** @param upload limits the rate of responses to other members */
    public GatewayService(
            GatewayRing ring, GatewaySearch search, GatewayPolicy policy, RateLimiter upload, LongConsumer sentBytes) {
        this.ring = ring;
        this.search = search;
        this.policy = policy;
        this.upload = upload;
        this.sentBytes = sentBytes;
    }

    @Override
    public void offer(GatewayQuestion question, StreamObserver<GatewayOffers> responses) {
        answer(responses, () -> responses.onError(busy()), () -> {
            Source source = source(question);
            Optional<String> refusal = policy.refusal(source);
            GatewayOffers.Builder offer = GatewayOffers.newBuilder().setRefusal(refusal.orElse(""));
            boolean isLost = refusal.isEmpty() && question.getWaiting() && policy.hasLostRoute(source);
            if (refusal.isEmpty() && !isLost && reaches(source)) {
                offer.addMembers(SwarmEncoder.bytes(ring.self().id()));
            }
            responses.onNext(offer.build());
        });
    }

    @Override
    public void search(GatewayQuestion question, StreamObserver<GatewayOffers> responses) {
        answer(responses, () -> responses.onError(busy()), () -> responses.onNext(search.search(source(question))));
    }

    @Override
    public void fetch(GatewayRequest request, StreamObserver<GatewayReply> responses) {
        GatewayCall call =
                new GatewayCall((ServerCallStreamObserver<GatewayReply>) responses, upload, sentBytes, ring.timeouts());
        Runnable whenBusy = () -> {
            responses.onNext(GatewayCodec.encode(overloaded()));
            responses.onCompleted();
        };
        answer(responses, whenBusy, () -> {
            ImageName name = ImageName.ofWire(SwarmDecoder.text(request.getName(), NAME_CHARS_MAX));
            Optional<String> refusal = policy.refusal(name.source());
            if (refusal.isPresent()) {
                throw Status.PERMISSION_DENIED.withDescription(refusal.get()).asException();
            }
            try {
                run(call, name, request);
            } catch (OriginException e) {
                if (e instanceof OriginException.Unreachable && !reaches(name.source())) {
                    throw Status.FAILED_PRECONDITION
                            .withDescription(e.getMessage())
                            .asException();
                }
                // A refusal says nothing about credentials that were not used.
                String theirs = request.getCredentialId();
                boolean applies = theirs.isEmpty() || theirs.equals(policy.credentialId(name.source()));
                OriginException failure = request.getOperation() == GatewayRequest.Operation.FIND_PUBLIC
                        ? e
                        : explained(e, name.source());
                responses.onNext(GatewayCodec.encode(applies ? failure : failure.inconclusive()));
            }
        });
    }

    private OriginException explained(OriginException e, Source source) {
        return e instanceof OriginException.Denied
                        && source instanceof Repository
                        && policy.credentialId(source).isEmpty()
                ? new OriginException.Denied(
                        e.getMessage() + "; a gateway logs in only with [gateway] lend_credentials = true", e.extent())
                : e;
    }

    private void run(GatewayCall call, ImageName name, GatewayRequest request)
            throws OriginException, IOException, InterruptedException {
        int slots = switch (request.getOperation()) {
            case OPEN, OPEN_RUN -> request.getManifest() ? 0 : 1;
            default -> 0;
        };
        if (slots > 0 && !streams.tryAcquire(ring.timeouts().nanos(Wait.GATEWAY_TURN), TimeUnit.NANOSECONDS)) {
            throw overloaded();
        }
        try {
            call.run(policy, name, request);
        } finally {
            streams.release(slots);
        }
    }

    private boolean reaches(Source source) throws InterruptedException {
        return Routes.reaches(
                policy.origin(source), source, ring.timeouts(), ring.timeouts().of(Wait.SILENCE), () -> {});
    }

    private static Source source(GatewayQuestion question) {
        return Source.ofWire(SwarmDecoder.text(question.getSource(), NAME_CHARS_MAX))
                .orElseThrow(() -> new IllegalArgumentException("not a source"));
    }

    private static OriginException overloaded() {
        return new OriginException.Unreachable("it has too many requests from other nodes", Duration.ofSeconds(1))
                .asOutage(false);
    }

    private static StatusException busy() {
        return Status.RESOURCE_EXHAUSTED.withDescription("too many requests").asException();
    }

    private interface Work {
        void run() throws StatusException, IOException, InterruptedException;
    }

    /** Admits the caller, and does the work on a new thread, which is interrupted if the caller hangs up. */
    private void answer(StreamObserver<?> responses, Runnable whenBusy, Work work) {
        MemberId caller = ControlPort.caller()
                .map(MemberId::new)
                .filter(id -> ring.trusted(id).isPresent())
                .orElse(null);
        if (caller == null) {
            responses.onError(Status.PERMISSION_DENIED
                    .withDescription("this member does not know or trust the sender")
                    .asException());
            return;
        }
        if (callers.add(caller, 1) >= CALLS_PER_MEMBER_MAX || !calls.tryAcquire()) {
            callers.remove(caller);
            whenBusy.run();
            return;
        }
        Thread thread = Thread.ofVirtual().name("gateway").unstarted(() -> {
            try {
                finish(responses, work);
            } catch (RejectedExecutionException e) {
                // The control port was closed.
            } finally {
                calls.release();
                callers.remove(caller);
            }
        });
        ((ServerCallStreamObserver<?>) responses).setOnCancelHandler(thread::interrupt);
        thread.start();
    }

    private static void finish(StreamObserver<?> responses, Work work) {
        try {
            work.run();
            responses.onCompleted();
        } catch (StatusException e) {
            responses.onError(e);
        } catch (IllegalArgumentException e) {
            responses.onError(
                    Status.INVALID_ARGUMENT.withDescription(e.getMessage()).asException());
        } catch (IOException | InterruptedException e) {
            responses.onError(Status.ABORTED.withDescription(e.getMessage()).asException());
        } catch (RuntimeException e) {
            responses.onError(Status.INTERNAL
                    .withDescription("internal error; see the log of this node")
                    .asException());
            throw e; // rethrown so that it is logged
        }
    }
}
