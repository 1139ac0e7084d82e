package ringpull.host.os;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;
import ringpull.core.config.HostAndPort;

/** Binds the daemon's ports. On failure, the error names the process that uses the port and the key to change. */
public final class Ports {
    private Ports() {}

    /** Opens a listener on an address. */
    @FunctionalInterface
    public interface Binding<T> {
        T bind(InetSocketAddress address) throws IOException;
    }

    public static <T> T bind(String key, String host, int port, Binding<T> binding) throws IOException {
        return bind(key, InetAddress.getByName(host), port, binding);
    }

    public static <T> T bind(String key, InetAddress host, int port, Binding<T> binding) throws IOException {
        InetSocketAddress address = new InetSocketAddress(host, port);
        try {
            return binding.bind(address);
        } catch (BindException e) {
            Optional<String> forbidden = forbidden(key, address, PrivilegedPorts.here());
            if (forbidden.isPresent()) {
                throw new IOException(forbidden.get(), e);
            }
            String owner =
                    PortOwner.of(port).map(text -> " (held by " + text + ")").orElse("");
            throw new IOException(
                    "cannot listen on " + text(address) + owner + ": " + e.getMessage()
                            + ". Stop the process that uses the port, or change " + key + " in the configuration",
                    e);
        }
    }

    /** Returns an error message with the remedy if this process may not bind the port, otherwise empty. */
    static Optional<String> forbidden(String key, InetSocketAddress address, PrivilegedPorts privileged) {
        if (!privileged.contains(address.getPort()) || privileged.allowed()) {
            return Optional.empty();
        }
        String name = PrivilegedPorts.CAPABILITY;
        return Optional.of("cannot listen on " + text(address) + ": ports below " + privileged.end() + " need the"
                + " capability " + name + ", which the daemon does not have. Give it to the service with systemctl edit"
                + " ringpull ([Service], AmbientCapabilities=" + name + ", CapabilityBoundingSet=" + name + "), or set "
                + key + " to " + privileged.end() + " or more");
    }

    /** Formats an address as {@code host:port}, with an IPv6 host in brackets. */
    public static String text(InetSocketAddress address) {
        return HostAndPort.text(address.getAddress().getHostAddress(), address.getPort());
    }
}
