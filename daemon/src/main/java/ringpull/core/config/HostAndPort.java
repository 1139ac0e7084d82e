package ringpull.core.config;

import java.net.URI;

/** Formats a listening address for URLs and the configuration. */
public final class HostAndPort {
    private HostAndPort() {}

    /** {@code host:port}, an IPv6 host in brackets. */
    public static String text(String host, int port) {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }

    /** Returns the URL for clients on this host. A wildcard address is replaced with loopback. */
    public static URI urlHere(String host, int port) {
        String reached = switch (host) {
            case "0.0.0.0" -> "127.0.0.1";
            case "::", "0:0:0:0:0:0:0:0" -> "::1";
            default -> host;
        };
        return URI.create("http://" + text(reached, port));
    }
}
