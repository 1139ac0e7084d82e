package ringpull.volume.pull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reason;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket;
import ringpull.origin.share.SharePort;

/** Passes files of a shared file system to the daemon. Used by one thread. */
final class ShareClient implements AutoCloseable {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(30);

    private final ControlClient daemon;
    private final UnixSocket socket;

    ShareClient(ControlClient daemon) throws CommandFailed {
        this.daemon = daemon;
        Path path = SharePort.beside(daemon.controlSocket());
        try {
            socket = UnixSocket.connect(path, CONNECT_TIMEOUT);
        } catch (IOException e) {
            throw failed(
                    Files.exists(path)
                            ? String.valueOf(e.getMessage())
                            : "this node has no shared folder: if the file system is the same on all nodes, ask an"
                                    + " administrator to add a [[share]] table for it");
        }
    }

    /** Whether a share has a path. That is unknown without shares, and if a stopped daemon has left no list. */
    enum Place {
        INSIDE,
        OUTSIDE,
        /** Outside, by the list of a daemon that does not run. */
        UNLISTED,
        UNKNOWN
    }

    /** The daemon also probes the path's share, and lists it as a problem if it does not answer. */
    static Place locate(Path controlSocket, Path path) {
        try (UnixSocket socket = UnixSocket.connect(SharePort.beside(controlSocket), CONNECT_TIMEOUT)) {
            socket.send(SharePort.LOCATE + path, Optional.empty());
            try (UnixSocket.Message answer = socket.receive()) {
                return switch (answer.text()) {
                    case SharePort.INSIDE -> Place.INSIDE;
                    case SharePort.OUTSIDE -> Place.OUTSIDE;
                    default -> Place.UNKNOWN;
                };
            }
        } catch (IOException e) {
            return locateInList(SharePort.list(controlSocket), path);
        }
    }

    private static Place locateInList(Path list, Path path) {
        try {
            return Files.readAllLines(list).stream().anyMatch(path::startsWith) ? Place.INSIDE : Place.UNLISTED;
        } catch (IOException e) {
            return Place.UNKNOWN;
        }
    }

    /** Returns the file's ticket, which is valid until the next call. */
    String pass(ListedPath file) throws CommandFailed {
        String answer;
        try (Descriptor open = file.open()) {
            socket.send(SharePort.OPEN, Optional.of(open));
            try (UnixSocket.Message message = socket.receive()) {
                answer = message.text();
            }
            file.checkUnchanged(open); // so the daemon has seen the listed version
        } catch (CommandFailed e) {
            throw e;
        } catch (IOException e) {
            throw failed("the daemon did not take " + file.path() + " (" + e.getMessage()
                    + "): try again when fewer commands are running");
        }
        if (!answer.startsWith(SharePort.OK)) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    Reason.FORBIDDEN.toString(),
                    "cannot pull " + file.path() + ": " + answer.substring(SharePort.NO.length()));
        }
        return answer.substring(SharePort.OK.length());
    }

    private CommandFailed failed(String message) throws CommandFailed {
        var _ = daemon.status(); // A daemon that has stopped has its own exit code.
        return new CommandFailed(ExitCode.FAILED, message);
    }

    @Override
    public void close() {
        socket.close();
    }
}
