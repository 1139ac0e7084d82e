package ringpull.core.limits;

import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.concurrent.RejectedExecutionException;

/** Drops replies that are sent after a gRPC server's event loop has stopped. gRPC would throw in the replying thread. */
public final class LateReplies implements ServerInterceptor {
    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, A> call, Metadata request, ServerCallHandler<Q, A> next) {
        return next.startCall(
                new SimpleForwardingServerCall<>(call) {
                    @Override
                    public void request(int messages) {
                        unlessStopped(() -> call.request(messages));
                    }

                    @Override
                    public void sendHeaders(Metadata headers) {
                        unlessStopped(() -> call.sendHeaders(headers));
                    }

                    @Override
                    public void sendMessage(A message) {
                        unlessStopped(() -> call.sendMessage(message));
                    }

                    @Override
                    public void close(Status status, Metadata trailers) {
                        unlessStopped(() -> call.close(status, trailers));
                    }
                },
                request);
    }

    private static void unlessStopped(Runnable send) {
        try {
            send.run();
        } catch (RejectedExecutionException e) {
            // The connection was closed with its event loop.
        }
    }
}
