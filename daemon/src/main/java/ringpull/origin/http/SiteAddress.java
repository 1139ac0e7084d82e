package ringpull.origin.http;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Recognizes the private addresses at which a site may run a registry or its storage. */
final class SiteAddress {
    /** The clouds' metadata and credential services outside the link-local ranges: Alibaba, Azure, AWS, Google and Oracle. */
    private static final Set<InetAddress> METADATA = Stream.of(
                    "100.100.100.200",
                    "168.63.129.16",
                    "fd00:ec2::254",
                    "fd00:ec2::23",
                    "fd20:ce::254",
                    "fd00:c1::a9fe:a9fe")
            .map(InetAddress::ofLiteral)
            .collect(Collectors.toUnmodifiableSet());

    private SiteAddress() {}

    static boolean isMetadata(InetAddress address) {
        return METADATA.contains(address);
    }

    /** RFC 1918, the shared range 100.64/10, the benchmarking range 198.18/15, and IPv6's unique local addresses. */
    static boolean test(InetAddress address) {
        byte[] bytes = address.getAddress();
        int first = bytes[0] & 0xff;
        int second = bytes[1] & 0xff;
        boolean inRange = address instanceof Inet4Address
                ? (first == 100 && (second & 0xc0) == 64) || (first == 198 && (second & 0xfe) == 18)
                : (first & 0xfe) == 0xfc;
        return (inRange || address.isSiteLocalAddress()) && !isMetadata(address);
    }
}
