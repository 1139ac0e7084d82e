package ringpull.host.helper;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import ringpull.host.containerd.ContainerdContent;
import ringpull.host.containerd.IngestPurge;
import ringpull.host.os.NativeLibraries;
import ringpull.host.os.Systemd;
import ringpull.host.os.UnixServer;
import ringpull.host.os.UnixSocket;

/**
 * The root helper's server. It listens on a Unix socket, accepts only the daemon's user and root, and performs only the
 * operations in {@link HelperRequest}. Kernel objects are removed when the connection that created them ends. Any left
 * by a previous helper process are removed at startup.
 */
public final class HelperServer implements AutoCloseable {
    static final int CONNECTIONS_MAX = 256;
    /**
     * Shutdown timeout. The kernel can block for a minute on an unresponsive target, so any remaining cleanup is left
     * to the {@link #sweep} of the next helper process.
     */
    private static final Duration STOP_WAIT_MAX = Duration.ofSeconds(15);

    private final IngestPurge purge;
    private final ContentAnswers content;
    private final Nvmet nvmet = new Nvmet();
    private final Controllers controllers = new Controllers();
    private final Systemd systemd = new Systemd(System.getenv());
    private final UnixServer server;

    private HelperServer(DaemonSocket socket, IngestPurge purge, ContainerdContent content) {
        this.purge = purge;
        this.content = new ContentAnswers(content);
        this.server = new UnixServer(
                socket.listener(), "helper", CONNECTIONS_MAX, socket::mayConnect, this::serve, STOP_WAIT_MAX);
    }

    /**
     * Removes kernel objects left by a previous helper process, and starts serving.
     *
     * @param socket the socket path, in a directory that only root can write to
     * @param user the user that the daemon runs as
     * @param purge removes ingests of the containerd instance that this helper serves
     * @param content the content store of the same instance
     * @throws IOException with a message for the user, if the server cannot start
     */
    public static HelperServer start(Path socket, String user, IngestPurge purge, ContainerdContent content)
            throws IOException {
        Optional.ofNullable(System.getenv("STATE_DIRECTORY")).ifPresent(own -> NativeLibraries.unpackTo(Path.of(own)));
        sweep();
        HelperServer server = new HelperServer(DaemonSocket.listen(socket, user), purge, content);
        server.systemd.ready("listening at " + socket);
        return server;
    }

    /** Removes all of Ringpull's NVMe objects from the kernel, regardless of which process created them. */
    public static void sweep() throws IOException {
        // Controllers go first: disconnecting from a target that no longer exists blocks for a minute.
        new Controllers().sweep();
        new Nvmet().sweep();
    }

    private void serve(UnixSocket connection) throws IOException {
        try (HelperConnection conversation = new HelperConnection(nvmet, controllers, purge, content)) {
            while (true) {
                try (HelperConnection.Answer answer = next(connection, conversation)) {
                    connection.send(answer.line(), answer.file());
                }
            }
        }
    }

    private static HelperConnection.Answer next(UnixSocket connection, HelperConnection conversation)
            throws IOException {
        try (UnixSocket.Message message = connection.receive()) {
            return conversation.answer(message.text(), message.file());
        } catch (UnixSocket.Unfit e) {
            return HelperConnection.Answer.refused(e.getMessage());
        }
    }

    /** Blocks until the server stops accepting connections, either after {@link #close} or because accept failed. */
    public void await() throws InterruptedException {
        server.await();
    }

    /** Shuts down all connections, and waits up to {@link #STOP_WAIT_MAX} for their kernel objects to be removed. */
    @Override
    public void close() {
        systemd.stopping("removing the NVMe-oF exports");
        server.close();
    }
}
