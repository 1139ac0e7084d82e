package ringpull.jobs.unpack;

import io.grpc.Context;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import ringpull.catalog.image.ImageFailed;
import ringpull.core.blob.ImageName;
import ringpull.v1.UnpackGrpc;
import ringpull.v1.UnpackReply;
import ringpull.v1.UnpackRequest;

/** Answers {@code pull --into containerd} on the control socket. */
public final class UnpackService extends UnpackGrpc.UnpackImplBase {
    private final Unpacking unpacking;

    public UnpackService(Unpacking unpacking) {
        this.unpacking = unpacking;
    }

    @Override
    public void image(UnpackRequest request, StreamObserver<UnpackReply> reply) {
        Thread thread = Thread.currentThread();
        Context.CancellationListener interrupt = _ -> thread.interrupt();
        Context.current().addListener(interrupt, Runnable::run);
        try {
            UnpackReply result = unpacking.imported(ImageName.parse(request.getImage()), request.getNamespace());
            reply.onNext(result);
            reply.onCompleted();
        } catch (ImageFailed | IllegalArgumentException e) {
            reply.onError(
                    Status.FAILED_PRECONDITION.withDescription(e.getMessage()).asRuntimeException());
        } catch (InterruptedException e) {
            reply.onError(Status.CANCELLED.asRuntimeException());
        } finally {
            Context.current().removeListener(interrupt);
        }
    }
}
