package ringpull.cluster.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Finds out why a member's data port does not work. The port closes a connection at once if it receives anything but a
 * request, with or without TLS. So silence shows that the bytes have not arrived, or that the member is stopped.
 */
record PathProbe(Timeouts timeouts) {

    private static final int SMALL_BYTES = 64;

    /** Fills the largest usual frame, and exceeds the port's limit for a request line. */
    private static final int LARGE_BYTES = 16 << 10;

    enum Finding {
        /** This node was delayed during the probe, so the timeouts show nothing. */
        UNKNOWN,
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

    /** Blocks for some seconds if the port does not work. */
    Finding of(InetSocketAddress data, int controlPort) {
        RunningTime.Stopwatch watch = timeouts.clock().start();
        Finding finding;
        try (Socket large = new Socket()) {
            finding = switch (send(large, data, LARGE_BYTES)) {
                case ANSWER -> Finding.NOTHING;
                case NO_CONNECTION ->
                    accepts(new InetSocketAddress(data.getAddress(), controlPort)) ? Finding.CLOSED : Finding.NOTHING;
                // A member that was only busy also answers the earlier, large message once it answers a small one.
                case SILENCE ->
                    answersPromptly(data) && await(large) == Reaction.SILENCE && answersPromptly(data)
                            ? Finding.DROPS_LARGE_PACKETS
                            : Finding.NOTHING;
            };
        } catch (IOException e) {
            return Finding.UNKNOWN;
        }
        return finding != Finding.NOTHING && watch.wasDelayed() ? Finding.UNKNOWN : finding;
    }

    private boolean answersPromptly(InetSocketAddress data) throws IOException {
        RunningTime.Stopwatch watch = timeouts.clock().start();
        try (Socket small = new Socket()) {
            return send(small, data, SMALL_BYTES) == Reaction.ANSWER
                    && watch.elapsed().compareTo(timeouts.of(Wait.PATH_PROMPT)) < 0;
        }
    }

    private boolean accepts(InetSocketAddress port) {
        try (Socket socket = new Socket()) {
            socket.connect(port, timeouts.millis(Wait.PEER_CONNECT));
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private Reaction send(Socket socket, InetSocketAddress port, int bytes) {
        try {
            socket.connect(port, timeouts.millis(Wait.PEER_CONNECT));
        } catch (IOException e) {
            return Reaction.NO_CONNECTION;
        }
        try {
            socket.getOutputStream().write(("x".repeat(bytes) + "\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
        } catch (IOException e) {
            return Reaction.ANSWER;
        }
        return await(socket);
    }

    private Reaction await(Socket socket) {
        try {
            socket.setSoTimeout(timeouts.millis(Wait.PATH_ANSWER));
            var _ = socket.getInputStream().read();
            return Reaction.ANSWER;
        } catch (IOException e) {
            return e instanceof SocketTimeoutException ? Reaction.SILENCE : Reaction.ANSWER;
        }
    }
}
