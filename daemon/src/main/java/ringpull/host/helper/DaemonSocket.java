package ringpull.host.helper;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.host.os.UnixSocket;

/** The listening socket of a root service, which only the daemon's user and root may use. */
public record DaemonSocket(UnixSocket listener, int uid) {
    private static final Logger log = LoggerFactory.getLogger(DaemonSocket.class);
    private static final int BACKLOG = 64;
    private static final int ROOT = 0;

    /**
     * @param socket a path in a directory that only root can write to
     * @throws IOException with a message for the user
     */
    public static DaemonSocket listen(Path socket, String user) throws IOException {
        UnixSocket listener = UnixSocket.listen(socket, BACKLOG);
        try {
            UserPrincipal owner =
                    socket.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(user);
            Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
            Files.setOwner(socket, owner);
            return new DaemonSocket(listener, (Integer) Files.getAttribute(socket, "unix:uid"));
        } catch (UserPrincipalNotFoundException e) {
            listener.close();
            throw new IOException("there is no user " + user + " to give the socket " + socket + " to", e);
        } catch (IOException | RuntimeException e) {
            listener.close();
            throw new IOException("the socket " + socket + " cannot be given to user " + user + ": " + e, e);
        }
    }

    public boolean mayConnect(UnixSocket connection) {
        try {
            UnixSocket.Peer peer = connection.peer();
            if (peer.uid() == uid || peer.uid() == ROOT) {
                return true;
            }
            log.warn(
                    "refused pid {} of uid {}: not the daemon's user",
                    peer.pid(),
                    Integer.toUnsignedString(peer.uid()));
        } catch (IOException e) {
            log.warn("refused: {}", e.toString());
        }
        return false;
    }
}
