package ringpull.core.config;

import java.net.URI;

/** Writes where somebody listens, as URLs and the configuration have it. */
public final class HostAndPort {
    private HostAndPort() {}

    /** {@code host:port}, an IPv6 host in brackets. */
    public static String text(String host, int port) {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }

    /** The URL for programs on this host. Who listens everywhere is asked on loopback. */
    public static URI urlHere(String host, int port) {
        String reached = switch (host) {
            case "0.0.0.0" -> "127.0.0.1";
            case "::", "0:0:0:0:0:0:0:0" -> "::1";
            default -> host;
        };
        return URI.create("http://" + text(reached, port));
    }
}
