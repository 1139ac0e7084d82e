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

/** Hands open files to the daemon on this host, which makes them blobs. One thread uses it. */
public final class AddClient implements AutoCloseable {
    private static final Duration CONNECT_WAIT = Duration.ofSeconds(5);

    /** The daemon is silent while the disk takes a large file; if it ends, that is heard at once. */
    private static final Duration NEWS_WAIT = Duration.ofHours(1);

    private final UnixSocket socket;

    private AddClient(UnixSocket socket) {
        this.socket = socket;
    }

    /** @param controlSocket the daemon's */
    public static AddClient connect(Path controlSocket) throws IOException {
        Path path = AddPort.beside(controlSocket);
        if (!Files.exists(path)) {
            throw new IOException("the running daemon takes no files: it is of another version, or its log says why");
        }
        UnixSocket socket = UnixSocket.connect(path, CONNECT_WAIT);
        try {
            socket.timeout(NEWS_WAIT);
            return new AddClient(socket);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /**
     * Checks that this many bytes fit into the store. A daemon of an earlier release does not know the question, and passes.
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
     * Waits until the bytes that the file has now are a blob of this node.
     *
     * @param file open for reading; stays the caller's
     * @param progress hears how many bytes are hashed
     * @throws IOException with a sentence that says why they are none
     */
    public Digest add(Descriptor file, LongConsumer progress) throws IOException {
        socket.send(AddPort.ADD, Optional.of(file));
        while (true) {
            String[] news = receive().split(" ", 2);
            if (news.length != 2) {
                throw new IOException("the daemon is of another version: restart it");
            }
            switch (news[0]) {
                case AddPort.AT -> progress.accept(Long.parseLong(news[1]));
                case AddPort.OK -> {
                    return Digest.parse(news[1]);
                }
                default -> throw new IOException(news[1]);
            }
        }
    }

    @Override
    public void close() {
        socket.close();
    }
}
