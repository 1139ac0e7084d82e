package ringpull.e2e;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Relays one connection to a Unix socket, and stops forwarding after the client has sent a number of bytes. */
final class StallingRelay implements AutoCloseable {
    private final ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    private final SocketChannel server;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    StallingRelay(Path socket, Path target, long bytes) throws IOException {
        listener.bind(UnixDomainSocketAddress.of(socket));
        server = SocketChannel.open(UnixDomainSocketAddress.of(target));
        var _ = threads.submit(() -> {
            try (SocketChannel client = listener.accept()) {
                var _ = threads.submit(() -> copy(client, server, bytes));
                return copy(server, client, Long.MAX_VALUE);
            }
        });
    }

    private static long copy(SocketChannel from, SocketChannel to, long bytesMax) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(64 << 10);
        long copied = 0;
        while (copied < bytesMax && from.read(buffer.clear()) >= 0) {
            copied += buffer.flip().remaining();
            while (buffer.hasRemaining()) {
                to.write(buffer);
            }
        }
        return copied;
    }

    @Override
    public void close() throws IOException {
        threads.shutdownNow();
        try (listener) {
            server.close();
        }
    }
}
