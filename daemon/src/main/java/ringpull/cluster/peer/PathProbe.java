package ringpull.cluster.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;

/**
 * Finds out why a member's data port does not work. The port closes a connection at once if it receives anything but a
 * request, with or without TLS. So silence shows that the bytes have not arrived, or that the member is stopped.
 */
final class PathProbe {
    private static final int WAIT_MILLIS = 2_000;
    private static final int SMALL_BYTES = 64;

    /** Fills the largest usual frame, and exceeds the port's limit for a request line. */
    private static final int LARGE_BYTES = 16 << 10;

    enum Finding {
        /** The port works, or the whole member is down, which the ring detects. */
        NOTHING,
        /** The control port accepts connections, and the data port does not. */
        CLOSED,
        /** Small packets arrive, and large ones do not. */
        DROPS_LARGE_PACKETS
    }

    private enum Reaction {
        NO_CONNECTION,
        SILENCE,
        ANSWER
    }

    private PathProbe() {}

    /** Blocks for some seconds if the port does not work. */
    static Finding of(InetSocketAddress data, int controlPort) {
        return switch (send(data, LARGE_BYTES)) {
            case ANSWER -> Finding.NOTHING;
            case NO_CONNECTION ->
                accepts(new InetSocketAddress(data.getAddress(), controlPort)) ? Finding.CLOSED : Finding.NOTHING;
            // The second large message rules out a member that was only busy.
            case SILENCE ->
                send(data, SMALL_BYTES) == Reaction.ANSWER && send(data, LARGE_BYTES) == Reaction.SILENCE
                        ? Finding.DROPS_LARGE_PACKETS
                        : Finding.NOTHING;
        };
    }

    private static boolean accepts(InetSocketAddress port) {
        try (Socket socket = new Socket()) {
            socket.connect(port, WAIT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static Reaction send(InetSocketAddress port, int bytes) {
        boolean connected = false;
        try (Socket socket = new Socket()) {
            socket.connect(port, WAIT_MILLIS);
            connected = true;
            socket.setSoTimeout(WAIT_MILLIS);
            socket.getOutputStream().write(("x".repeat(bytes) + "\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
            var _ = socket.getInputStream().read();
            return Reaction.ANSWER;
        } catch (IOException e) {
            if (!connected) {
                return Reaction.NO_CONNECTION;
            }
            return e instanceof SocketTimeoutException ? Reaction.SILENCE : Reaction.ANSWER;
        }
    }
}
