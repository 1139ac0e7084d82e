package ringpull.transport.session;

import java.io.IOException;
import java.net.InetSocketAddress;

/**
 * Looks up what holders announce, and requests sessions from them over the ring's control channel. Holders are
 * identified by their data addresses. Thread-safe.
 */
public interface Admission {
    /** For rings in which no data port requires a session: all use TLS, or there are no certificates. */
    Admission NONE = new Admission() {
        @Override
        public boolean isPlain(InetSocketAddress holder) {
            return false;
        }

        @Override
        public boolean offersRdma(InetSocketAddress holder) {
            return false;
        }

        @Override
        public Session ask(InetSocketAddress holder) throws IOException {
            throw new IOException(holder + " is not known to want a session");
        }
    };

    /** Whether this holder announces a plain-text data port, which requires a session. */
    boolean isPlain(InetSocketAddress holder);

    /** Whether this holder announces that it also serves readers over RDMA. The session lists the addresses. */
    boolean offersRdma(InetSocketAddress holder);

    /**
     * Requests a session from the holder. Blocks for a few seconds at most.
     *
     * @throws IOException with a readable message, if the holder does not respond or refuses
     */
    Session ask(InetSocketAddress holder) throws IOException, InterruptedException;
}
