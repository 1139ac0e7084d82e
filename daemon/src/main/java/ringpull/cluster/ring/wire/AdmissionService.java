package ringpull.cluster.ring.wire;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.core.tls.PeerIdentity;
import ringpull.v1.AdmissionGrpc;
import ringpull.v1.AdmitReply;
import ringpull.v1.AdmitRequest;

/** Serves session requests for the plain-text data port. Callers are identified by their certificates. */
final class AdmissionService extends AdmissionGrpc.AdmissionImplBase {
    private final SenderVerifier senders;
    private volatile @Nullable Admitter admitter;

    /** The service rejects all requests until {@link #serve} is called. */
    AdmissionService(SenderVerifier senders) {
        this.senders = senders;
    }

    void serve(Admitter by) {
        admitter = by;
    }

    @Override
    public void admit(AdmitRequest request, StreamObserver<AdmitReply> asker) {
        Admitter by = admitter;
        Optional<PeerIdentity> caller = senders.caller();
        if (by == null) {
            refuse(asker, "the data port of this node does not use sessions");
        } else if (caller.isEmpty()) {
            refuse(asker, "a session requires a client certificate");
        } else {
            asker.onNext(by.admit(caller.get().memberId()));
            asker.onCompleted();
        }
    }

    private static void refuse(StreamObserver<AdmitReply> asker, String why) {
        asker.onError(Status.FAILED_PRECONDITION.withDescription(why).asRuntimeException());
    }
}
