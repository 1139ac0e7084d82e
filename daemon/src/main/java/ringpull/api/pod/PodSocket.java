package ringpull.api.pod;

import io.grpc.Attributes;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.GrpcHttp2ConnectionHandler;
import io.grpc.netty.InternalProtocolNegotiationEvent;
import io.grpc.netty.InternalProtocolNegotiator;
import io.grpc.netty.InternalProtocolNegotiators;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.epoll.Epoll;
import io.netty.util.AsciiString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import ringpull.api.control.ControlServer;
import ringpull.jobs.local.AddPort;
import ringpull.v1.PublishingVolume;

/**
 * The two sockets of one volume: one for calls, and one for open files. Any user in the Pod may connect. Root in the Pod can also write
 * to their folder, so they get their mode outside of it, and are then moved in.
 */
final class PodSocket implements AutoCloseable {
    private static final String NAME = "control.sock";
    private static final String MODE = "rw-rw-rw-";

    private final List<Path> visible;
    private final ControlServer server;
    private final AddPort files;

    PodSocket(PublishingVolume volume, Namespace namespace, PodSockets.Services services) throws IOException {
        String pod = volume.getNamespace() + "/" + volume.getPod();
        PodUploads uploads = new PodUploads(namespace, pod);
        Path socket = Path.of(volume.getFolder(), NAME);
        Path shown = Path.of(volume.getFolder(), "pod", NAME);
        visible = List.of(shown, AddPort.beside(shown));
        if (!Files.isDirectory(shown.resolveSibling(""), LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException("the daemon does not see the folder " + volume.getFolder());
        }
        server = ControlServer.listen(socket, MODE, services.sources(), Epoll.isAvailable(), (builder, threads) -> {
            List<ServerServiceDefinition> all = new ArrayList<>(services.others());
            all.add(ControlServer.service(services.sources(), threads).bindService());
            builder.protocolNegotiator(
                            new Admission(namespace, () -> new PodCommand(namespace, pod, uploads, services.store())))
                    .maxConcurrentCallsPerConnection(Namespace.CALLS_MAX)
                    .fallbackHandlerRegistry(new PodCalls(all));
        });
        try {
            files = AddPort.listen(
                    AddPort.beside(socket),
                    MODE,
                    services.store(),
                    services.sources().journal(),
                    uploads::connect);
        } catch (IOException e) {
            server.close();
            throw e;
        }
        try {
            Files.move(AddPort.beside(socket), AddPort.beside(shown), StandardCopyOption.ATOMIC_MOVE);
            Files.move(socket, shown, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    /** False if the folder was replaced, or the Pod has deleted a socket. */
    boolean isVisible() {
        return visible.stream().allMatch(path -> Files.exists(path, LinkOption.NOFOLLOW_LINKS));
    }

    /** Gives each connection its command, or closes it if the namespace has too many. Runs on the event loop. */
    private static final class Admission implements InternalProtocolNegotiator.ProtocolNegotiator {
        private final InternalProtocolNegotiator.ProtocolNegotiator plain =
                InternalProtocolNegotiators.serverPlaintext();
        private final Namespace namespace;
        private final Supplier<PodCommand> commands;

        Admission(Namespace namespace, Supplier<PodCommand> commands) {
            this.namespace = namespace;
            this.commands = commands;
        }

        @Override
        public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
            return new InternalProtocolNegotiators.ProtocolNegotiationHandler(
                    plain.newHandler(grpc), grpc.getNegotiationLogger()) {
                @Override
                protected void protocolNegotiationEventTriggered(ChannelHandlerContext context) {
                    Channel channel = context.channel();
                    if (!namespace.connections.tryAcquire()) {
                        var _ = context.close();
                        return;
                    }
                    PodCommand command = commands.get();
                    var _ = channel.closeFuture().addListener(_ -> {
                        command.close();
                        namespace.connections.release();
                    });
                    replaceProtocolNegotiationEvent(InternalProtocolNegotiationEvent.withAttributes(
                            getProtocolNegotiationEvent(),
                            Attributes.newBuilder()
                                    .set(PodCalls.COMMAND, command)
                                    .build()));
                    fireProtocolNegotiationEvent(context);
                }
            };
        }

        @Override
        public AsciiString scheme() {
            return plain.scheme();
        }

        @Override
        public void close() {
            plain.close();
        }
    }

    @Override
    public void close() {
        server.close();
        files.close();
    }
}
