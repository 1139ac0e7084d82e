package ringpull.host.helper;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * The endpoint at which an NVMe target listens.
 *
 * @param address an IP address, never a host name; an IPv6 scope is ignored
 */
public record NvmeofEndpoint(Fabric fabric, InetAddress address, int port) {
    private static final Pattern ADDRESS = Pattern.compile("[0-9A-Fa-f.:]{2,45}");
    private static final Pattern PORT = Pattern.compile("[0-9]{1,5}");

    /** The transport that carries the NVMe commands. */
    public enum Fabric {
        TCP,
        RDMA;

        /** @throws IllegalArgumentException if no fabric has this name */
        public static Fabric of(String word) {
            return Arrays.stream(values())
                    .filter(fabric -> fabric.word().equals(word))
                    .findFirst()
                    .orElseThrow(() -> new IllegalArgumentException("the fabric must be tcp or rdma"));
        }

        /** Returns the kernel's name for this fabric. */
        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public NvmeofEndpoint {
        if (port < 1 || port > 65_535 || address.isAnyLocalAddress() || address.isMulticastAddress()) {
            throw new IllegalArgumentException(
                    "a target cannot listen at " + address.getHostAddress() + " port " + port);
        }
    }

    static NvmeofEndpoint parse(String fabric, String address, String port) {
        if (!ADDRESS.matcher(address).matches() || !PORT.matcher(port).matches()) {
            throw new IllegalArgumentException("invalid target address or port");
        }
        return new NvmeofEndpoint(Fabric.of(fabric), InetAddress.ofLiteral(address), Integer.parseInt(port));
    }

    /** {@code ipv4} or {@code ipv6}. */
    String family() {
        return address instanceof Inet4Address ? "ipv4" : "ipv6";
    }

    /** Returns the form used in requests: three words that contain only digits, letters, dots and colons. */
    String text() {
        return fabric.word() + " " + host() + " " + port;
    }

    String host() {
        String host = address.getHostAddress();
        int scope = host.indexOf('%');
        return scope < 0 ? host : host.substring(0, scope);
    }

    @Override
    public String toString() {
        return fabric.word() + " " + host() + " port " + port;
    }
}
