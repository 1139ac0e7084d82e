package ringpull.jobs.local;

import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongConsumer;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket;

/** Passes open files to the local daemon, which stores them as blobs. Used by one thread. */
public final class AddClient implements AutoCloseable {
    private static final Duration CONNECT_WAIT = Duration.ofSeconds(5);
    private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(10);

    /** Long, because the daemon sends nothing while it writes a large file. If the daemon exits, the socket closes at once. */
    private static final Duration REPLY_TIMEOUT = Duration.ofHours(1);

    private final UnixSocket socket;

    private AddClient(UnixSocket socket) {
        this.socket = socket;
    }

    /** @param controlSocket the daemon's */
    public static AddClient connect(Path controlSocket) throws IOException {
        Path path = AddPort.beside(controlSocket);
        if (!Files.exists(path)) {
            throw new IOException(
                    "the running daemon does not accept files: it is a different version, or its log has the cause");
        }
        UnixSocket socket = UnixSocket.connect(path, CONNECT_WAIT);
        try {
            socket.timeout(REPLY_TIMEOUT);
            return new AddClient(socket);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /**
     * Checks that this many bytes fit into the store.
     *
     * @throws IOException with both sizes, if they do not fit
     */
    public void checkSpace(long bytes) throws IOException {
        String answer;
        try {
            socket.send(AddPort.SPACE + bytes, Optional.empty());
            answer = receive();
        } catch (IOException e) {
            throw new IOException(
                    "the daemon closed the connection: it is stopping, or the limit of " + AddPort.CONNECTIONS_MAX
                            + " add commands at a time is reached",
                    e);
        }
        if (answer.startsWith(AddPort.FULL + " ")) {
            throw new IOException(answer.substring(AddPort.FULL.length() + 1));
        }
    }

    private String receive() throws IOException {
        try (UnixSocket.Message message = socket.receive()) {
            return message.text();
        } catch (EOFException e) {
            throw new IOException("the daemon has stopped: run the command again when it is back", e);
        }
    }

    /**
     * Waits until the file's current content is stored as a blob.
     *
     * @param file open for reading; the caller closes it
     * @param progress receives the number of bytes hashed so far
     * @throws IOException with the daemon's reason, if the file was not stored
     */
    public Digest add(Descriptor file, LongConsumer progress) throws IOException {
        socket.send(AddPort.ADD, Optional.of(file));
        while (true) {
            String[] reply = receive().split(" ", 2);
            if (reply.length != 2) {
                throw new IOException("the daemon is of another version: restart it");
            }
            switch (reply[0]) {
                case AddPort.AT -> progress.accept(Long.parseLong(reply[1]));
                case AddPort.OK -> {
                    return Digest.parse(reply[1]);
                }
                default -> throw new IOException(reply[1]);
            }
        }
    }

    /** Waits until the daemon has released the pins of the added files, so that the next command finds them unused. */
    @Override
    public void close() {
        try (socket) {
            socket.timeout(RELEASE_TIMEOUT);
            socket.send(AddPort.RELEASE, Optional.empty());
            var _ = receive();
        } catch (IOException e) {
            // Closing the connection releases them too, a moment later.
        }
    }
}
