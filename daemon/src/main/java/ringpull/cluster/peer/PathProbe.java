package ringpull.cluster.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import ringpull.core.limits.RunningTime;

/**
 * Finds out why a member's data port does not work. The port closes a connection at once if it receives anything but a
 * request, with or without TLS. So silence shows that the bytes have not arrived, or that the member is stopped.
 */
final class PathProbe {
    private static final int CONNECT_MILLIS = 2_000;

    /** Timeout for each of the two waits for an answer. Together they allow for three retransmissions in a local network. */
    private static final int ANSWER_MILLIS = 800;

    private static final int SMALL_BYTES = 64;

    /** Fills the largest usual frame, and exceeds the port's limit for a request line. */
    private static final int LARGE_BYTES = 16 << 10;

    /** A member that takes longer to answer a small message is overloaded, which explains its silence too. */
    private static final Duration PROMPT = Duration.ofMillis(500);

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

    private PathProbe() {}

    /** Blocks for some seconds if the port does not work. */
    static Finding of(InetSocketAddress data, int controlPort, RunningTime clock) {
        RunningTime.Stopwatch watch = clock.start();
        Finding finding;
        try (Socket large = new Socket()) {
            finding = switch (send(large, data, LARGE_BYTES)) {
                case ANSWER -> Finding.NOTHING;
                case NO_CONNECTION ->
                    accepts(new InetSocketAddress(data.getAddress(), controlPort)) ? Finding.CLOSED : Finding.NOTHING;
                // A member that was only busy also answers the earlier, large message once it answers a small one.
                case SILENCE ->
                    answersPromptly(data, clock) && await(large) == Reaction.SILENCE && answersPromptly(data, clock)
                            ? Finding.DROPS_LARGE_PACKETS
                            : Finding.NOTHING;
            };
        } catch (IOException e) {
            return Finding.UNKNOWN;
        }
        return finding != Finding.NOTHING && watch.wasDelayed() ? Finding.UNKNOWN : finding;
    }

    private static boolean answersPromptly(InetSocketAddress data, RunningTime clock) throws IOException {
        RunningTime.Stopwatch watch = clock.start();
        try (Socket small = new Socket()) {
            return send(small, data, SMALL_BYTES) == Reaction.ANSWER
                    && watch.elapsed().compareTo(PROMPT) < 0;
        }
    }

    private static boolean accepts(InetSocketAddress port) {
        try (Socket socket = new Socket()) {
            socket.connect(port, CONNECT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static Reaction send(Socket socket, InetSocketAddress port, int bytes) {
        try {
            socket.connect(port, CONNECT_MILLIS);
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

    private static Reaction await(Socket socket) {
        try {
            socket.setSoTimeout(ANSWER_MILLIS);
            var _ = socket.getInputStream().read();
            return Reaction.ANSWER;
        } catch (IOException e) {
            return e instanceof SocketTimeoutException ? Reaction.SILENCE : Reaction.ANSWER;
        }
    }
}
