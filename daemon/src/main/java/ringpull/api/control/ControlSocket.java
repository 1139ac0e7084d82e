package ringpull.api.control;

import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;

/** Prepares the path of the control socket and sets its permissions. */
final class ControlSocket {
    /** Linux keeps 108 bytes for a socket's path, the closing zero among them. */
    static final int PATH_BYTES_MAX = 107;

    private ControlSocket() {}

    /**
     * Checks the path, creates its directory, and removes a stale socket.
     *
     * @throws IOException if the path is too long, another kind of file exists there, or another daemon answers
     */
    static void prepare(Path socket) throws IOException {
        int bytes = socket.toString().getBytes(StandardCharsets.UTF_8).length;
        if (bytes > PATH_BYTES_MAX) {
            throw new IOException("the path of the control socket has " + bytes + " bytes, but at most "
                    + PATH_BYTES_MAX + " are allowed: set [node] control_socket to a shorter path than " + socket);
        }
        Path directory = socket.toAbsolutePath().getParent();
        if (directory != null) {
            Files.createDirectories(directory);
        }
        BasicFileAttributes there;
        try {
            there = Files.readAttributes(socket, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        } catch (NoSuchFileException e) {
            return;
        }
        if (!there.isOther()) {
            throw new IOException("the control socket cannot be created because " + socket
                    + " exists and is not a socket: remove it, or set [node] control_socket to another path");
        }
        if (isAnswered(socket)) {
            throw new IOException("another daemon answers on the control socket " + socket
                    + ": stop it, or set [node] control_socket to another path");
        }
        Files.deleteIfExists(socket);
    }

    /** @param mode as {@code ls} prints it */
    static void restrict(Path socket, String mode) throws IOException {
        Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString(mode));
    }

    private static boolean isAnswered(Path socket) throws IOException {
        try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            return probe.connect(UnixDomainSocketAddress.of(socket));
        } catch (ConnectException e) {
            return false;
        }
    }
}
