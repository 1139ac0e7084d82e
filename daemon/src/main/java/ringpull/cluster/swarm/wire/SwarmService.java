package ringpull.cluster.swarm.wire;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import ringpull.cluster.swarm.StatementFilter;
import ringpull.v1.SwarmGrpc;
import ringpull.v1.SwarmHeard;
import ringpull.v1.SwarmTold;

/** Receives the messages about running downloads on the control port. */
public final class SwarmService implements SwarmGrpc.AsyncService {
    private final MessageReceiver receiver;

    /** @param filter decides which members and statements are trusted */
    public SwarmService(String cluster, SwarmNode node, StatementFilter filter) {
        this.receiver = new MessageReceiver(cluster, node, filter);
    }

    @Override
    public StreamObserver<SwarmTold> tell(StreamObserver<SwarmHeard> responses) {
        return new StreamObserver<>() {
            private boolean ended;

            @Override
            public void onNext(SwarmTold envelope) {
                if (ended) {
                    return;
                }
                if (responses instanceof ServerCallStreamObserver<SwarmHeard> call && !call.isReady()) {
                    end(Status.RESOURCE_EXHAUSTED.withDescription("the sender does not take the answers"));
                    return;
                }
                receiver.receive(envelope).ifPresent(this::end);
                if (!ended && !envelope.getQuiet()) {
                    responses.onNext(SwarmHeard.getDefaultInstance());
                }
            }

            private void end(Status why) {
                ended = true;
                responses.onError(why.asRuntimeException());
            }

            @Override
            public void onError(Throwable gone) {
                ended = true;
            }

            @Override
            public void onCompleted() {
                if (!ended) {
                    responses.onCompleted();
                }
            }
        };
    }
}
