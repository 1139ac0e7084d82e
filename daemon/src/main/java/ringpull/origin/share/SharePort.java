package ringpull.origin.share;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.files.WholeFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixServer;
import ringpull.host.os.UnixSocket;

/**
 * Receives open files on a Unix socket next to the control socket, and answers each with a ticket. A ticket ends with the connection's
 * next message. Only {@code Resolve} can use it, so the control sockets decide who may pull.
 */
public final class SharePort implements AutoCloseable {
    public static final String OPEN = "open";

    /** Asks whether the path that follows is in a share. */
    public static final String LOCATE = "locate ";

    public static final String OUTSIDE = "outside";
    public static final String INSIDE = "inside";

    /** These begin an answer. The ticket or the reason follows. */
    public static final String OK = "ok ";

    public static final String NO = "no ";

    private static final Logger log = LoggerFactory.getLogger(SharePort.class);

    /** A command has a connection only until a file is resolved. */
    private static final int CONNECTIONS_PER_USER_MAX = 512;

    private static final int CONNECTIONS_MAX = 4 * CONNECTIONS_PER_USER_MAX;
    private static final int ANSWER_CHARS_MAX = 1000;

    private final Path path;
    private final Shares shares;
    private final Multiset<Integer> connections = ConcurrentHashMultiset.create();
    private @Nullable UnixServer server;
    private List<Problem> problems = List.of();

    private SharePort(Path path, Shares shares) {
        this.path = path;
        this.shares = shares;
    }

    /** The path of the socket that belongs to a control socket. */
    public static Path beside(Path controlSocket) {
        return controlSocket.resolveSibling(controlSocket.getFileName() + ".share");
    }

    /** The file with the path of each share. It outlasts the daemon, so that commands treat links alike without it. */
    public static Path list(Path controlSocket) {
        return controlSocket.resolveSibling(controlSocket.getFileName() + ".share-paths");
    }

    /**
     * Listens if there is a share. A failure is reported as a problem, and the daemon runs without this socket.
     *
     * @param controlSocket already bound by this daemon, so no other daemon uses the socket next to it
     * @param hasUsers whether ordinary users may use this node
     */
    public static SharePort start(Path controlSocket, Shares shares, boolean hasUsers) {
        SharePort port = new SharePort(beside(controlSocket), shares);
        shares.probe();
        try {
            port.listen(list(controlSocket), hasUsers ? "rw-rw-rw-" : "rw-rw----");
        } catch (IOException e) {
            port.problems = List.of(new Problem(
                    ProblemType.SHARE_SOCKET,
                    "files of a [[share]] cannot be pulled (" + e.getMessage() + "): correct that, and restart"));
        }
        return port;
    }

    private void listen(Path list, String mode) throws IOException {
        if (shares.isEmpty()) {
            Files.deleteIfExists(path); // left by a daemon that was killed
            Files.deleteIfExists(list);
            return;
        }
        // A handler may hang in a file system, so the daemon's stop does not wait for it.
        server = new UnixServer(
                UnixSocket.listen(path, CONNECTIONS_MAX),
                "share",
                CONNECTIONS_MAX,
                _ -> true,
                this::serve,
                Duration.ZERO);
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
        WholeFile.write(
                list,
                String.join("\n", shares.paths()) + "\n",
                next -> Files.setPosixFilePermissions(next, PosixFilePermissions.fromString(mode.replace('w', '-'))));
    }

    public List<Problem> problems() {
        return Stream.concat(problems.stream(), shares.pathProblems().stream()).toList();
    }

    private void serve(UnixSocket connection) throws IOException {
        int uid = connection.peer().uid();
        try {
            if (connections.add(uid, 1) < CONNECTIONS_PER_USER_MAX) {
                answerAll(connection, uid);
            }
        } finally {
            connections.remove(uid);
        }
    }

    private void answerAll(UnixSocket connection, int uid) throws IOException {
        String ticket = "";
        try {
            while (true) {
                UnixSocket.Message message = connection.receive();
                shares.cancel(ticket);
                if (message.text().startsWith(LOCATE)) {
                    message.close();
                    boolean isInside = shares.probe(message.text().substring(LOCATE.length()));
                    connection.send(isInside ? INSIDE : OUTSIDE, Optional.empty());
                    continue;
                }
                String answer;
                try {
                    ticket = shares.admit(file(message), uid);
                    answer = OK + ticket;
                } catch (IOException e) {
                    message.close();
                    answer = NO + e.getMessage();
                }
                connection.send(answer.substring(0, Math.min(ANSWER_CHARS_MAX, answer.length())), Optional.empty());
            }
        } finally {
            shares.cancel(ticket);
        }
    }

    private static Descriptor file(UnixSocket.Message message) throws IOException {
        if (message.file().isEmpty() || !message.text().equals(OPEN)) {
            throw new IOException("the request has no open file");
        }
        return message.file().get();
    }

    @Override
    public void close() {
        if (server == null) {
            return;
        }
        try {
            Files.deleteIfExists(path);
        } catch (IOException e) {
            log.warn("cannot remove {}: {}", path, e.toString());
        }
        server.close();
    }
}
