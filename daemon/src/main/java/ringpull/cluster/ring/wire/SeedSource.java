package ringpull.cluster.ring.wire;

import java.io.IOException;
import java.util.List;
import ringpull.cluster.ring.Address;

/** The source of a seed's addresses. It is resolved again on every attempt, so changes are picked up. */
sealed interface SeedSource permits HostPort, SeedFile, SrvName {
    /**
     * Returns the current addresses. Blocks.
     *
     * @throws IOException if there are none, with a message for the user
     */
    List<Address> resolve() throws IOException;

    /**
     * Parses {@code host}, {@code host:port}, {@code lb://host:port}, {@code file:/path} or {@code srv:_service._tcp.domain}.
     *
     * @throws IllegalArgumentException if the text is invalid, with a message for the user
     */
    static SeedSource parse(String text) {
        if (text.startsWith(SeedFile.PREFIX)) {
            return SeedFile.parse(text);
        }
        if (text.startsWith(Address.BALANCER_PREFIX)) {
            return HostPort.parse(text.substring(Address.BALANCER_PREFIX.length()));
        }
        return text.startsWith(SrvName.PREFIX) ? SrvName.parse(text) : HostPort.parse(text);
    }
}
