package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThatNoException;

import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import ringpull.v1.RingGrpc;
import ringpull.v1.RingMessage;

class LateRepliesTest {
    @Test
    void aReplyAfterTheServerHasStoppedIsDropped() throws Exception {
        StreamObserver<RingMessage> caller = callerOfAStoppedServer();

        assertThatNoException().isThrownBy(() -> {
            caller.onNext(RingMessage.getDefaultInstance());
            caller.onCompleted();
        });
    }

    @Test
    void anErrorAfterTheServerHasStoppedIsDropped() throws Exception {
        StreamObserver<RingMessage> caller = callerOfAStoppedServer();

        assertThatNoException().isThrownBy(() -> caller.onError(Status.ABORTED.asException()));
    }

    private static StreamObserver<RingMessage> callerOfAStoppedServer() throws Exception {
        CompletableFuture<StreamObserver<RingMessage>> caller = new CompletableFuture<>();
        EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .channelType(NioServerSocketChannel.class)
                .bossEventLoopGroup(loop)
                .workerEventLoopGroup(loop)
                .intercept(new LateReplies())
                .addService(new RingGrpc.RingImplBase() {
                    @Override
                    public void exchange(RingMessage request, StreamObserver<RingMessage> replies) {
                        ((ServerCallStreamObserver<RingMessage>) replies).setOnCancelHandler(() -> {});
                        caller.complete(replies);
                    }
                })
                .build()
                .start();
        ManagedChannel channel = NettyChannelBuilder.forAddress(
                        server.getListenSockets().getFirst())
                .usePlaintext()
                .build();
        try {
            var _ = RingGrpc.newFutureStub(channel).exchange(RingMessage.getDefaultInstance());
            return caller.get();
        } finally {
            server.shutdownNow().awaitTermination();
            loop.shutdownGracefully(0, 0, TimeUnit.SECONDS).await();
            channel.shutdownNow();
        }
    }
}
