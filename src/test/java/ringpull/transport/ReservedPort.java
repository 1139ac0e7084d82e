package ringpull.transport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * A TCP port that the kernel gives to no other test. A server may listen on it, stop, and listen again. While none listens,
 * connections are refused.
 */
public final class ReservedPort implements AutoCloseable {
    private final Socket holder = new Socket();
    private final InetSocketAddress address;

    public ReservedPort(String host) {
        try {
            holder.setReuseAddress(true);
            holder.bind(new InetSocketAddress(InetAddress.ofLiteral(host), 0));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        address = new InetSocketAddress(holder.getLocalAddress(), holder.getLocalPort());
    }

    public InetSocketAddress address() {
        return address;
    }

    public int number() {
        return address.getPort();
    }

    @Override
    public void close() {
        try {
            holder.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
