package ringpull.cluster.ring;

import java.net.InetAddress;
import java.util.regex.Pattern;

/**
 * The address of a control port.
 *
 * @param host an IP address, normalized so that equal addresses have equal text
 */
public record Address(String host, int port) {
    /** Marks a seed whose address leads to any member, and possibly to another one with each connection. */
    public static final String BALANCER_PREFIX = "lb://";

    private static final Pattern ZEROS = Pattern.compile("(^|:)0(:0)+(:|$)");

    public Address {
        RingLimits.address(host);
        RingLimits.port(port, "port");
        host = shortest(InetAddress.ofLiteral(host).getHostAddress());
    }

    private static String shortest(String literal) {
        return literal.indexOf(':') < 0 ? literal : ZEROS.matcher(literal).replaceFirst("::");
    }

    /** Formats the address as {@code 10.0.0.5:7746} or {@code [fd00::5]:7746}. */
    @Override
    public String toString() {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }
}
