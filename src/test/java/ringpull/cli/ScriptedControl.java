package ringpull.cli;

import com.google.protobuf.Message;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import ringpull.v1.Contents;
import ringpull.v1.ControlGrpc;
import ringpull.v1.FetchRequest;
import ringpull.v1.HoldersReply;
import ringpull.v1.HoldersRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.MembersReply;
import ringpull.v1.MembersRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.RingOrderReply;
import ringpull.v1.RingOrderRequest;
import ringpull.v1.StatusReply;
import ringpull.v1.StatusRequest;
import ringpull.v1.TraceReply;
import ringpull.v1.TraceRequest;
import ringpull.v1.VerifyEvent;
import ringpull.v1.VerifyRequest;

/** A control service that answers every call with the messages that a test has written. */
public final class ScriptedControl extends ControlGrpc.ControlImplBase implements AutoCloseable {
    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final List<Message> answers;
    private final Server server;

    public ScriptedControl(Path socket, List<Message> answers) throws IOException {
        this.answers = answers;
        this.server = NettyServerBuilder.forAddress(UnixDomainSocketAddress.of(socket))
                .channelType(NioServerDomainSocketChannel.class)
                .withChildOption(ChannelOption.SO_KEEPALIVE, null)
                .bossEventLoopGroup(eventLoop)
                .workerEventLoopGroup(eventLoop)
                .directExecutor()
                .addService(this)
                .build()
                .start();
    }

    private <T> void answer(Class<T> type, StreamObserver<T> caller) {
        answers.stream().filter(type::isInstance).map(type::cast).forEach(caller::onNext);
        caller.onCompleted();
    }

    @Override
    public void status(StatusRequest request, StreamObserver<StatusReply> caller) {
        if (answers.stream().noneMatch(StatusReply.class::isInstance)) {
            caller.onNext(StatusReply.getDefaultInstance()); // after a failure, a command asks whether the daemon runs
        }
        answer(StatusReply.class, caller);
    }

    @Override
    public void members(MembersRequest request, StreamObserver<MembersReply> caller) {
        answer(MembersReply.class, caller);
    }

    @Override
    public void holders(HoldersRequest request, StreamObserver<HoldersReply> caller) {
        answer(HoldersReply.class, caller);
    }

    @Override
    public void ringOrder(RingOrderRequest request, StreamObserver<RingOrderReply> caller) {
        answer(RingOrderReply.class, caller);
    }

    @Override
    public void trace(TraceRequest request, StreamObserver<TraceReply> caller) {
        answer(TraceReply.class, caller);
    }

    @Override
    public void resolve(ResolveRequest request, StreamObserver<ImagePullEvent> caller) {
        caller.onNext(ImagePullEvent.newBuilder()
                .setContents(Contents.getDefaultInstance())
                .build());
        caller.onCompleted();
    }

    @Override
    public void fetch(FetchRequest request, StreamObserver<ImagePullEvent> caller) {
        answer(ImagePullEvent.class, caller);
    }

    @Override
    public void verify(VerifyRequest request, StreamObserver<VerifyEvent> caller) {
        answer(VerifyEvent.class, caller);
    }

    @Override
    public void close() {
        server.shutdownNow();
        var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
