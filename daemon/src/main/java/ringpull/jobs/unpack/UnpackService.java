package ringpull.jobs.unpack;

import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Collectors;
import ringpull.catalog.resolve.Permit;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.v1.KeepRequest;
import ringpull.v1.UnpackGrpc;
import ringpull.v1.UnpackReply;
import ringpull.v1.UnpackRequest;

/** Answers {@code pull --into containerd} on the control socket. */
public final class UnpackService extends UnpackGrpc.UnpackImplBase {
    private final Unpacking unpacking;
    private final KeptImages kept;
    private final Function<Set<Digest>, Permit> permits;

    /** @param permits gives those of some blobs that the current call's connection may read */
    public UnpackService(Unpacking unpacking, KeptImages kept, Function<Set<Digest>, Permit> permits) {
        this.permits = permits;
        this.kept = kept;
        this.unpacking = unpacking;
    }

    @Override
    public void image(UnpackRequest request, StreamObserver<UnpackReply> reply) {
        answer(
                reply,
                () -> unpacking.imported(
                        ImageName.parse(request.getImage()), permit(request.getGrantedList()), request.getNamespace()));
    }

    @Override
    public void keep(KeepRequest request, StreamObserver<UnpackReply> reply) {
        answer(reply, () -> {
            UnpackReply.Builder result = UnpackReply.newBuilder();
            try {
                result.setLayers(kept.keep(
                        request.getName(),
                        request.getVersion(),
                        permit(request.getGrantedList()),
                        request.getIsPinned(),
                        request.getSinceMs() == 0 ? Instant.now() : Instant.ofEpochMilli(request.getSinceMs())));
            } catch (KeptImages.NotUnpacked e) {
                result.setDeclined(e.getMessage());
            }
            return result.build();
        });
    }

    private Permit permit(List<String> digests) {
        return permits.apply(digests.stream().map(Digest::parse).collect(Collectors.toSet()));
    }

    private static void answer(StreamObserver<UnpackReply> reply, Callable<UnpackReply> call) {
        Thread thread = Thread.currentThread();
        Context.CancellationListener interrupt = _ -> thread.interrupt();
        Context.current().addListener(interrupt, Runnable::run);
        try {
            CallFailures.UNPACK.answer(reply, call);
        } finally {
            Context.current().removeListener(interrupt);
        }
    }
}
